package orders

import (
	"encoding/json"
	"os"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/listing"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/seal"
	"github.com/holdfast-ha/holdfast/pkg/model/backup"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A Backup is an order for `clworker backup`.
type Backup struct {
	Do     string `json:"do"` // look, create, room, take, list, restore, serve, or an action of api.ChangeImage
	Report string `json:"report"`
	catalog.Address
	From  string `json:"from,omitempty"`  // for serve: the requesting member
	State string `json:"state,omitempty"` // the daemon's state directory
	// Signer signs new images. It is a secret, so an order is never written to a file.
	Signer *seal.Key `json:"signer,omitempty"`

	// Fields for take.
	About     catalog.About `json:"about,omitzero"`
	Files     []string      `json:"files,omitempty"` // the whole node if this and Command are empty
	Exclude   []string      `json:"exclude,omitempty"`
	Shared    []string      `json:"shared,omitempty"` // devices and mount points of the cluster's groups; not part of a node
	Kept      []string      `json:"kept,omitempty"`   // directories with other nodes' images; not part of it either
	AIX       bool          `json:"aix,omitempty"`
	Scratch   string        `json:"scratch,omitempty"`
	Volumes   *Volumes      `json:"volumes,omitempty"`
	Host      string        `json:"host,omitempty"` // a machine outside the cluster
	Command   string        `json:"command,omitempty"`
	Env       []string      `json:"env,omitempty"`
	Compress  string        `json:"compress,omitempty"`
	Encrypt   []string      `json:"encrypt,omitempty"`
	Bandwidth int64         `json:"bandwidth,omitempty"`
	Keep      int           `json:"keep,omitempty"`
	LastSize  int64         `json:"last_size,omitempty"` // of the last good image
	Guard     backup.Guard  `json:"guard,omitempty"`
	Shares    []Share       `json:"shares,omitempty"` // of all subjects in the store

	// Fields for room.
	Subjects []catalog.Subject `json:"subjects,omitempty"`

	// Fields for list, restore and changes.
	Job     string            `json:"job,omitempty"`
	Image   string            `json:"image,omitempty"`
	Restore catalog.Restoring `json:"restore,omitzero"`
}

// A Report shows clworker's progress with a Backup. clworker writes the file twice a second.
type Report struct {
	PID     int   `json:"pid,omitempty"`
	Read    int64 `json:"read,omitempty"`
	Files   int64 `json:"files,omitempty"`
	Checked int64 `json:"checked,omitempty"`

	Done     bool             `json:"done,omitempty"`
	Error    string           `json:"error,omitempty"`
	Cause    string           `json:"cause,omitempty"`   // the code of Error or Silent, if it has one
	Final    bool             `json:"final,omitempty"`   // a retry would fail in the same way
	Full     bool             `json:"full,omitempty"`    // the store has no room
	Missing  bool             `json:"missing,omitempty"` // the image, or the file in it, does not exist
	Image    *catalog.Image   `json:"image,omitempty"`
	Kept     int              `json:"kept,omitempty"`
	Notes    string           `json:"notes,omitempty"` // notes for the administrator, such as files that were left out
	Images   []catalog.Image  `json:"images,omitempty"`
	Silent   string           `json:"silent,omitempty"`  // why Images may be incomplete
	Exposed  string           `json:"exposed,omitempty"` // why other users can change the store
	Damaged  []catalog.Image  `json:"damaged,omitempty"` // images that a restore found damaged
	Restored catalog.Restored `json:"restored,omitzero"`
	Content  []listing.Entry  `json:"content,omitempty"`
	More     int64            `json:"more,omitempty"` // number of entries omitted from Content
}

// Volumes says which parts of a volume group to read.
type Volumes struct {
	Group string `json:"group"`
	Save  bool   `json:"save,omitempty"` // use savevg, which finds the file systems itself
	executor.Snapshot
}

// A Share is a subject's claim on a store.
type Share struct {
	catalog.Subject
	Keep int `json:"keep"`
}

// GoodImages returns the images of a subject that are valid and not in doubt, oldest first, without duplicate copies.
func GoodImages(all []catalog.Image, subject catalog.Subject) []catalog.Image {
	review := backup.Judge(catalog.Facts(all, subject))
	good := slices.DeleteFunc(slices.Clone(all), func(i catalog.Image) bool {
		return i.Subject != subject || !i.State.Counts() || review.Doubt(i.Number) != ""
	})
	return slices.CompactFunc(good, func(a, b catalog.Image) bool { return a.Number == b.Number })
}

// ReadReport reads a report file. If the file is missing or damaged, the report is empty and not done.
func ReadReport(path string) Report {
	var r Report
	if data, err := os.ReadFile(path); err == nil {
		_ = json.Unmarshal(data, &r)
	}
	return r
}
