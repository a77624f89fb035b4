package rejoin

import (
	"context"
	"os"
	"slices"
	"testing"

	"google.golang.org/grpc"

	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/store"
	"github.com/hanse-mesh/hanse/cluster-agent/store/storetest"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/trust/rpc"
	"github.com/hanse-mesh/hanse/trust/token"
)

// The agent is killed with SIGKILL right after each response, and loses its data directory.
func TestALostPodUndoesNoAcknowledgedChangeAtARealAPIServer(t *testing.T) {
	c := newCluster(t)
	agent := c.site.AgentName()
	flags := []string{"--kubernetes", "--kubeconfig", c.api.Kubeconfig()}
	suite.Must(t, c.Join(t.Context(), c.site, flags...))
	// Nodes would tell the successor of revocations.
	isolated := append(slices.Clone(flags), "--server", c.Ports.Address())
	lose := func() model.WorkloadToken {
		t.Helper()
		c.Processes.Kill(agent)
		suite.Must(t, os.RemoveAll(c.Data(agent)), c.StartAgent(c.site, "", isolated...))
		var tokens model.WorkloadTokens
		suite.Until(t, func() error {
			return c.Read(t.Context(), &tokens, "token", "list", "--data-dir", c.Data(agent))
		})
		if len(tokens.Items) != 1 {
			t.Fatalf("the successor has the tokens %+v", tokens.Items)
		}
		return tokens.Items[0]
	}

	text, err := c.WorkloadToken(t.Context(), "eu", "--namespace", "shop", "--service", "web", "--uses", "2")
	suite.Must(t, err)
	lose()

	parsed := fixture.Must(token.Parse(text))
	suite.Must(t, enroll(t.Context(), parsed))
	if got := lose(); got.Used != 1 {
		t.Errorf("the token's use is undone: %+v", got)
	}

	// Neither is copied, and neither keeps the revocation from being stored.
	storetest.Plant(t, c.Data(agent), store.CAFile, []byte("damaged"))
	storetest.Plant(t, c.Data(agent), store.CacheFile, []byte("damaged"))
	suite.Must(t, errOf(c.Run(t.Context(), "token", "revoke", parsed.ID, "--data-dir", c.Data(agent))))
	if got := lose(); !got.Revoked {
		t.Errorf("the revocation is undone: %+v", got)
	}
}

func enroll(ctx context.Context, t token.Token) error {
	request := &hansev1.EnrollRequest{TokenId: t.ID, Secret: t.Secret, Workload: "vm", Csr: fixture.CSR(fixture.Key())}
	send := func(ctx context.Context, conn grpc.ClientConnInterface) (*hansev1.EnrollResponse, error) {
		return hansev1.NewSiteServiceClient(conn).Enroll(ctx, request)
	}
	return errOf(rpc.CallPinned(ctx, t, send))
}
