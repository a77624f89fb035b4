package state

import (
	"fmt"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/hanse-mesh/hanse/api/codec"
	"github.com/hanse-mesh/hanse/api/model"
)

// BenchmarkOneRuleOfManyChanges measures what one more rule costs a node for each agent, and the agent, beside 10,000 others.
func BenchmarkOneRuleOfManyChanges(b *testing.B) {
	s := founded()
	put := func(index uint64, name string) {
		text := fmt.Appendf(nil, `{"name":%q,"spec":{"from":["eu"],"namespaces":["shop-%d"],"to":["us","ap"]}}`,
			name, index)
		put := PutPolicy{Kind: "ExportRule", Name: name, JSON: text}
		r := s.Apply(index, Entry{Version: model.CurrentVersion, Command: put})
		if r.Err != nil || r.Fatal != nil {
			b.Fatal(r.Err, r.Fatal)
		}
	}
	for n := range 10_000 {
		put(uint64(n+2), fmt.Sprintf("rule-%d", n))
	}
	told := s.View().Proto(false)
	put(10_002, "rule-1")
	now := s.View()
	change, _ := now.ChangeSince(told.GetIndex())
	b.Run("node tells all", func(b *testing.B) {
		for range b.N {
			data, _ := proto.Marshal(now.Proto(false))
			b.SetBytes(int64(len(data)))
		}
	})
	b.Run("node tells the change", func(b *testing.B) {
		for range b.N {
			change, _ := now.ChangeSince(told.GetIndex())
			data, _ := proto.Marshal(change)
			b.SetBytes(int64(len(data)))
		}
	})
	view, err := ViewFromProto(told)
	if err != nil {
		b.Fatal(err)
	}
	b.Run("agent reads all", func(b *testing.B) {
		for range b.N {
			if _, err := ViewFromProto(told); err != nil {
				b.Fatal(err)
			}
		}
	})
	b.Run("agent reads the change", func(b *testing.B) {
		for range b.N {
			if _, err := (Decoded{view, told}).Next(codec.ApplyStateChange(told, change)); err != nil {
				b.Fatal(err)
			}
		}
	})
}
