// Package changes owns the suite that holds previews, undo and "apply --verify" against what real clients see.
package changes
