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

// WorkloadExtension returns the extension with a workload's name and generation. An agent of 0.5.0 reads it in a
// CSR, as the sign that the proxy finds its name there.
func WorkloadExtension(name string, generation uint64) (pkix.Extension, error) {
	value, err := asn1.Marshal([]attribute{{oidPseudonym, []string{name}}, {oidSerialNumber, []string{strconv.FormatUint(generation, 10)}}})
	return pkix.Extension{Id: oidDirectoryAttributes, Value: value}, err
}

// Workload returns the name and generation in a proxy's certificate. They are in the subject of one that has
// format 1 to 3, or was issued before the upgrade from those was committed.
func Workload(subject pkix.Name, extensions []pkix.Extension) (name string, generation uint64) {
	name, serial := subject.CommonName, subject.SerialNumber
	for _, e := range extensions {
		var attributes []attribute
		if !e.Id.Equal(oidDirectoryAttributes) {
			continue
		}
		if _, err := asn1.Unmarshal(e.Value, &attributes); err == nil && len(attributes) >= 2 {
			name, serial = attributes[0].value(oidPseudonym), attributes[1].value(oidSerialNumber)
		}
	}
	// Without the attribute, the generation is 0.
	generation, _ = strconv.ParseUint(serial, 10, 64)
	return name, generation
}

func (a attribute) value(of asn1.ObjectIdentifier) string {
	if !a.Type.Equal(of) || len(a.Values) != 1 {
		return ""
	}
	return a.Values[0]
}
