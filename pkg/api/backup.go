package api

import (
	"strings"
	"time"
)

// A BackupList has the cluster's backups, and their newest runs.
type BackupList struct {
	// Node has this list. Copy means that the leader could not be asked, so the list may be out of date.
	Node     string          `json:"node"`
	Copy     bool            `json:"copy,omitempty"`
	Subjects []BackupSubject `json:"subjects"` // in the order of the definition
	Runs     []BackupRun     `json:"runs"`     // oldest first
}

// A BackupSubject is one thing that a job backs up: a node, or the files of a resource group.
type BackupSubject struct {
	Job   string     `json:"job"`
	Of    string     `json:"of"`             // the node or the resource group
	Node  string     `json:"node,omitempty"` // the node that was read last
	Last  *time.Time `json:"last_good,omitempty"`
	Image uint64     `json:"image,omitempty"` // number of the newest good image
	Size  int64      `json:"size,omitempty"`  // of that image, in bytes
	Kept  int        `json:"kept"`            // good images in the store
	Next  *time.Time `json:"next,omitempty"`
	State string     `json:"state"` // of the newest run (see BackupPart); empty if there was none
	// Overdue means that there should be a newer good image.
	Overdue  bool   `json:"overdue,omitempty"`
	Sentence string `json:"sentence,omitempty"`
	// NextLocal is the time of day of Next in the job's time zone, with the zone's name. It is empty if the job has no
	// zone.
	NextLocal string `json:"next_local,omitempty"`
}

// A BackupRun is one run of a job.
type BackupRun struct {
	ID      string       `json:"id"`
	Job     string       `json:"job"`
	Planned time.Time    `json:"planned"`
	State   string       `json:"state"` // running until all parts are done, then failed, stopped or success
	Parts   []BackupPart `json:"parts"`
}

// A BackupPart is the backup of one subject in a run.
type BackupPart struct {
	Of       string     `json:"of"`
	Node     string     `json:"node,omitempty"`
	State    string     `json:"state"` // waiting, running, lost, failed, stopped or success
	Done     bool       `json:"done"`  // nothing more will be done for it
	Try      int        `json:"try"`
	Begun    *time.Time `json:"begun,omitempty"`
	Ended    *time.Time `json:"ended,omitempty"`
	Read     int64      `json:"read"` // bytes that were read on the node
	Files    int64      `json:"files"`
	Checked  int64      `json:"checked"`           // bytes that were read back from the store
	Changed  int64      `json:"changed,omitempty"` // files that changed while they were read
	Size     int64      `json:"size,omitempty"`    // of the image
	Image    uint64     `json:"image,omitempty"`
	Sentence string     `json:"sentence,omitempty"` // why it failed
}

// An ImagesQuery asks for the images of backups.
type ImagesQuery struct {
	Job   string `query:"job"`   // only of this job
	Image string `query:"image"` // only this one, JOB/OF/NUMBER
	Only  string `query:"only"`  // "signers": read no store, and answer with Signers alone
}

// OnlySigners is a value of ImagesQuery.Only.
const OnlySigners = "signers"

// An ImageList has the images of all stores.
type ImageList struct {
	Images []BackupImage `json:"images"`
	// Silent has the stores that could not be read, and why.
	Silent map[string]string `json:"silent,omitempty"`
	// Exposed has the stores that other users can change, and why.
	Exposed map[string]string `json:"exposed,omitempty"`
	// Signers has the fingerprints of the CAs whose images the cluster trusts, if the query asks for them.
	Signers []string `json:"signers,omitempty"`
}

// A BackupImage is one image.
type BackupImage struct {
	Name    string    `json:"name"` // JOB/OF/NUMBER
	Store   string    `json:"store"`
	State   string    `json:"state"` // good, proven, damaged, incomplete, or unknown if it cannot be read
	Node    string    `json:"node,omitempty"`
	Begun   time.Time `json:"begun"`
	Size    int64     `json:"size"`
	Files   int64     `json:"files"`
	Path    string    `json:"path"`             // its directory
	Keeper  string    `json:"keeper,omitempty"` // the node that has this copy, in a store of nodes
	Keep    bool      `json:"keep,omitempty"`
	Changed int64     `json:"changed,omitempty"` // files that changed while they were read
	// Sudden means that it differs so much from earlier images that somebody must accept or delete it.
	Sudden bool   `json:"sudden,omitempty"`
	Reason string `json:"reason,omitempty"` // why it is damaged or unknown

	Signature string `json:"signature,omitempty"` // one of the Signature constants; empty: not known
	Signer    string `json:"signer,omitempty"`    // the fingerprint of the CA that has signed it
	Encrypted bool   `json:"encrypted,omitempty"`
	Doubt     string `json:"doubt,omitempty"`     // why it is Sudden
	Collapsed bool   `json:"collapsed,omitempty"` // it is empty or far smaller than earlier ones, and was not accepted
}

