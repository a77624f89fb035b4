package model

// WorkloadIngress holds the settings of a proxy that serves a Gateway of its own namespace.
type WorkloadIngress struct {
	// Gateway is the Gateway's name.
	Gateway string `json:"gateway"`
	// Bind is the IP address of all listeners; "::" accepts both families.
	Bind string `json:"bind"`
	// Advertise is the IP address or host name at which clients reach the proxy. It is empty in Kubernetes, where the Gateway's Service has the addresses.
	Advertise string `json:"advertise,omitempty"`
}

// IngressGateway returns the Gateway that the workload serves; zero if it is no ingress.
func (w Workload) IngressGateway() ServiceKey {
	if w.Ingress == nil {
		return ServiceKey{}
	}
	return ServiceKey{Namespace: w.Namespace, Name: w.Ingress.Gateway}
}

// IngressAccount returns the service account of a Gateway's proxies. In Kubernetes, it also names their Deployment and Service.
func IngressAccount(gateway string) string { return gateway + "-hanse" }
