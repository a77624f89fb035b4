package process

// Room is the space of a disk in bytes: all of it, and what this process's user may still take.
type Room struct{ Size, Free uint64 }

// Below reports whether less is free than some bytes, and than a tenth of the disk.
func (r Room) Below(bytes uint64) bool { return r.Size > 0 && r.Free < min(bytes, r.Size/10) }
