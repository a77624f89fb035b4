package pki

import (
	"crypto/x509/pkix"
	"encoding/asn1"
	"strconv"
)

// A proxy's certificate names its workload in the extension subjectDirectoryAttributes (RFC 5280, 4.2.1.8). The machine chooses that name, and servers take
// the subject or an alternative name for a login.
var (
	oidDirectoryAttributes = asn1.ObjectIdentifier{2, 5, 29, 9}
	oidPseudonym           = asn1.ObjectIdentifier{2, 5, 4, 65}
	oidSerialNumber        = asn1.ObjectIdentifier{2, 5, 4, 5}
)

type attribute struct {
	Type   asn1.ObjectIdentifier
	Values []string `asn1:"set"`
}

// WorkloadExtension returns the extension with a workload's name and generation. In a CSR, it tells the agent that the proxy reads its name there.
func WorkloadExtension(name string, generation uint64) (pkix.Extension, error) {
	value, err := asn1.Marshal([]attribute{{oidPseudonym, []string{name}}, {oidSerialNumber, []string{strconv.FormatUint(generation, 10)}}})
	return pkix.Extension{Id: oidDirectoryAttributes, Value: value}, err
}

// Workload returns the name and generation in a proxy's certificate or CSR, and whether they come from the extension. Up to 0.3.0, they were in the subject.
func Workload(subject pkix.Name, extensions []pkix.Extension) (name string, generation uint64, extended bool) {
	name, serial := subject.CommonName, subject.SerialNumber
	for _, e := range extensions {
		var attributes []attribute
		if !e.Id.Equal(oidDirectoryAttributes) {
			continue
		}
		if _, err := asn1.Unmarshal(e.Value, &attributes); err == nil && len(attributes) >= 2 {
			name, serial, extended = attributes[0].value(oidPseudonym), attributes[1].value(oidSerialNumber), true
		}
	}
	// Without the attribute, the generation is 0.
	generation, _ = strconv.ParseUint(serial, 10, 64)
	return name, generation, extended
}

func (a attribute) value(of asn1.ObjectIdentifier) string {
	if !a.Type.Equal(of) || len(a.Values) != 1 {
		return ""
	}
	return a.Values[0]
}
