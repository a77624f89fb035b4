package model

import "strconv"

// Registration describes a workload that an operator registers without a proxy: its Envoy is configured by somebody else, and has a fixed address.
// Nobody checks its health: it counts as ready for as long as it is registered.
type Registration struct {
	// Namespace and ServiceAccount are those in its Envoy's certificate; ServiceAccount is "default" when it is empty.
	Namespace      string `json:"namespace" minLength:"1" maxLength:"63" pattern:"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$" doc:"Namespace of the service and of the workload's certificate" example:"shop"`
	ServiceAccount string `json:"serviceAccount,omitempty" maxLength:"63" pattern:"^([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*)?$" doc:"Service account in the workload's certificate. Defaults to the account named default" example:"payments"`
	// Service is the service's name in the namespace.
	Service string             `json:"service" minLength:"1" maxLength:"63" pattern:"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$" doc:"The service that the workload belongs to" example:"payments"`
	Ports   []RegistrationPort `json:"ports" minItems:"1" maxItems:"64" doc:"The service's ports"`
	// Address and InboundPort are the address at which its Envoy accepts mutual TLS.
	Address     string `json:"address" minLength:"2" maxLength:"45" doc:"IP address at which other proxies in the cluster reach the workload's proxy" example:"10.0.0.5"`
	InboundPort uint16 `json:"inboundPort" minimum:"1" maximum:"65535" doc:"Port on which the workload's proxy accepts mTLS connections" example:"15006"`
	// Region and Zone are the workload's locality; an empty Region means the site's.
	Region string `json:"region,omitempty" maxLength:"63" pattern:"^([a-z0-9]([-a-z0-9]*[a-z0-9])?)?$" doc:"The workload's region. Defaults to the cluster's region" example:"eu"`
	Zone   string `json:"zone,omitempty" maxLength:"63" pattern:"^([a-z0-9]([-a-z0-9]*[a-z0-9])?)?$" doc:"The workload's zone within the region" example:"a"`
	// Export offers it to other clusters, as far as rules allow.
	Export bool `json:"export,omitempty" doc:"Whether the service is exported to other clusters, subject to export rules"`
	// Draining keeps new calls away.
	Draining bool `json:"draining,omitempty" doc:"Whether the workload is draining and receives no new requests"`
}

// RegistrationPort is a port of a service, and the address at which the application serves it.
type RegistrationPort struct {
	Name     string   `json:"name,omitempty" maxLength:"63" pattern:"^([a-z0-9]([-a-z0-9]*[a-z0-9])?)?$" doc:"Port name. Optional if the service has only one port" example:"http"`
	Number   uint16   `json:"number" minimum:"1" maximum:"65535" doc:"The service's port" example:"80"`
	Protocol Protocol `json:"protocol,omitempty" enum:"http,http2,grpc,tcp" doc:"Application protocol. Default tcp" example:"http"`
	// Target is the application's address as its Envoy reaches it: 127.0.0.1:NUMBER when empty.
	Target string `json:"target,omitempty" maxLength:"64" doc:"IP:PORT on which the application listens. Defaults to 127.0.0.1 and the service's port" example:"127.0.0.1:8080"`
}

// Completed returns the registration with defaults for empty fields.
func (r Registration) Completed(region string) Registration {
	if r.ServiceAccount == "" {
		r.ServiceAccount = DefaultServiceAccount
	}
	if r.Region == "" {
		r.Region = region
	}
	ports := make([]RegistrationPort, len(r.Ports))
	for i, p := range r.Ports {
		if p.Protocol == "" {
			p.Protocol = ProtocolTCP
		}
		if p.Target == "" {
			p.Target = localTarget(p.Number)
		}
		ports[i] = p
	}
	r.Ports = ports
	return r
}

// SiteWorkload is a workload's registration at its site, with its state.
type SiteWorkload struct {
	ProxyStatus
	// Version changes with the registration; it is never 0.
	Version uint64 `json:"version"`
	// Reason tells why it is not ready.
	Reason string `json:"reason,omitempty"`
	// Registration is the content of the registration; for a workload with a proxy, the part that an operator could register, too. It is nil for one
	// that serves nothing.
	Registration *Registration `json:"registration,omitempty"`
}

// SiteServiceWorkloads are a service's workloads in one site, with or without a proxy.
type SiteServiceWorkloads struct {
	Total     int               `json:"total" doc:"The number of all workloads"`
	Workloads []ServiceWorkload `json:"workloads" doc:"Up to 100 workloads, first those that receive no new requests"`
}

// ServiceWorkload is a workload as an endpoint of its service.
type ServiceWorkload struct {
	Workload string   `json:"workload"`
	Address  string   `json:"address"`
	Locality Locality `json:"locality"`
	Ready    bool     `json:"ready"`
	Draining bool     `json:"draining,omitempty"`
	Reason   string   `json:"reason,omitempty" doc:"Why the workload is not ready"`
}

// WorkloadRequest asks for one workload.
type WorkloadRequest struct {
	Workload string `json:"workload"`
}

// WorkloadWrite asks a site to register a workload in an operator's name, or to end its registration. The site may refuse it.
type WorkloadWrite struct {
	Workload string `json:"workload"`
	// Registration is nil to end it.
	Registration *Registration `json:"registration,omitempty"`
	// Absent and Version are conditions for the write: that nothing is registered yet, or that the registration still has this version, or any for
	// AnyVersion.
	Absent  bool   `json:"absent,omitempty"`
	Version uint64 `json:"version,omitempty"`
	// DryRun checks the request and changes nothing.
	DryRun bool `json:"dryRun,omitempty"`
	// Actor is the operator who asked for it, for the site's own log.
	Actor Actor `json:"actor"`
}

// AnyVersion is the condition that something is registered, whatever its version.
const AnyVersion = ^uint64(0)

// WorkloadWritten is the effect of a WorkloadWrite or, for a dry run, the effect that it would have.
type WorkloadWritten struct {
	// Before and After are nil where nothing is registered.
	Before  *SiteWorkload `json:"before,omitempty"`
	After   *SiteWorkload `json:"after,omitempty"`
	Changed bool          `json:"changed"`
}

func localTarget(port uint16) string { return "127.0.0.1:" + strconv.Itoa(int(port)) }
