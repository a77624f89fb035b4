package codec

import (
	"bytes"
	"fmt"
	"reflect"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/hanse-mesh/hanse/api/model"
)

// A list of any size within the limits fits into records and arrives whole; without one of its parts it is rejected.
func TestRevocationsTravelInParts(t *testing.T) {
	at := time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)
	rapid.Check(t, func(t *rapid.T) {
		list := model.Revocations{Number: 7, Signatures: [][]byte{{1}}}
		serials := rapid.IntRange(1, model.MaxWorkloadCertificates).Draw(t, "serials")
		for i := range rapid.IntRange(0, model.MaxRevokedCertificates/model.MaxWorkloadCertificates).Draw(t, "workloads") {
			w := model.RevokedWorkload{Workload: fmt.Sprint("w-", i), Namespace: "shop", ServiceAccount: "web.v1", Generation: uint64(i), At: at, Until: at, PodUID: "u", Permanent: i%2 == 0}
			for range serials {
				w.Serials = append(w.Serials, bytes.Repeat([]byte{1}, maxSerial))
			}
			list.Workloads, list.Tokens = append(list.Workloads, w), append(list.Tokens, model.RevokedToken{ID: w.Workload, At: at})
		}
		var arrived []model.RevocationPart
		for _, part := range SplitRevocations(list) {
			data, err := MarshalRecord(model.Record{Cluster: "eu", Revocations: &part})
			if err != nil {
				t.Fatal(err)
			}
			r, err := UnmarshalRecord(data)
			if err != nil {
				t.Fatal(err)
			}
			arrived = append(arrived, *r.Revocations)
		}
		if got, err := JoinRevocations(arrived); err != nil || !reflect.DeepEqual(got, list) {
			t.Fatalf("%d workloads arrive of %d: %v", len(got.Workloads), len(list.Workloads), err)
		}
		if _, err := JoinRevocations(arrived[:len(arrived)-1]); err == nil {
			t.Fatal("a list without its last part is accepted")
		}
	})
}
