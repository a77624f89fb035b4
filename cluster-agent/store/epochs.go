package store

import (
	"errors"
	"fmt"
	"io/fs"
)

// Epochs is the counter of publishing epochs, for one goroutine. Its file is read only at the start: an agent that
// cannot publish cannot report the damage either.
type Epochs struct {
	files *Store
	last  uint64
}

// OpenEpochs reads the counter, which is 0 if none is stored. A corrupt one is an error, because with 0 nodes would
// take older records for newer ones.
func (s *Store) OpenEpochs() (*Epochs, error) {
	e := &Epochs{files: s}
	data, err := s.Read(EpochFile)
	if err == nil {
		e.last, err = epochOf(data)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("load the publishing epoch: %w", err)
	}
	return e, nil
}

// LoadEpoch implements uplink.Epochs.
func (e *Epochs) LoadEpoch() (uint64, error) { return e.last, nil }

// StoreEpoch returns when the counter is on disk.
func (e *Epochs) StoreEpoch(epoch uint64) error {
	if err := e.files.WriteBytes(EpochFile, fmt.Appendln(nil, epoch)); err != nil {
		return err
	}
	e.last = epoch
	return nil
}
