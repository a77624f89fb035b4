package codec

import (
	"fmt"

	"google.golang.org/protobuf/proto"

	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
)

// MaxStatement is the largest marshalled bundle statement, in bytes.
const MaxStatement = 128 << 10

// MarshalBundle encodes a bundle's statement: the bytes that CA keys sign and that are kept unchanged from then on.
func MarshalBundle(b model.Bundle) ([]byte, error) {
	p := &hansev1.BundleStatement{TrustDomain: b.TrustDomain, Sequence: b.Sequence, Roots: b.Roots, Retired: b.Retired, Linked: b.Linked, CrossCertificates: b.CrossCertificates}
	for _, k := range b.JWTKeys {
		p.JwtKeys = append(p.JwtKeys, &hansev1.JWTKey{Id: k.ID, PublicKey: k.PublicKey})
	}
	statement, err := proto.MarshalOptions{Deterministic: true}.Marshal(p)
	if err != nil {
		return nil, fmt.Errorf("encode bundle of %s: %w", b.TrustDomain, err)
	}
	if len(statement) > MaxStatement {
		return nil, fmt.Errorf("encode bundle of %s: %d bytes exceed the limit of %d", b.TrustDomain, len(statement), MaxStatement)
	}
	return statement, nil
}

// UnmarshalBundle decodes a bundle's statement. It limits the size only; trust/bundle checks the content.
func UnmarshalBundle(statement []byte) (model.Bundle, error) {
	if len(statement) > MaxStatement {
		return model.Bundle{}, fmt.Errorf("decode bundle: %d bytes exceed the limit of %d", len(statement), MaxStatement)
	}
	var p hansev1.BundleStatement
	if err := proto.Unmarshal(statement, &p); err != nil {
		return model.Bundle{}, fmt.Errorf("decode bundle: %w", err)
	}
	b := model.Bundle{
		TrustDomain: p.GetTrustDomain(), Sequence: p.GetSequence(), Roots: p.GetRoots(), Retired: p.GetRetired(), Linked: p.GetLinked(), CrossCertificates: p.GetCrossCertificates(),
	}
	for _, k := range p.GetJwtKeys() {
		b.JWTKeys = append(b.JWTKeys, model.JWTKey{ID: k.GetId(), PublicKey: k.GetPublicKey()})
	}
	return b, nil
}
