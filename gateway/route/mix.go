package route

// mix counts a cluster's workloads by where a client's mTLS connection ends: at their own Envoys, or at the gateways.
// A service has both kinds while sidecars are rolled out, and each kind then gets requests by its number.
type mix struct{ envoys, terminated float64 }

func (m *mix) add(c RemoteCapacity, workloads uint32) {
	if c.Terminated {
		m.terminated += float64(workloads)
	} else {
		m.envoys += float64(workloads)
	}
}

// includes reports whether workloads of a capacity's kind get requests.
func (m mix) includes(c RemoteCapacity) bool {
	if c.Terminated {
		return m.terminated > 0
	}
	return m.envoys > 0
}

// mixOf counts a cluster's workloads in the localities that the policy allows. Those that are held down count only if
// no others are ready. If none is ready, one kind remains as the last resort.
func (r *Request) mixOf(capacity []RemoteCapacity) mix {
	var serving, ready, listed mix
	for _, c := range capacity {
		if r.rank(c.Cluster, c.Locality) == rankNever {
			continue
		}
		listed.add(c, 1)
		ready.add(c, c.Ready)
		if r.ramp(c.Cluster, c.Locality, c.Terminated) != HeldDown {
			serving.add(c, c.Ready)
		}
	}
	switch {
	case serving != mix{}:
		return serving
	case ready != mix{}:
		return ready
	case listed.envoys > 0:
		return mix{envoys: 1}
	default:
		return mix{terminated: 1}
	}
}

// appendGateway appends a gateway once for each kind of workload behind it.
func (m mix) appendGateway(to []Endpoint, gateway Endpoint) []Endpoint {
	terminating := gateway
	terminating.Via = ViaTerminated
	switch {
	case m.terminated == 0:
		return append(to, gateway)
	case m.envoys == 0:
		return append(to, terminating)
	}
	gateway.Weight = weight(m.envoys, m.envoys+m.terminated)
	terminating.Weight = weight(m.terminated, m.envoys+m.terminated)
	return append(to, gateway, terminating)
}
