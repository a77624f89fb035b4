package resource

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"math/bits"
)

// Digest names a complete set by its resources' types, names and versions: two sets with equal digests configure an
// Envoy alike, whatever the order of their resources. It is the sum of the resources' hashes (see Mark), so that it
// costs little although most sets differ from the one before in one resource of thousands. It is no protection against
// forged sets.
func (r Set) Digest() string { return r.Sum(nil).String() }

// Sum adds up the marks of the resources that some other layers do not have.
func (r Set) Sum(except Layers) (sum Mark) {
	for _, t := range Types {
		for _, one := range r[t] {
			if except.Find(t, one.Name) == nil {
				sum = sum.Plus(one.Mark())
			}
		}
	}
	return sum
}

// Mark is a 128-bit hash of a resource's type, name and version.
type Mark struct{ high, low uint64 }

// Plus adds a mark to a sum.
func (m Mark) Plus(o Mark) Mark {
	low, carry := bits.Add64(m.low, o.low, 0)
	high, _ := bits.Add64(m.high, o.high, carry)
	return Mark{high: high, low: low}
}

// Minus takes a mark out of a sum.
func (m Mark) Minus(o Mark) Mark {
	low, borrow := bits.Sub64(m.low, o.low, 0)
	high, _ := bits.Sub64(m.high, o.high, borrow)
	return Mark{high: high, low: low}
}

// String returns the mark in hexadecimal.
func (m Mark) String() string {
	var text [16]byte
	binary.BigEndian.PutUint64(text[:8], m.high)
	binary.BigEndian.PutUint64(text[8:], m.low)
	return hex.EncodeToString(text[:])
}

// Mark returns the resource's part of its set's digest.
func (r *Resource) Mark() Mark {
	if r.mark != (Mark{}) {
		return r.mark
	}
	var text []byte
	for _, s := range []string{r.Body.GetTypeUrl(), r.Name, r.Version} {
		text = append(binary.AppendUvarint(text, uint64(len(s))), s...)
	}
	sum := sha256.Sum256(text)
	return Mark{high: binary.BigEndian.Uint64(sum[:8]), low: binary.BigEndian.Uint64(sum[8:16])}
}

// DigestOf identifies a list of strings, none of which may contain a zero byte.
func DigestOf(parts ...string) string {
	sum := sha256.New()
	for _, p := range parts {
		sum.Write([]byte(p))
		sum.Write([]byte{0})
	}
	return hex.EncodeToString(sum.Sum(nil)[:16])
}
