package node

import (
	"bytes"
	"errors"
	"io/fs"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/trust/ca"
)

// The shortcut is a CA near the root whose key each node gives to those that it admits.
//
// Holders of tokens know only the root, so each node needs a path from there to its issuing CA. That path leads through the node that has admitted it, and grows
// by one certificate with each replacement. Without the root's key, only a key that outlives nodes can make it short again.
//
// Nodes and agents refuse every path through a shortcut, so that it gives a removed node no power over them. Over holders of tokens it gives no more than the
// removed node's own issuing CA does.

// shortcutName is the shortcut's file, without its ending.
const shortcutName = "shortcut"

// loadShortcut returns nil for a node that has none.
func loadShortcut(dir string) (*ca.Authority, error) {
	a, err := ca.Load(dir, shortcutName)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return a, err
}

// saveShortcut keeps what Shortcut has returned at another node. Nodes of the first release give none.
func saveShortcut(dir string, text []byte) error {
	if len(text) == 0 {
		return nil
	}
	a, err := ca.Parse(text)
	if err != nil {
		return err
	}
	return a.Save(dir, shortcutName)
}

// Shortcut returns the shortcut with its key, PEM, for a node that is admitted. It is made anew if that brings it nearer to the federation's root, DER.
func (i *Issuing) Shortcut(root []byte, now time.Time) ([]byte, error) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.shortcut == nil || stepsTo(root, i.now)+1 < stepsTo(root, i.shortcut) {
		made, err := i.now.Shortcut(now)
		if err == nil {
			err = made.Save(i.dir, shortcutName)
		}
		if err != nil {
			return nil, err
		}
		i.shortcut = made
	}
	return i.shortcut.Text()
}

// Steps returns the length of the shortest path to the federation's root, DER, that the node can have without the root's key.
func (i *Issuing) Steps(root []byte) int {
	i.mu.Lock()
	defer i.mu.Unlock()
	return min(stepsTo(root, i.now), stepsTo(root, i.shortcut)+1)
}

// stepsTo returns the length of a CA's path to a root: more than verifiers accept if it does not lead there, or if there is no CA.
func stepsTo(root []byte, a *ca.Authority) int {
	if a == nil || !a.LeadsTo(root) {
		return ca.MaxDepth
	}
	return a.Steps()
}

// shortened returns an issuing CA with a path through the shortcut once its own is long, else the same one.
//
// An agent that has not heard of the CA believes it by the path through its predecessors. So that path stays until the CA is listed, and, unless it cannot grow
// any more, until every agent has been there to renew its certificate.
func shortened(a, shortcut *ca.Authority, known model.NodeAuthority, root []byte, now time.Time) (*ca.Authority, error) {
	steps := stepsTo(root, a)
	listed := len(known.Own) > 0 && bytes.Equal(known.Own[0], a.Chain()[0])
	heardOf := now.After(madeAt(a.Chain()[0]).Add(formerTTL))
	due := a.Successors() == 0 || steps == ca.MaxDepth || steps > MaxSteps && heardOf
	if !listed || !due || stepsTo(root, shortcut)+1 >= steps || now.After(shortcut.PathEnd()) {
		return a, nil
	}
	via, err := a.Via(shortcut, now)
	if err != nil || via.LeadsTo(root) {
		return via, err
	}
	// Former roots leave no room for it.
	return a, nil
}
