//go:build !linux

package process

// RoomFor returns no space: only roles ask for it, and they run on Linux.
func RoomFor(string) Room { return Room{} }
