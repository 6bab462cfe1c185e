package proc

// Remains are what can be seen of a deleted file.
type Remains struct {
	Inode          uint64
	Size, Modified int64
}
