package pemtext

import (
	"encoding/pem"
	"fmt"
	"strings"
	"testing"
)

func TestKeyPairNamesAnUnsupportedKey(t *testing.T) {
	for _, c := range []struct {
		want string
		key  pem.Block
	}{
		{"is encrypted", pem.Block{Type: "ENCRYPTED PRIVATE KEY"}},
		{"is encrypted", pem.Block{Type: "RSA PRIVATE KEY", Headers: map[string]string{"Proc-Type": "4,ENCRYPTED"}}},
		{"RSA-PSS", pem.Block{Type: "PRIVATE KEY", Bytes: []byte("\x30\x12\x02\x01\x00\x30\x0b\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x01\x0a\x04\x00")}},
		{"malformed certificate", pem.Block{Type: "PRIVATE KEY"}},
	} {
		if _, err := KeyPair(Encode(nil), pem.EncodeToMemory(&c.key)); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %v, want %q", c.key.Type, err, c.want)
		}
	}
}
