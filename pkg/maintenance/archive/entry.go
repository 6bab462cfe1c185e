package archive

import (
	"io"
	"iter"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/listing"
)

// Aliases for the list types that users of this package need.
type (
	// An Entry is one line of a list.
	Entry = listing.Entry
	// A Kind is the type of an entry.
	Kind = listing.Kind
)

// The kinds of entries.
const (
	File      = listing.File
	Sparse    = listing.Sparse
	Directory = listing.Directory
	Symlink   = listing.Symlink
	Hardlink  = listing.Hardlink
	Character = listing.Character
	Block     = listing.Block
	FIFO      = listing.FIFO
	Stream    = listing.Stream
)

// Entries reads a list (the uncompressed text).
func Entries(list io.Reader) iter.Seq2[Entry, error] { return listing.Entries(list) }
