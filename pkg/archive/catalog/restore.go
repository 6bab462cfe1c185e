package catalog

import (
	"github.com/holdfast-ha/holdfast/pkg/archive/listing"
	"github.com/holdfast-ha/holdfast/pkg/archive/seal"
)

// Restoring says what to restore, and where.
type Restoring struct {
	To        string   // a directory; it is made if it does not exist
	Only      []string // names or patterns below the image's root, with everything below them; empty: everything
	Overwrite bool     // replace files that exist
	Node      string   // the node that restores
	Identity  string   // the file with the private key of an encrypted image
	Trust     seal.Trust
	// OnDamage is told of an image, or a copy of it, that was found damaged and is marked now. It may be nil.
	OnDamage func(Image) `json:"-"`
}

// Restored is what was restored.
type Restored struct {
	Entries   int64        `json:"entries"`
	Size      int64        `json:"size"` // of the files, without holes taken out
	Signature seal.Verdict `json:"signature,omitempty"`
	Signer    string       `json:"signer,omitempty"`
	// Warnings say what is not known of the image, and what files have lost, such as attributes that the file system does not have.
	Warnings []string `json:"warnings,omitempty"`
}

// A Viewed is a part of an image's list.
type Viewed struct {
	Restored
	Content []listing.Entry
	More    int64 // entries that Content lacks
}
