package agent

import (
	"errors"
	"io/fs"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/site/coretest"
	"github.com/hanse-mesh/hanse/cluster-agent/site/sitetest"
	"github.com/hanse-mesh/hanse/cluster-agent/store"
	"github.com/hanse-mesh/hanse/cluster-agent/uplink"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/fixture"
)

func TestWitnessesAreNamedByMoreThanOneNode(t *testing.T) {
	own := sitetest.NewPeer(t, "eu", 1)
	s := coretest.New(t, t.TempDir(), own)
	a := &membership{environment: &environment{}, core: s.Core, member: sitetest.MemberOf(own)}
	v := sitetest.View(t, own)
	v.Nodes = map[string]model.Node{"n1": {Name: "n1", Region: "eu", GRPCAddress: "n1:1", RESTAddress: "n1:2", RaftAddress: "n1:3", GossipAddress: "n1:4"}}
	s.State(v.Proto(false))
	if got := strings.Join(a.witnesses(), " "); got != "n1:1 told:7700" {
		t.Errorf("a node that names itself alone leaves %s", got)
	}
	a.opts.Servers = []string{"named:1"}
	if got := a.witnesses(); !slices.Equal(got, []string{"named:1"}) {
		t.Errorf("the operator's word does not count: %v", got)
	}
}

func TestAMembersFolder(t *testing.T) {
	files := fixture.Must(store.Open(t.TempDir()))
	if _, err := loadMember(files, Config{Cluster: "eu"}); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("an empty folder: %v", err)
	}
	m := model.Membership{Federation: "example.org", Cluster: "eu", TrustDomain: "eu.example.org", Incarnation: 3, Region: "eu", Servers: []string{"a:1"}}
	if err := files.WriteJSON(store.MemberFile, m); err != nil {
		t.Fatal(err)
	}
	if got, err := loadMember(files, Config{Cluster: "eu"}); err != nil || !reflect.DeepEqual(got, m) {
		t.Errorf("%+v, %v", got, err)
	}
	_, err := loadMember(files, Config{Cluster: "us"})
	if err == nil || !strings.Contains(err.Error(), `belongs to cluster "eu"`) {
		t.Errorf("another cluster's folder: %v", err)
	}
}

func TestTheFormerKeysSessionDoesNotRetireIt(t *testing.T) {
	now := clock.NewFake(sitetest.Start)
	m := &membership{environment: &environment{clock: now}, keyChanged: now.Now()}
	if m.republished(uplink.Stats{Connected: true, Since: now.Now().Add(-time.Hour)}) {
		t.Error("the former key is retired before anything is signed with the next one")
	}
	next := uplink.Stats{Connected: true, Since: now.Now()}
	now.Advance(keySettle)
	if !m.republished(next) {
		t.Error("the former key is never retired")
	}
}
