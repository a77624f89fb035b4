package ingress

import (
	"cmp"

	"github.com/hanse-mesh/hanse/cluster-agent/kube/gatewayapi"
	"github.com/hanse-mesh/hanse/gateway/keypair"
	"github.com/hanse-mesh/hanse/gateway/passwords"
)

// passwordFile is the htpasswd file of a Secret, which may be nil, and what is wrong with that Secret.
type passwordFile struct {
	content []byte
	report  gatewayapi.CertificateReport
}

// passwordFiles are those of all Gateways, by their names in a Bundle.
type passwordFiles map[string]passwordFile

func (c *Controller) readPasswords(gateways []*gatewayapi.Gateway) passwordFiles {
	out := passwordFiles{}
	for _, g := range gateways {
		for _, p := range g.Passwords() {
			data, unread := c.passwords.Get(p.Secret)
			content, invalid := passwords.FromSecret(data, p.ByUser)
			file := passwordFile{content: content}
			if err := cmp.Or(unread, invalid); err != nil {
				file.report.Error = "it " + err.Error()
			}
			out[p.File()] = file
		}
	}
	return out
}

// bundle returns the files of one Gateway, and adds their faults to reports.
func (all passwordFiles) bundle(g *gatewayapi.Gateway, reports map[string]gatewayapi.CertificateReport) keypair.Bundle {
	out := keypair.Bundle{}
	for _, p := range g.Passwords() {
		file := all[p.File()]
		reports[p.File()] = file.report
		if file.content != nil {
			out[p.File()] = &keypair.PEM{Passwords: file.content}
		}
	}
	return out
}
