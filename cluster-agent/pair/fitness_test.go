package pair

import (
	"io"
	"strings"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
)

func TestUnfitStandbys(t *testing.T) {
	sent := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	received := sent.Add(time.Minute)
	settings := map[string]string{"--region": "eu"}
	for name, c := range map[string]struct {
		standby profile
		want    string
	}{
		"no profile yet":  {profile{}, ""},
		"a newer release": {profile{Settings: map[string]string{"--region": "eu", "--new": "1"}}, ""},
		"a slow request":  {profile{Time: received}, ""},
		"a slow response": {profile{Time: sent}, ""},
		"a missing value": {profile{Settings: map[string]string{"--region": ""}}, `its --region is "", but`},
		"a fast clock":    {profile{Time: received.Add(6 * time.Second)}, "5s ahead"},
		"a slow clock":    {profile{Time: sent.Add(-6 * time.Second)}, "5s behind"},
		"a failed check":  {profile{Obstacles: []string{"no node responds"}}, "no node responds"},
	} {
		got := strings.Join(c.standby.unfit(settings, sent, received), "; ")
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestASitesProtocolIsThatOfItsOlderAgent(t *testing.T) {
	active, _ := new(federation).pair(t)
	if got, known := active.Protocol(); got != model.CurrentVersion || !known {
		t.Errorf("two agents of this release have protocol %d, known: %t", got, known)
	}
	for _, failure := range []error{nil, io.EOF} {
		other := Pair{keeper: active.keeper, peerProtocol: model.CurrentVersion}
		other.notePeer(profile{}, failure)
		if got, known := other.Protocol(); got != model.PreviousVersion || known != (failure == nil) {
			t.Errorf("after a push without a version (error %v), the protocol is %d, known: %t", failure, got, known)
		}
	}
}
