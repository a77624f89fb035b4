package xds

import (
	"strings"
	"testing"

	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"

	"github.com/hanse-mesh/hanse/api/model"
)

func TestOnlyIstiosIdentitiesAreOfferedItsProtocols(t *testing.T) {
	for _, c := range []struct {
		path     string
		protocol model.Protocol
		want     string
	}{
		{"/ns/shop/sa/billing", model.ProtocolHTTP, "istio-http/1.1 istio http/1.1"},
		{"/ns/shop/sa/billing", model.ProtocolGRPC, "istio-h2 istio h2"},
		{"/ns/shop/sa/billing", model.ProtocolTCP, "istio http/1.1"},
		{"/billing", model.ProtocolHTTP, "http/1.1"},
		{"/billing", model.ProtocolTCP, ""},
	} {
		var context tlsv3.UpstreamTlsContext
		err := foreignServer{trust: "roots", uris: listOf([]string{"spiffe://cluster.local" + c.path})}.socket(c.protocol).GetTypedConfig().UnmarshalTo(&context)
		if got := strings.Join(context.GetCommonTlsContext().GetAlpnProtocols(), " "); err != nil || got != c.want {
			t.Errorf("%+v: got %q, %v", c, got, err)
		}
	}
}
