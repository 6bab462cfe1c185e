package archive

import "github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"

// The types that describe images are defined in package catalog, which the daemon can import.
type (
	// A Subject is the thing that is backed up.
	Subject = catalog.Subject
	// A Ref names one image.
	Ref = catalog.Ref
	// About holds the details that are known before an image is created.
	About = catalog.About
	// An Image is a store's record of an image.
	Image = catalog.Image
	// A Sum has the totals and checksums of an image.
	Sum = catalog.Sum
	// A Report has the messages of a source.
	Report = catalog.Report
	// A Parent is a directory above the files of an image.
	Parent = catalog.Parent
	// A Compression is an image's compression method.
	Compression = catalog.Compression
	// Restoring says what to restore, and where.
	Restoring = catalog.Restoring
	// Restored is the result of a restore.
	Restored = catalog.Restored
	// A Viewed is a part of an image's list.
	Viewed = catalog.Viewed
)

// The compression methods.
const (
	Plain = catalog.Plain
	Gzip  = catalog.Gzip
	Bzip2 = catalog.Bzip2
	Zstd  = catalog.Zstd
)

// Errors that the daemon also recognises.
var (
	ErrNoImage = catalog.ErrNoImage
	ErrNoStore = catalog.ErrNoStore
	ErrFull    = catalog.ErrFull
	ErrDamaged = catalog.ErrDamaged
)

// ParseRef parses JOB/SUBJECT/NUMBER.
func ParseRef(text string) (Ref, error) { return catalog.ParseRef(text) }
