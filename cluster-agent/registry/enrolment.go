package registry

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
)

// enrolment holds the rights of a workload id, and the key that it belongs to.
type enrolment struct {
	Workload       string   `json:"workload"`
	Namespace      string   `json:"namespace"`
	ServiceAccount string   `json:"serviceAccount"`
	Services       []string `json:"services,omitempty"`
	Gateway        bool     `json:"gateway,omitempty"`
	Egress         bool     `json:"egress,omitempty"`
	// Pod is set for a pod of a Kubernetes cluster, which was enrolled with its service account's token.
	Pod *model.Pod `json:"pod,omitempty"`
	// KeyHash is the SHA-256 of the public key, PKIX DER.
	KeyHash []byte `json:"keyHash"`
	// PreviousKeyHash is the key before the last renewal. It may attach and repeat that renewal, as the response may have been lost.
	PreviousKeyHash []byte `json:"previousKeyHash,omitempty"`
	// Generation is in its certificates: see model.WorkloadCertificate.
	Generation uint64 `json:"generation,omitempty"`
	// Certificates are the unexpired ones that were issued under its name, to any key.
	Certificates []certificate `json:"certificates,omitempty"`
	// UnlistedUntil is the time until which there may be others: enrolments of formats 1 and 2 list none, and a
	// restored agent lacks those that it issued after its backup.
	UnlistedUntil time.Time `json:"unlistedUntil,omitzero"`
	// TokenID is the workload token that it was enrolled with last; empty for a pod.
	TokenID string `json:"tokenId,omitempty"`
	// Ordered is that token's storedToken.Ordered. The enrolment outlives the token.
	Ordered bool `json:"ordered,omitempty"`
	// Rule is the EnrolmentRule that admitted it instead. JWTIssued is that of the newest JWT shown for its name, and JWTUntil the last one's expiry.
	Rule      string    `json:"rule,omitempty"`
	JWTIssued time.Time `json:"jwtIssued,omitzero"`
	JWTUntil  time.Time `json:"jwtUntil,omitzero"`
	// Credentials are those of its proof, and Aliases those of other enrolments that its proof showed too: see proof.Machine.
	Credentials [][]byte `json:"credentials,omitempty"`
	Aliases     [][]byte `json:"aliases,omitempty"`
	// CertificateExpiry is the end of the newest SVID.
	CertificateExpiry time.Time `json:"certificateExpiry"`
}

func enrolmentOf(t *storedToken, u Use) enrolment {
	return enrolment{
		Workload: u.Workload, Namespace: t.Namespace, ServiceAccount: t.ServiceAccount,
		Services: t.Services, Gateway: t.Gateway, KeyHash: u.KeyHash, TokenID: t.ID, Ordered: t.Ordered,
	}
}

func (e enrolment) spiffeID(trustDomain string) string {
	return model.WorkloadID(trustDomain, e.Namespace, e.ServiceAccount)
}

func (e enrolment) sameIdentity(o enrolment) bool {
	return e.Namespace == o.Namespace && e.ServiceAccount == o.ServiceAccount
}

func (e enrolment) sameScope(o enrolment) bool {
	return e.sameIdentity(o) && sameServices(e, o) && slices.Equal(e.KeyHash, o.KeyHash)
}

// mayReplace returns an error, as a status, if e cannot take over the id of held. Another key may do so only when nobody is there and the
// identity stays the same: a token for one namespace must not push a workload of another aside.
func (e enrolment) mayReplace(held enrolment, attached bool) error {
	if slices.Equal(e.KeyHash, held.KeyHash) {
		return nil
	}
	if attached {
		return status.Errorf(codes.AlreadyExists,
			"workload %q is enrolled with another key and its proxy is attached: choose another workload ID, or stop that proxy first", e.Workload)
	}
	if !e.sameIdentity(held) {
		return status.Errorf(codes.AlreadyExists,
			"workload %q belongs to %s/%s, but this token is for %s/%s: choose another workload ID",
			e.Workload, held.Namespace, held.ServiceAccount, e.Namespace, e.ServiceAccount)
	}
	return nil
}

// admits returns an error, as a status, if a registration goes beyond the enrolment's rights.
func (e enrolment) admits(w model.Workload) error {
	if g := w.IngressGateway(); !g.IsZero() && (e.Namespace != g.Namespace || e.ServiceAccount != model.IngressAccount(g.Name)) {
		return status.Errorf(codes.PermissionDenied,
			"service account %s/%s may not serve Gateway %s: enroll with a token from 'hanse token create workload --ingress %[3]s', or run the pod as %s/%s",
			e.Namespace, e.ServiceAccount, g.Path(), g.Namespace, model.IngressAccount(g.Name))
	}
	if w.Namespace != e.Namespace {
		return status.Errorf(codes.PermissionDenied,
			"namespace %q does not match the workload's certificate, which is for namespace %q: register in that namespace, or enroll with a token for %q",
			w.Namespace, e.Namespace, w.Namespace)
	}
	if e.Pod != nil {
		return e.admitsPod(w)
	}
	if w.Egress != nil {
		return status.Errorf(codes.PermissionDenied, "workload %q may not be an egress: egress gateways are supported only as pods in Kubernetes clusters", e.Workload)
	}
	if w.Serves() && !slices.Contains(e.Services, w.Service.Name) && !slices.Contains(e.Services, AnyService) {
		if e.Rule != "" {
			return status.Errorf(codes.PermissionDenied, "service %.63q may not be registered by workload %q: EnrolmentRule %s allows %s", w.Service.Name, e.Workload, e.Rule, e.allowed())
		}
		return status.Errorf(codes.PermissionDenied,
			"service %q may not be registered by workload %q: its token %s allows %s; create a workload token for "+
				"namespace %q that allows service %q at the cluster's agent and enroll with it",
			w.Service.Name, e.Workload, e.TokenID, e.allowed(), e.Namespace, w.Service.Name)
	}
	if w.Gateway != nil && !e.Gateway {
		return status.Errorf(codes.PermissionDenied,
			"workload %q may not be a gateway: its token %s does not allow it; "+
				"create a gateway token at the cluster's agent and enroll with it",
			e.Workload, e.TokenID)
	}
	return nil
}

// admitsIntent returns an error, as a status, if the registration that a workload intends goes beyond its token.
func (e enrolment) admitsIntent(i *hansev1.EnrollIntent) error {
	if e.Pod != nil {
		return nil // Its token has no uses to spend, and the ingress controller enrolls without registering.
	}
	w := model.Workload{Namespace: e.Namespace}
	if i.GetService() != "" {
		w.Service = model.ServiceKey{Namespace: e.Namespace, Name: i.GetService()}
	}
	if i.GetGateway() {
		w.Gateway = &model.WorkloadGateway{}
	}
	if g, err := model.ParseGateway(i.GetIngress()); err == nil {
		w.Namespace, w.Ingress = g.Namespace, &model.WorkloadIngress{Gateway: g.Name}
	}
	return e.admits(w)
}

func (e enrolment) allowed() string {
	switch {
	case e.Gateway:
		return "a gateway and no service"
	case len(e.Services) == 0:
		return "no service (client only)"
	default:
		return fmt.Sprintf("only %s", strings.Join(e.Services, ", "))
	}
}
