package conf

import (
	"strings"
	"testing"
)

func FuzzParseRejection(f *testing.F) {
	f.Add("rejected strict 10.1.0.2:40000 [fd00::1]:80")
	f.Add("rejected protocol - -")
	f.Fuzz(func(t *testing.T, record string) {
		if r, ok := ParseRejection(record); ok && (!strings.HasPrefix(record, rejectionMark+string(r.Reason)) || !r.From.IsValid() || !r.To.IsValid()) {
			t.Errorf("%q gives %+v", record, r)
		}
	})
}
