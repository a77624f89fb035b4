package connect

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"syscall"
	"testing"

	"github.com/miekg/dns"

	"github.com/hanse-mesh/hanse/internal/fixture"
)

// resolving returns a resolver for which every name has the given IPv4 addresses.
func resolving(t *testing.T, addresses ...string) *net.Resolver {
	server := fixture.Serve(fixture.Listen(t), func(raw net.Conn) {
		conn := dns.Conn{Conn: raw}
		query, err := conn.ReadMsg()
		if err != nil {
			return
		}
		response := new(dns.Msg).SetReply(query)
		response.Authoritative = true
		for _, address := range addresses {
			if q := query.Question[0]; q.Qtype == dns.TypeA {
				response.Answer = append(response.Answer, fixture.Must(dns.NewRR(q.Name+" A "+address)))
			}
		}
		_ = conn.WriteMsg(response)
	})
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) { return TCP(ctx, server) }
	return &net.Resolver{PreferGo: true, Dial: dial}
}

func TestSilentAddressesOfANameArePassedOver(t *testing.T) {
	live := fixture.Serve(fixture.Listen(t), fixture.Echo)
	host, port, _ := net.SplitHostPort(live)
	d := Dialer{Resolver: resolving(t, "127.0.0.8", "127.0.0.9", host)}
	d.ControlContext = func(ctx context.Context, _, address string, _ syscall.RawConn) error {
		if address != live {
			<-ctx.Done()
		}
		return ctx.Err()
	}
	conn, err := d.DialContext(t.Context(), "tcp", "agents.test.:"+port)
	if err != nil {
		t.Fatal(err)
	}
	_ = conn.Close()
}

func TestDialErrorsAreThoseOfTheNetPackage(t *testing.T) {
	refuse := func(string, string, syscall.RawConn) error { return syscall.ECONNREFUSED }
	for want, addresses := range map[string][]string{
		"127.0.0.8:7710: connection refused": {"127.0.0.8", "127.0.0.9"},
		"no such host":                       nil,
	} {
		d := Dialer{Resolver: resolving(t, addresses...), Control: refuse}
		_, err := d.DialContext(t.Context(), "tcp", "agents.test.:7710")
		if op, ok := errors.AsType[*net.OpError](err); !ok || op.Op != "dial" || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want a dial error with %q", err, want)
		}
	}
}

func TestAddressFamiliesAlternate(t *testing.T) {
	var addresses []net.IPAddr
	for text := range strings.FieldsSeq("::1 ::2 192.0.2.1 192.0.2.2 192.0.2.3") {
		addresses = append(addresses, net.IPAddr{IP: net.ParseIP(text)})
	}
	const want = "[{::1 } {192.0.2.1 } {::2 } {192.0.2.2 } {192.0.2.3 }]"
	if got := fmt.Sprint(alternateFamilies(addresses)); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
