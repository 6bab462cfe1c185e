package resources

// A room is how much a file system has of bytes or inodes, for ordinary users.
type room struct{ free, total uint64 }

// A usage describes a mounted file system. A total of 0 means that there is no limit, or nothing to write.
type usage struct{ bytes, inodes room }

// A file system is nearly full below 5 %. That would be terabytes on a very large one, so beyond these amounts the
// share falls, down to 0.5 %.
const (
	plentyBytes  = 100 << 30
	plentyInodes = 1_000_000
)

// low reports whether little is left. Once it was so, half as much again must be free, to avoid flapping.
func (r room) low(plenty uint64, was bool) bool {
	limit := max(min(r.total/20, plenty), r.total/200)
	if was {
		limit += limit / 2
	}
	return r.free < limit
}

// The things that a file system can run out of.
const (
	lacksSpace  = "space"
	lacksInodes = "inodes"
)

// lacks names what is nearly used up, or returns "". before is the previous answer.
func (u usage) lacks(before string) string {
	switch {
	case u.bytes.low(plentyBytes, before == lacksSpace):
		return lacksSpace
	case u.inodes.low(plentyInodes, before == lacksInodes):
		return lacksInodes
	}
	return ""
}
