package cli

import (
	"context"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/hanse-mesh/hanse/cli/client"
	"github.com/hanse-mesh/hanse/cli/command"
	"github.com/hanse-mesh/hanse/cli/output"
	"github.com/hanse-mesh/hanse/federation/rest"
)

// restTrust is what a program needs to verify the REST API and to find it: the output of "context ca".
type restTrust struct {
	Servers []string `json:"servers"`
	// Pin is the SHA-256 of the root certificate, which --pin takes.
	Pin string `json:"pin"`
	// Certificate is the root, in PEM.
	Certificate string    `json:"certificate"`
	ExpiresAt   time.Time `json:"expiresAt"`
}

func newContextCACommand(opts *client.Options) *cobra.Command {
	var out output.Output
	cmd := &cobra.Command{
		Use: "ca", Short: "Print the root certificate for REST API clients such as curl and Terraform",
		Long: `Prints the federation's root certificate in PEM format, for use as a CA file. The certificate is verified against the
pin in your credential or context, so it is safe to distribute. -o json also includes the pin and the addresses of all
nodes. Do not add it to a browser or a system trust store: every node could then impersonate any website.

Clients send the token as 'Authorization: Bearer TOKEN'. Every node serves the API documentation at /docs and
/openapi.json.`,
		Example: `  hanse context ca > hanse-ca.pem
  hanse context ca -o json`,
		Args: command.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			w, err := opts.Resolve()
			if err != nil {
				return err
			}
			if w.Socket != "" {
				return errors.New("the admin socket does not use TLS, so it has no certificate: use an operator token, or --pin and --server, instead of --socket")
			}
			c, err := opts.Client()
			if err != nil {
				return err
			}
			t, err := trustOf(cmd.Context(), c, w.Pin)
			if err != nil {
				return err
			}
			if out.ForPeople() {
				fmt.Fprintf(cmd.ErrOrStderr(), "root certificate of the REST API, valid until %s; SHA-256 (for --pin): %s\nuse it with: curl --cacert FILE -H 'Authorization: Bearer "+
					"TOKEN' https://%s/v1/status\n", timeText(t.ExpiresAt), t.Pin, t.Servers[0])
			}
			return out.PrintNamed(cmd, t, []string{t.Pin}, func(w io.Writer) { fmt.Fprint(w, t.Certificate) })
		},
	}
	out.Bind(cmd)
	return cmd
}

// trustOf takes the pinned root certificate from the TLS chain of whichever node answers.
func trustOf(ctx context.Context, c *client.Client, pin []byte) (restTrust, error) {
	resp, err := c.API().Whoami(ctx)
	if err != nil {
		return restTrust{}, err
	}
	if resp.TLS == nil {
		return restTrust{}, errors.New("the response was not sent over TLS")
	}
	root := slices.IndexFunc(resp.TLS.PeerCertificates, func(c *x509.Certificate) bool {
		sum := sha256.Sum256(c.Raw)
		return slices.Equal(sum[:], pin)
	})
	if root < 0 {
		return restTrust{}, errors.New("the node did not present the root certificate pinned by --pin, the token or the context")
	}
	held := resp.TLS.PeerCertificates[root]
	t := restTrust{
		Pin: hex.EncodeToString(pin), ExpiresAt: held.NotAfter.UTC(), Certificate: string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: held.Raw})),
	}
	for _, address := range strings.Split(resp.Header.Get(rest.ServersHeader), ",") {
		if address != "" {
			t.Servers = append(t.Servers, address)
		}
	}
	if len(t.Servers) == 0 {
		// Without a valid credential, a node does not name the others.
		t.Servers = []string{strings.TrimPrefix(c.Nodes[0], "https://")}
	}
	return t, nil
}
