package catalog

import (
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/listing"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/seal"
)

// Restoring says what to restore, and where.
type Restoring struct {
	To        string   // a directory; created if it does not exist
	Only      []string // names or patterns below the image's root, recursively; all if empty
	Overwrite bool     // replace files that exist
	Node      string   // the node that restores
	Identity  string   // the file with the private key of an encrypted image
	Trust     seal.Trust
	// OnDamage is called when an image, or a copy of it, has been found damaged and marked. It may be nil.
	OnDamage func(Image) `json:"-"`
}

// Restored is the result of a restore.
type Restored struct {
	Entries   int64        `json:"entries"`
	Size      int64        `json:"size"` // of the files, including holes
	Signature seal.Verdict `json:"signature,omitempty"`
	Signer    string       `json:"signer,omitempty"`
	// Warnings report anything that is unknown about the image and anything that files have lost, such as attributes
	// that the file system does not support.
	Warnings []string `json:"warnings,omitempty"`
}

// A Viewed is a part of an image's list.
type Viewed struct {
	Restored
	Content []listing.Entry
	More    int64 // number of entries omitted from Content
}
