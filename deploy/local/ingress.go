package local

import "context"

// StartIngress starts a proxy for a Gateway, NAMESPACE/NAME, in a site. Unless flags say otherwise, it listens on the host's address and stops without a delay.
func (f *Federation) StartIngress(ctx context.Context, s *Site, name, health, gateway string, flags ...string) error {
	token, err := f.WorkloadToken(ctx, s.Name, "--ingress", gateway)
	if err != nil {
		return err
	}
	return f.StartProxy(name, health, token, append([]string{
		"--ingress", gateway, "--ingress-bind", f.host.address(), "--ingress-shutdown-delay", "0s", "--locality", s.Region + "/" + defaultZone(s.Name),
	}, flags...)...)
}
