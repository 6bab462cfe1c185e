package archive

import "github.com/holdfast-ha/holdfast/pkg/archive/catalog"

// The types that describe images are defined in package catalog, which the daemon can import.
type (
	// A Subject is what images are made of.
	Subject = catalog.Subject
	// A Ref names one image.
	Ref = catalog.Ref
	// About is what is known before an image is made.
	About = catalog.About
	// An Image is what a store knows of an image.
	Image = catalog.Image
	// A Sum has the totals and checksums of an image.
	Sum = catalog.Sum
	// A Report has the messages of a source.
	Report = catalog.Report
	// A Parent is a directory above the files of an image.
	Parent = catalog.Parent
	// A Compression is how an image is compressed.
	Compression = catalog.Compression
	// Restoring says what to restore, and where.
	Restoring = catalog.Restoring
	// Restored is what was restored.
	Restored = catalog.Restored
	// A Viewed is a part of an image's list.
	Viewed = catalog.Viewed
)

// The compressions.
const (
	Plain = catalog.Plain
	Gzip  = catalog.Gzip
	Bzip2 = catalog.Bzip2
	Zstd  = catalog.Zstd
)

// Causes of failures that the daemon knows, too.
var (
	ErrNoImage = catalog.ErrNoImage
	ErrNoStore = catalog.ErrNoStore
	ErrFull    = catalog.ErrFull
	ErrDamaged = catalog.ErrDamaged
)

// ParseRef reads JOB/SUBJECT/NUMBER.
func ParseRef(text string) (Ref, error) { return catalog.ParseRef(text) }
