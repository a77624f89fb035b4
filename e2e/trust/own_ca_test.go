//go:build e2e

package trust

import (
	"os/exec"
	"strings"
	"testing"
)

func TestOwnCAByFiles(t *testing.T) {
	if _, err := exec.LookPath("openssl"); err != nil {
		t.Skip(err)
	}
	w := raiseTriangle(t, [3]string{"--svid-ttl 1m"})
	openssl := func(input, line string) error {
		cmd := exec.CommandContext(t.Context(), "openssl", strings.Fields(line)...)
		cmd.Dir, cmd.Stdin = w.Dir, strings.NewReader(input)
		return cmd.Run()
	}
	stop := w.requests()
	// The renewal is signed by another root, so that only the renewed chain verifies.
	for _, request := range []string{"ca request eu", "ca request eu --renew"} {
		must(t, openssl("", "req -x509 -newkey rsa:2048 -nodes -subj /CN=company -keyout root.key -out root.pem"))
		must(t, openssl(w.run(request), "x509 -req -copy_extensions copy -CA root.pem -CAkey root.key -out eu.pem"))
		w.run("ca install eu -f " + w.Data("root.pem") + " -f " + w.Data("eu.pem"))
		w.eventually(func() error { return openssl("", "verify -CAfile root.pem -untrusted eu-1/svid.pem eu-1/svid.pem") })
	}
	w.noneFailed(stop())
}
