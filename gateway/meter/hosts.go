package meter

import (
	"bytes"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
)

// mostNamed is the largest number of services that a request names. Of more, Envoy tells everything.
const mostNamed = 100

// hostsPath returns the request for what Envoy counts by endpoint of some service ports, by their names in statistics, and of the application beside it, by
// its ports.
func hostsPath(stats, ports []string) string {
	if len(stats) > mostNamed {
		return "/clusters"
	}
	const orCopies = `(\||$)` // See reflex.Name.
	var wanted []string
	if len(stats) > 0 {
		wanted = append(wanted, "^("+strings.ReplaceAll(strings.Join(stats, "|"), "_", `\.`)+`)\.svc\.`)
	}
	if len(ports) > 0 {
		wanted = append(wanted, `^in\|(`+strings.Join(ports, "|")+")"+orCopies)
	}
	if slices.Contains(ports, strconv.Itoa(PodPort)) {
		wanted = append(wanted, "^"+podClusters+orCopies)
	}
	if len(wanted) == 0 {
		return ""
	}
	return "/clusters?filter=" + url.QueryEscape(strings.Join(wanted, "|"))
}

// hostKey names an endpoint in an Envoy cluster.
type hostKey struct{ name, address string }

// stat returns the Envoy cluster's name in statistics.
func (k hostKey) stat() string { return Name(k.name) }

// host is what is known of an endpoint.
type host struct {
	zone                             string
	connected, failed, openAtPresent uint64
	// answered are the HTTP and gRPC calls that it answered without an error, errors those that it answered with one, or not at all. calls are the calls and
	// sessions that are under way.
	answered, errors, calls uint64
}

type hosts map[hostKey]*host

// place returns the place of an endpoint; empty if Hanse has not named its zone.
func (h *host) place() place {
	if c, ok := placeOf(h.zone); ok {
		return c
	}
	return ""
}

// readHosts parses lines such as "p.5432.db.shop.svc.clusterset.local::10.0.0.1:7721::rq_total::5". It returns nil for no answer.
func readHosts(answer []byte) hosts {
	if answer == nil {
		return nil
	}
	out := hosts{}
	for line := range bytes.Lines(answer) {
		text := strings.TrimSpace(string(line))
		name, rest, _ := strings.Cut(text, "::")
		if !strings.HasPrefix(name, "p.") && !strings.HasPrefix(name, "t.") {
			continue
		}
		// An IPv6 address has colons, too.
		rest, value := cutLast(rest)
		address, what := cutLast(rest)
		k := hostKey{name, address}
		if out[k] == nil {
			out[k] = &host{}
		}
		out[k].note(what, value)
	}
	return out
}

func cutLast(text string) (before, after string) {
	at := strings.LastIndex(text, "::")
	if at < 0 {
		return "", text
	}
	return text[:at], text[at+2:]
}

func (h *host) note(what, value string) {
	n, _ := strconv.ParseUint(value, 10, 64)
	switch what {
	case "zone":
		h.zone = value
	case "rq_total":
		h.connected = n
	case "cx_connect_fail":
		h.failed = n
	case "rq_success":
		h.answered = n
	case "rq_error":
		h.errors = n
	case "cx_active":
		h.openAtPresent = n
	case "rq_active":
		h.calls = n
	}
}

// shareSessions tells which clusters have served TCP sessions since the last time. Bytes are not counted by endpoint: they are a cluster's if no other
// one has had sessions.
func (m *Meter) shareSessions(d differences, sessions map[string]bool, now hosts) {
	serving := map[string]map[place]bool{}
	answered := map[string]bool{}
	for k, h := range now {
		stat := k.stat()
		if answered[stat] = true; !sessions[portOf(stat)] {
			continue
		}
		before := m.hosts[k]
		if before == nil {
			before = &host{}
		}
		c := model.Calls{Connections: grown(before.connected, h.connected), FailedAttempts: grown(before.failed, h.failed)}
		m.served(d, stat, h.place(), c)
		if h.openAtPresent+before.openAtPresent+c.Connections > 0 {
			if serving[stat] == nil {
				serving[stat] = map[place]bool{}
			}
			serving[stat][h.place()] = true
		}
	}
	if m.hosts == nil {
		m.hosts = hosts{}
	}
	maps.DeleteFunc(m.hosts, func(k hostKey, _ *host) bool { return answered[k.stat()] })
	maps.Copy(m.hosts, now)
	for stat, clusters := range serving {
		if s := m.services[stat]; len(clusters) == 1 && s != nil {
			for only := range clusters {
				m.served(d, stat, only, bytesLeft(s))
			}
		}
	}
}

// bytesLeft returns the bytes of TCP sessions that have not been reported yet.
func bytesLeft(s *counted[model.Calls]) model.Calls {
	reported := s.shared.Plus(s.told)
	return model.Calls{Sent: less(s.all.Sent, reported.Sent), Received: less(s.all.Received, reported.Received)}
}
