package rest

import (
	"cmp"
	"context"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/access"
	"github.com/hanse-mesh/hanse/federation/state"
)

// Authorities are the CAs of the federation's own trust domain.
type Authorities struct {
	Roots         string          `json:"roots" doc:"The root's certificate, then what leads from it to the roots that it has replaced, PEM"`
	RootExpiresAt time.Time       `json:"rootExpiresAt" doc:"When the root ends"`
	Nodes         []NodeAuthority `json:"nodes" doc:"The issuing CAs of the nodes, by node name; a node that runs an older version is absent"`
}

// NodeAuthority is a node's issuing CA.
type NodeAuthority struct {
	Node        string    `json:"node" doc:"The node's name"`
	Certificate string    `json:"certificate" doc:"Its self-signed certificate, PEM"`
	ExpiresAt   time.Time `json:"expiresAt" doc:"When it ends. The node makes its successor long before"`
	// ByRootUntil is zero when the root has not certified it.
	ByRootUntil time.Time `json:"byRootUntil,omitzero" doc:"When the certificate ends that the root has signed for it; absent when another node's CA stands between them"`
}

// CertifiedAuthorities are certificates that the federation's root has signed, where its key is kept.
type CertifiedAuthorities struct {
	Roots string               `json:"roots" minLength:"1" maxLength:"65536" doc:"The root's certificate, then what leads from it to the roots that it has replaced, PEM"`
	Nodes []CertifiedAuthority `json:"nodes" maxItems:"1000" doc:"The certificates by the root"`
}

// CertifiedAuthority is the root's certificate for a node's issuing CA.
type CertifiedAuthority struct {
	Node        string `json:"node" minLength:"1" maxLength:"63" doc:"The node's name"`
	Certificate string `json:"certificate" minLength:"1" maxLength:"16384" doc:"The node's self-signed certificate, as it was listed, PEM"`
	ByRoot      string `json:"byRoot" minLength:"1" maxLength:"16384" doc:"The root's certificate for the same CA, PEM"`
}

const authoritiesPath = "/v1/authorities"

func (s *service) registerAuthorities(api huma.API) {
	const tag = "Access"
	huma.Register(api, operation(tag, "list-authorities", http.MethodGet, authoritiesPath, "List the CAs of the federation's own trust domain"), s.listAuthorities)
	huma.Register(api, described(operation(tag, "certify-authorities", http.MethodPost, authoritiesPath, "Take the root's certificates for the nodes' issuing CAs"),
		"It takes the role admin. 'hanse ca renew' makes them where the root's key is. The root may be another one, if the present one has certified it."), s.certifyAuthorities)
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
	DryRun bool `query:"dryRun" doc:"Check everything and say what would be, but write nothing"`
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
	roots, err := DecodeChain(c.Roots)
	if err != nil {
		return state.CertifyAuthorities{}, fmt.Errorf("roots: %w", err)
	}
	out := state.CertifyAuthorities{Roots: roots}
	for i, n := range c.Nodes {
		own, err := DecodeChain(n.Certificate)
		if err != nil {
			return out, fmt.Errorf("nodes[%d].certificate: %w", i, err)
		}
		byRoot, err := DecodeChain(n.ByRoot)
		if err != nil {
			return out, fmt.Errorf("nodes[%d].byRoot: %w", i, err)
		}
		out.Certified = append(out.Certified, state.CertifiedAuthority{Node: n.Node, Own: own[0], ByRoot: byRoot[0]})
	}
	return out, nil
}

// DecodeChain reads certificates, PEM, and returns them as DER; there is at least one.
func DecodeChain(text string) ([][]byte, error) {
	var chain [][]byte
	rest := []byte(text)
	for {
		var block *pem.Block
		if block, rest = pem.Decode(rest); block == nil {
			break
		}
		if block.Type != "CERTIFICATE" {
			return nil, fmt.Errorf("it has a block %.40q: give certificates only", block.Type)
		}
		chain = append(chain, block.Bytes)
	}
	if len(chain) == 0 || strings.TrimSpace(string(rest)) != "" {
		return nil, errors.New("give certificates in PEM")
	}
	return chain, nil
}
