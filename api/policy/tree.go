package policy

import (
	"hash/maphash"
	"strings"
)

// tree is an immutable ordered map of entries; nil is the empty one. It is a treap whose priorities are hashes of the keys, so its shape depends only on
// the keys: a change copies one path, and two trees are compared by skipping the subtrees that they share.
type tree struct {
	key         string
	priority    uint64
	entry       *Entry
	left, right *tree
}

// treeSeed keeps the authors of policies from choosing names that unbalance a tree.
var treeSeed = maphash.MakeSeed()

func (t *tree) get(key string) *Entry {
	for t != nil && t.key != key {
		if key < t.key {
			t = t.left
		} else {
			t = t.right
		}
	}
	if t == nil {
		return nil
	}
	return t.entry
}

// set returns the tree with an entry at a key, or without the key if the entry is nil.
func (t *tree) set(key string, e *Entry) *tree {
	priority := maphash.String(treeSeed, key)
	switch {
	case t == nil || t.key == key || t.priority < priority:
		left, _, right := t.split(key)
		if e == nil {
			return left.join(right)
		}
		return &tree{key, priority, e, left, right}
	case key < t.key:
		return t.over(t.left.set(key, e), t.right)
	default:
		return t.over(t.left, t.right.set(key, e))
	}
}

// over returns the root of t with other children.
func (t *tree) over(left, right *tree) *tree {
	if left == t.left && right == t.right {
		return t
	}
	return &tree{t.key, t.priority, t.entry, left, right}
}

// split returns the keys before a key, its entry, and the keys after it.
func (t *tree) split(key string) (left *tree, e *Entry, right *tree) {
	switch {
	case t == nil:
		return nil, nil, nil
	case key < t.key:
		left, e, right = t.left.split(key)
		return left, e, t.over(right, t.right)
	case key > t.key:
		left, e, right = t.right.split(key)
		return t.over(t.left, left), e, right
	default:
		return t.left, t.entry, t.right
	}
}

// join returns the union of t and a tree of greater keys.
func (t *tree) join(right *tree) *tree {
	switch {
	case t == nil:
		return right
	case right == nil:
		return t
	case t.priority > right.priority:
		return t.over(t.left, t.right.join(right))
	default:
		return right.over(t.join(right.left), right.right)
	}
}

// scan yields the entries whose keys have a prefix, in order, until yield returns false.
func (t *tree) scan(prefix string, yield func(*Entry) bool) bool {
	switch {
	case t == nil:
		return true
	case strings.HasPrefix(t.key, prefix):
		return t.left.scan(prefix, yield) && yield(t.entry) && t.right.scan(prefix, yield)
	case prefix < t.key:
		return t.left.scan(prefix, yield)
	default:
		return t.right.scan(prefix, yield)
	}
}

// diff appends the changes that lead from before to t, in order.
func (t *tree) diff(before *tree, out []Change) []Change {
	switch {
	case t == before:
		return out
	case t == nil:
		return t.diff(before.right, append(t.diff(before.left, out), Change{Before: before.entry}))
	}
	left, e, right := before.split(t.key)
	if out = t.left.diff(left, out); e != t.entry {
		out = append(out, Change{Before: e, After: t.entry})
	}
	return t.right.diff(right, out)
}
