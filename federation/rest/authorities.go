package rest

import (
	"cmp"
	"context"
	"crypto/x509"
	"fmt"
	"net/http"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/access"
	"github.com/hanse-mesh/hanse/federation/state"
	"github.com/hanse-mesh/hanse/internal/pemtext"
)

// Authorities are the CAs of the federation's own trust domain.
type Authorities struct {
	Roots         string          `json:"roots" doc:"The PEM-encoded root certificate, followed by the certificates that link it to the roots that it replaced"`
	RootExpiresAt time.Time       `json:"rootExpiresAt" doc:"When the root certificate expires"`
	Nodes         []NodeAuthority `json:"nodes" doc:"The nodes' issuing CAs, sorted by node name"`
}

// NodeAuthority is a node's issuing CA.
type NodeAuthority struct {
	Node        string    `json:"node" doc:"The node's name"`
	Certificate string    `json:"certificate" doc:"The CA's self-signed certificate, PEM-encoded"`
	ExpiresAt   time.Time `json:"expiresAt" doc:"When the CA expires. The node creates a successor well before then"`
	// ByRootUntil is zero when the root has not certified it.
	ByRootUntil time.Time `json:"byRootUntil,omitzero" doc:"When the CA's root-signed certificate expires. Absent if another node's CA signed it instead of the root"`
}

// CertifiedAuthorities are certificates that the federation's root has signed, where its key is kept.
type CertifiedAuthorities struct {
	Roots string               `json:"roots" minLength:"1" maxLength:"65536" doc:"The PEM-encoded root certificate, followed by the certificates that link it to the roots that it replaced"`
	Nodes []CertifiedAuthority `json:"nodes" maxItems:"1000" doc:"The certificates signed by the root"`
}

// CertifiedAuthority is the root's certificate for a node's issuing CA.
type CertifiedAuthority struct {
	Node        string `json:"node" minLength:"1" maxLength:"63" doc:"The node's name"`
	Certificate string `json:"certificate" minLength:"1" maxLength:"16384" doc:"The node's self-signed CA certificate as listed, PEM-encoded"`
	ByRoot      string `json:"byRoot" minLength:"1" maxLength:"16384" doc:"The root-signed certificate for the same CA, PEM-encoded"`
}

const authoritiesPath = "/v1/authorities"

func (s *service) registerAuthorities(api huma.API) {
	const tag = "Access"
	huma.Register(api, operation(tag, "list-authorities", http.MethodGet, authoritiesPath, "List the CAs of the federation's own trust domain"), s.listAuthorities)
	huma.Register(api, described(operation(tag, "certify-authorities", http.MethodPost, authoritiesPath, "Upload root-signed certificates for the nodes' issuing CAs"),
		"Requires the admin role. 'hanse ca renew' creates the certificates on the machine that has the root key. A new root is accepted if the current root has signed it."), s.certifyAuthorities)
}

func (s *service) listAuthorities(_ context.Context, _ *struct{ ReadOptions }) (*struct{ Body Authorities }, error) {
	v := s.Consensus.View()
	out := Authorities{Roots: EncodeChain(v.Roots()), RootExpiresAt: endOf(v.Root), Nodes: []NodeAuthority{}}
	for _, n := range v.NodeList() {
		if a, ok := v.Authorities[n.Name]; ok {
			out.Nodes = append(out.Nodes, NodeAuthority{
				Node: n.Name, Certificate: EncodeChain(a.Own[:1]), ExpiresAt: endOf(a.Own[0]), ByRootUntil: endOf(a.ByRoot),
			})
		}
	}
	return &struct{ Body Authorities }{out}, nil
}

// endOf returns the end of a certificate, DER; zero when there is none.
func endOf(der []byte) time.Time {
	c, err := x509.ParseCertificate(der)
	if err != nil {
		return time.Time{}
	}
	return c.NotAfter
}

func (s *service) certifyAuthorities(ctx context.Context, in *struct {
	DryRun bool `query:"dryRun" doc:"Validate the request and report the changes without writing anything"`
	Body   CertifiedAuthorities
}) (*struct{ Body Written }, error) {
	if err := callerOf(ctx).May(access.Administer, nil); err != nil {
		return nil, huma.Error403Forbidden(err.Error())
	}
	command, err := in.Body.command()
	if err != nil {
		return nil, unprocessable(documentFault("body", err))
	}
	v := s.Consensus.View()
	if err := cmp.Or(command.Check(v), command.CheckTime(s.Clock.Now())); err != nil {
		return nil, asProblem(err)
	}
	r, err := s.do(ctx, write{command: command, verb: access.Administer, on: model.Ref{Kind: model.KindRoot, Name: v.Federation}, options: WriteOptions{DryRun: in.DryRun}})
	if err != nil {
		return nil, err
	}
	return &struct{ Body Written }{Written{Index: r.Index, Changed: r.Changed, DryRun: in.DryRun}}, nil
}

func (c CertifiedAuthorities) command() (state.CertifyAuthorities, error) {
	roots, err := pemtext.DER(c.Roots)
	if err != nil {
		return state.CertifyAuthorities{}, fmt.Errorf("roots: %w", err)
	}
	out := state.CertifyAuthorities{Roots: roots}
	for i, n := range c.Nodes {
		own, err := pemtext.DER(n.Certificate)
		if err != nil {
			return out, fmt.Errorf("nodes[%d].certificate: %w", i, err)
		}
		byRoot, err := pemtext.DER(n.ByRoot)
		if err != nil {
			return out, fmt.Errorf("nodes[%d].byRoot: %w", i, err)
		}
		out.Certified = append(out.Certified, state.CertifiedAuthority{Node: n.Node, Own: own[0], ByRoot: byRoot[0]})
	}
	return out, nil
}
