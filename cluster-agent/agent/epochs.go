package agent

import (
	"fmt"

	"github.com/hanse-mesh/hanse/cluster-agent/store"
)

// epochs is the uplink's counter of publishing epochs. Its file is read only at the start: an agent that cannot
// publish cannot report the damage either.
type epochs struct {
	files *store.Store
	last  uint64
}

func openEpochs(files *store.Store) (*epochs, error) {
	last, err := files.LoadEpoch()
	if err != nil {
		return nil, fmt.Errorf("load the publishing epoch: %w", err)
	}
	return &epochs{files: files, last: last}, nil
}

// LoadEpoch implements uplink.Epochs.
func (e *epochs) LoadEpoch() (uint64, error) { return e.last, nil }

// StoreEpoch implements uplink.Epochs.
func (e *epochs) StoreEpoch(epoch uint64) error {
	if err := e.files.StoreEpoch(epoch); err != nil {
		return err
	}
	e.last = epoch
	return nil
}