// The states of an image's signature. With the last three, a restore is refused.
const (
	SignatureVerified = "verified" // by this cluster, or a signer that it trusts
	SignatureUnsigned = "unsigned" // from before images were signed
	SignatureForeign  = "foreign"  // by another cluster, whose fingerprint nobody has named
	SignatureMissing  = "missing"  // a required signature is absent
	SignatureUnknown  = "unknown"  // by a signer that is not trusted
	SignatureInvalid  = "invalid"  // it does not match the image
)

// A RestoreImage asks a node to restore files of an image.
type RestoreImage struct {
	Image     string   `json:"image"`           // JOB/OF/NUMBER
	Files     []string `json:"files,omitempty"` // patterns; none: everything
	To        string   `json:"to"`              // a directory
	Node      string   `json:"node,omitempty"`  // empty: the node that answers
	Overwrite bool     `json:"overwrite,omitempty"`
	// Test restores into a new directory below To, compares all files, and removes them again. The image then counts as
	// proven.
	Test bool `json:"test,omitempty"`
	// List restores nothing. The answer lists the contents of the image.
	List bool `json:"list,omitempty"`
	// Verify restores nothing. It checks the signature and all digests, which needs no private key.
	Verify bool `json:"verify,omitempty"`

	Store    string   `json:"store,omitempty"`    // its name; if empty, the store that has the image
	Identity string   `json:"identity,omitempty"` // a file on the node, with the private key of an encrypted image
	Signers  []string `json:"signers,omitempty"`  // fingerprints, one of which must have signed; default: the cluster's trusted signers
	Unsigned bool     `json:"unsigned,omitempty"` // accept an image whose signature is missing, or of an unknown signer
}

// Record describes the request for the audit log.
func (r *RestoreImage) Record() string {
	what := "restore image " + r.Image + " to " + r.To + " " + r.Node
	switch {
	case r.List:
		what = "view image " + r.Image
	case r.Verify:
		what = "verify image " + r.Image
	case r.Test:
		what = "test image " + r.Image + " below " + r.To + " " + r.Node
	}
	what = bounded(what, 500)
	if r.Unsigned {
		what += " UNSIGNED=yes"
	}
	if len(r.Signers) > 0 {
		what += " SIGNER=" + bounded(strings.Join(r.Signers, ","), 300)
	}
	return what
}

// An ImageRestored describes the result of a restore.
type ImageRestored struct {
	Node  string `json:"node"`
	Files int64  `json:"files"` // and directories
	Size  int64  `json:"size"`
	// Content lists the image's entries and More counts those left out, if only a list was requested.
	Content []ImageFile `json:"content,omitempty"`
	More    int64       `json:"more,omitempty"`

	Signature string `json:"signature,omitempty"` // as in BackupImage
	Signer    string `json:"signer,omitempty"`
	// Warnings report anything unknown about the image, and attributes that files have lost, such as ACLs.
	Warnings []string `json:"warnings,omitempty"`
}

// An ImageFile is a file or directory in an image.
type ImageFile struct {
	Name     string    `json:"name"`
	Kind     string    `json:"kind"` // file, sparse, directory, symlink, hardlink, character, block, fifo or stream
	Mode     string    `json:"mode"` // octal
	UID      int       `json:"uid"`
	GID      int       `json:"gid"`
	Size     int64     `json:"size"`
	Modified time.Time `json:"modified"`
	Link     string    `json:"link,omitempty"` // the target of a link
}

// Check rejects an incomplete request.
func (r *RestoreImage) Check() error {
	if r.Image == "" || r.To == "" && !r.List && !r.Verify {
		return Errorf(CodeMissing, "a restore needs an image and a directory")
	}
	if r.Identity != "" && !strings.HasPrefix(r.Identity, "/") {
		return Errorf(CodeInvalid, "IDENTITY must be the absolute path of a file with the key, never the key itself")
	}
	return nil
}

// Operations on an image.
const (
	ImageKeep   = "keep"   // never delete it automatically
	ImageUnkeep = "unkeep" // treat it like the others again
	ImageAccept = "accept" // its sudden changes are legitimate, so older images may be deleted again
	ImageDelete = "delete"
	StoreAdopt  = "adopt" // take over all images in the store of a lost cluster, and write there
)

// A ChangeImage changes an image's metadata, or deletes the image.
type ChangeImage struct {
	Image string `json:"image"` // JOB/OF/NUMBER
	Do    string `json:"do"`    // keep, unkeep, accept, delete or adopt

	Store   string `json:"store,omitempty"`   // for adopt, instead of an image; otherwise needed only if several stores have the image
	Signers string `json:"signers,omitempty"` // for adopt: fingerprints to trust from now on, separated by commas
}

// Record describes the request for the audit log.
func (c *ChangeImage) Record() string {
	if c.Do == StoreAdopt {
		return bounded("manage store "+c.Store+" SIGNER="+c.Signers, 500)
	}
	return c.Do + " image " + bounded(c.Image, 300)
}
