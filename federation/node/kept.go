package node

import "sync"

// Kept is a node's identity in its folder, of which the federation may change a part while the node runs. It is safe for concurrent use.
type Kept struct {
	dir string

	mu  sync.Mutex
	now Identity
}

// Keep returns the identity that is in a folder.
func Keep(dir string, now Identity) *Kept { return &Kept{dir: dir, now: now} }

// Get returns the identity as it is in the folder.
func (k *Kept) Get() Identity {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.now
}

// Change writes the identity anew if change says that it has changed it.
func (k *Kept) Change(change func(*Identity) bool) (changed bool, err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	next := k.now
	if !change(&next) {
		return false, nil
	}
	if err := SaveIdentity(k.dir, next); err != nil {
		return false, err
	}
	k.now = next
	return true, nil
}

// TakeRole records the role that an operator has given the node, and reports whether it is a change.
func (id *Identity) TakeRole(replica bool) bool {
	if id.Replica == replica {
		return false
	}
	id.Replica, id.RoleSet = replica, true
	return true
}
