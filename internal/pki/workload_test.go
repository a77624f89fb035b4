package pki

import (
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/hex"
	"testing"
)

// Issued certificates have this encoding.
const encoded = "301c300e0603550441310713057765622d31300a06035504053103130137"

func TestWorkloadExtensionKeepsItsEncoding(t *testing.T) {
	if e, err := WorkloadExtension("web-1", 7); err != nil || hex.EncodeToString(e.Value) != encoded {
		t.Errorf("%x, %v", e.Value, err)
	}
}

func FuzzWorkload(f *testing.F) {
	valid, _ := hex.DecodeString(encoded)
	f.Add(valid)
	f.Add(valid[:20])
	f.Fuzz(func(t *testing.T, value []byte) {
		extensions := []pkix.Extension{{Id: oidDirectoryAttributes, Value: value}}
		name, generation := Workload(pkix.Name{CommonName: "old", SerialNumber: "3"}, extensions)
		var attributes []attribute
		_, invalid := asn1.Unmarshal(value, &attributes)
		if invalid != nil && (name != "old" || generation != 3) ||
			string(value) == string(valid) && (name != "web-1" || generation != 7) {
			t.Errorf("%q, generation %d", name, generation)
		}
	})
}
