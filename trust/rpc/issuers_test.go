package rpc

import (
	"crypto/x509"
	"testing"
)

func TestOnlyEqualIssuersAreShared(t *testing.T) {
	var last issuers
	first, same, other := issuers{{Raw: []byte("a")}}, issuers{{Raw: []byte("a")}}, issuers{{Raw: []byte("b")}}
	for _, own := range [][]*x509.Certificate{first, same, other, nil} {
		last.share(own)
	}
	if same[0] != first[0] || string(other[0].Raw) != "b" {
		t.Errorf("shared: %v; another issuer has become %q", same[0] == first[0], other[0].Raw)
	}
}
