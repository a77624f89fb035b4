package xds

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
)

func sharing(s snapshot.SharedIngress) map[model.ServiceKey]snapshot.SharedIngress {
	return map[model.ServiceKey]snapshot.SharedIngress{{Namespace: "shop", Name: "public"}: s}
}

func TestIngressWithoutRoutesForwardsAChallengeOnce(t *testing.T) {
	const path = "/.well-known/acme-challenge/x"
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, "solved for ", r.Host, " ", r.Header.Get(forwardedChallenge))
	}))
	defer other.Close()
	e := startEdge(t, gatewayWith("", plainListener, httpsListener("https", "", "site")))
	e.in.Shared = sharing(snapshot.SharedIngress{Challenges: []snapshot.Challenge{
		{Host: "shop.example", Path: path, To: []netip.AddrPort{netip.MustParseAddrPort(other.Listener.Addr().String())}},
	}})
	e.apply(gatewayWith("", plainListener, httpsListener("https", "", "site")))
	e.want(e.get, visit{path: path, host: "shop.example:80"}, "200 solved for shop.example:80 true")
	for _, v := range []visit{
		{path: path + "y"}, {path: path, host: "blog.example"}, {path: path, sni: "shop.example"}, {path: path, headers: []string{forwardedChallenge + ": true"}},
	} {
		e.want(e.get, v, "404")
	}
}

func TestDrainedIngressClosesConnectionsButNoWebsocket(t *testing.T) {
	e := startEdge(t, gatewayWith("", plainListener), toCart)
	for _, closing := range []bool{true, false, true} {
		e.in.Shared = sharing(snapshot.SharedIngress{Closing: closing})
		e.apply(toCart)
		e.want(func(visit) string {
			response, err := http.Get("http://" + loopback(e.plain))
			if err != nil {
				return err.Error()
			}
			return fmt.Sprint(response.StatusCode, response.Close, response.Body.Close())
		}, visit{}, fmt.Sprint(http.StatusOK, closing))
	}
	socket := visit{headers: []string{"Connection: Upgrade", "Upgrade: websocket"}}
	conn, err := e.dial(socket)
	if err != nil {
		t.Fatal(err)
	}
	response, err := socket.send(conn)
	if err != nil || response.Close {
		t.Fatalf("upgrade: %v, %v", response, err)
	}
	defer func() { _ = response.Body.Close() }()
	_, _ = io.WriteString(conn, "still\n")
	if line, err := bufio.NewReader(conn).ReadString('\n'); line != "echo still\n" {
		t.Errorf("the websocket got %q, %v", line, err)
	}
}
