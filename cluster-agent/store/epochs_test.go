package store_test

import (
	"testing"

	"github.com/hanse-mesh/hanse/cluster-agent/store"
	"github.com/hanse-mesh/hanse/cluster-agent/store/storetest"
	"github.com/hanse-mesh/hanse/internal/fixture"
)

func wantEpoch(t *testing.T, e *store.Epochs, want uint64) {
	t.Helper()
	if got, err := e.LoadEpoch(); got != want || err != nil {
		t.Errorf("the epoch is %d, want %d: %v", got, want, err)
	}
}

func TestEpochsOnDisk(t *testing.T) {
	dir := t.TempDir()
	running := fixture.Must(open(dir).OpenEpochs())
	wantEpoch(t, running, 0)
	for _, epoch := range []uint64{1, 7, 1<<64 - 1} {
		if err := running.StoreEpoch(epoch); err != nil {
			t.Fatal(err)
		}
		wantEpoch(t, running, epoch)
		wantEpoch(t, fixture.Must(open(dir).OpenEpochs()), epoch)
	}
}

func TestADamagedEpochStopsAStartButNotPublishing(t *testing.T) {
	for _, damaged := range []string{"", "seven", "-1", "18446744073709551616"} {
		dir := t.TempDir()
		running := fixture.Must(open(dir).OpenEpochs())
		if err := running.StoreEpoch(7); err != nil {
			t.Fatal(err)
		}
		storetest.Plant(t, dir, store.EpochFile, []byte(damaged))
		if _, err := open(dir).OpenEpochs(); err == nil {
			t.Errorf("%q is taken for an epoch", damaged)
		}
		wantEpoch(t, running, 7)
		if err := running.StoreEpoch(8); err != nil {
			t.Fatal(err)
		}
		wantEpoch(t, fixture.Must(open(dir).OpenEpochs()), 8)
	}
}
