package xds

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"math/bits"
)

// Digest names a complete set by its resources' types, names and versions: two sets with equal digests configure an Envoy alike, whatever the order
// of their resources. It is the sum of the resources' hashes (see mark), so that it costs little although most sets differ from the one before in one
// resource of thousands. It is no protection against forged sets.
func (r Resources) Digest() string { return r.sum(nil).String() }

// sum adds up the marks of the resources that some other layers do not have.
func (r Resources) sum(except Layers) (sum mark) {
	for _, t := range Types {
		for _, one := range r[t] {
			switch {
			case except.Find(t, one.Name) != nil:
			case one.mark == mark{}:
				sum = sum.plus(markOf(one))
			default:
				sum = sum.plus(one.mark)
			}
		}
	}
	return sum
}

// mark is a 128-bit hash of a resource's type, name and version.
type mark struct{ high, low uint64 }

func (m mark) plus(o mark) mark {
	low, carry := bits.Add64(m.low, o.low, 0)
	high, _ := bits.Add64(m.high, o.high, carry)
	return mark{high, low}
}

func (m mark) minus(o mark) mark {
	low, borrow := bits.Sub64(m.low, o.low, 0)
	high, _ := bits.Sub64(m.high, o.high, borrow)
	return mark{high, low}
}

// String returns the mark in hexadecimal.
func (m mark) String() string {
	var text [16]byte
	binary.BigEndian.PutUint64(text[:8], m.high)
	binary.BigEndian.PutUint64(text[8:], m.low)
	return hex.EncodeToString(text[:])
}

func markOf(r *Resource) mark {
	var text []byte
	for _, s := range []string{r.Body.GetTypeUrl(), r.Name, r.Version} {
		text = append(binary.AppendUvarint(text, uint64(len(s))), s...)
	}
	sum := sha256.Sum256(text)
	return mark{binary.BigEndian.Uint64(sum[:8]), binary.BigEndian.Uint64(sum[8:16])}
}
