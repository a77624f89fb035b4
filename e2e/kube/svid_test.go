//go:build e2ekube

package kube

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/spiffe/go-spiffe/v2/svid/jwtsvid"
	"github.com/spiffe/go-spiffe/v2/svid/x509svid"
	"github.com/spiffe/go-spiffe/v2/workloadapi"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/hanse-mesh/hanse/gateway/capture"
)

// An injected pod has its SVIDs from its start, through a CA rotation and the replacement of the agents, and none of its requests fails.
func TestMeshSVIDs(t *testing.T) {
	s := meshStage(t, 15*time.Minute)
	s.label(t, capture.ModeEnabled)
	client := app{name: "client", annotations: "hanse.dev/workload-api: app, hanse.dev/jwt-svids: db=db", spec: "restartPolicy: Never, securityContext: {runAsUser: 1000}",
		script: "cd /var/run/hanse/svid && cat svid.pem svid_key.pem bundle.pem jwt_svid.db >/dev/null && exec sleep 900"}
	s.run(t, client.pod()+app{name: "server"}.pod()+httpService("server", "server"), "client", "server")
	p := s.pod("client")
	p.awaitServed(t, "server:80")
	api, requests := p.workloadAPI(t), 0
	first := p.issuer(t, api)
	underRequests := func(check func() error) {
		t.Helper()
		s.await(t, func() error {
			requests += len(p.getByMTLS(t, "--times=100", "--interval=30ms", "server:80"))
			return check()
		})
	}

	rotated := make(chan error, 1)
	go func() {
		_, err := world.lab.Federation.CLI(s.ctx, "keys", "rotate", "ca", s.first.Name)
		rotated <- err
	}()
	underRequests(func() error { return equal("the command has ended", len(rotated), 1) })
	must(t, <-rotated)
	underRequests(func() error { return equal("the issuer is the first one", bytes.Equal(p.issuer(t, api), first), false) })
	second, token := p.issuer(t, api), p.sh(t, "cat /var/run/hanse/svid/jwt_svid.db")

	must(t, s.first.Kube.CoreV1().Pods(systemNamespace).DeleteCollection(s.ctx, metav1.DeleteOptions{}, metav1.ListOptions{LabelSelector: "app.kubernetes.io/component=agent"}))
	client.name = "late"
	underRequests(func() error {
		_, err := api.FetchJWTSVID(s.ctx, jwtsvid.Params{Audience: "new"})
		return err
	})
	underRequests(func() error { return s.apply(s.first, client.pod()) })
	s.run(t, "", "late")
	late := s.pod("late")
	late.getByMTLS(t, "server:80")
	api = late.workloadAPI(t)
	must(t, equal("the new agent has the rotated CA", bytes.Equal(late.issuer(t, api), second), true))
	_, err := api.ValidateJWTSVID(s.ctx, token, "db")
	must(t, err)
	t.Logf("%d requests, none failed", requests)
}

// workloadAPI connects to the socket that the application's environment names, through the application's mounts.
func (p pod) workloadAPI(t *testing.T) *workloadapi.Client {
	pids, err := p.stage.first.Processes(p.stage.ctx, p.stage.namespace, p.name, "app")
	must(t, err)
	address := strings.Replace(p.sh(t, "echo $SPIFFE_ENDPOINT_SOCKET"), "unix://", fmt.Sprint("unix:///proc/", pids[0], "/root"), 1)
	api, err := workloadapi.New(p.stage.ctx, workloadapi.WithAddr(address))
	must(t, err)
	t.Cleanup(func() { _ = api.Close() })
	return api
}

// issuer verifies the pod's X509-SVID, and returns the ID of the key that signed it.
func (p pod) issuer(t *testing.T, api *workloadapi.Client) []byte {
	c, err := api.FetchX509Context(p.stage.ctx)
	must(t, err)
	id, _, err := x509svid.Verify(c.DefaultSVID().Certificates, c.Bundles)
	must(t, err)
	must(t, equal("identity", id.String(), p.identity(t)))
	return c.DefaultSVID().Certificates[0].AuthorityKeyId
}
