package agent

import (
	"testing"

	"github.com/hanse-mesh/hanse/cluster-agent/store"
	"github.com/hanse-mesh/hanse/cluster-agent/store/storetest"
	"github.com/hanse-mesh/hanse/internal/fixture"
)

func TestADamagedEpochStopsAStartButNotPublishing(t *testing.T) {
	dir := t.TempDir()
	start := func() (*epochs, error) { return openEpochs(fixture.Must(store.Open(dir))) }
	running := fixture.Must(start())
	if err := running.StoreEpoch(7); err != nil {
		t.Fatal(err)
	}
	storetest.Plant(t, dir, store.EpochFile, []byte("garbage"))
	if _, err := start(); err == nil {
		t.Error("an agent starts that could not publish")
	}
	if got, err := running.LoadEpoch(); got != 7 || err != nil {
		t.Errorf("the running agent has epoch %d: %v", got, err)
	}
	if err := running.StoreEpoch(8); err != nil {
		t.Fatal(err)
	}
	if got := fixture.Must(start()).last; got != 8 {
		t.Errorf("the repaired file has epoch %d", got)
	}
}
