package orders

import (
	"encoding/json"
	"os"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/archive/listing"
	"github.com/holdfast-ha/holdfast/pkg/archive/seal"
	"github.com/holdfast-ha/holdfast/pkg/backup"
	"github.com/holdfast-ha/holdfast/pkg/executor"
)

// A Backup is an order for `clworker backup`.
type Backup struct {
	Do     string `json:"do"` // look, create, room, take, list, restore, serve, or what api.ChangeImage does
	Report string `json:"report"`
	catalog.Address
	From  string `json:"from,omitempty"`  // serve: the member that asks
	State string `json:"state,omitempty"` // the daemon's state directory
	// Signer signs new images. It is a secret, so an order is never written to a file.
	Signer *seal.Key `json:"signer,omitempty"`

	// take
	About     catalog.About `json:"about,omitzero"`
	Files     []string      `json:"files,omitempty"` // none, and no Command: the whole node
	Exclude   []string      `json:"exclude,omitempty"`
	Shared    []string      `json:"shared,omitempty"` // devices and mount points of the cluster's groups, which are no part of a node
	Kept      []string      `json:"kept,omitempty"`   // directories with the images of other nodes, which are no part of it either
	AIX       bool          `json:"aix,omitempty"`
	Scratch   string        `json:"scratch,omitempty"`
	Volumes   *Volumes      `json:"volumes,omitempty"`
	Host      string        `json:"host,omitempty"` // outside the cluster
	Command   string        `json:"command,omitempty"`
	Env       []string      `json:"env,omitempty"`
	Compress  string        `json:"compress,omitempty"`
	Encrypt   []string      `json:"encrypt,omitempty"`
	Bandwidth int64         `json:"bandwidth,omitempty"`
	Keep      int           `json:"keep,omitempty"`
	LastSize  int64         `json:"last_size,omitempty"` // of the last good image
	Guard     backup.Guard  `json:"guard,omitempty"`
	Shares    []Share       `json:"shares,omitempty"` // of all subjects in the store

	// room
	Subjects []catalog.Subject `json:"subjects,omitempty"`

	// list, restore and changes
	Job     string            `json:"job,omitempty"`
	Image   string            `json:"image,omitempty"`
	Restore catalog.Restoring `json:"restore,omitzero"`
}

// A Report says how far clworker is with a Backup. It writes the file twice a second.
type Report struct {
	PID     int   `json:"pid,omitempty"`
	Read    int64 `json:"read,omitempty"`
	Files   int64 `json:"files,omitempty"`
	Checked int64 `json:"checked,omitempty"`

	Done     bool             `json:"done,omitempty"`
	Error    string           `json:"error,omitempty"`
	Final    bool             `json:"final,omitempty"`   // another try would fail in the same way
	Full     bool             `json:"full,omitempty"`    // the store has no room
	Missing  bool             `json:"missing,omitempty"` // the image, or the file in it, does not exist
	Image    *catalog.Image   `json:"image,omitempty"`
	Kept     int              `json:"kept,omitempty"`
	Notes    string           `json:"notes,omitempty"` // what an administrator should know of a backup, such as what was left out
	Images   []catalog.Image  `json:"images,omitempty"`
	Silent   string           `json:"silent,omitempty"`  // why Images may lack some
	Exposed  string           `json:"exposed,omitempty"` // why other users can change the store
	Damaged  []catalog.Image  `json:"damaged,omitempty"` // what a restore has found damaged
	Restored catalog.Restored `json:"restored,omitzero"`
	Content  []listing.Entry  `json:"content,omitempty"`
	More     int64            `json:"more,omitempty"` // entries that Content lacks
}

// Volumes says what to read of a volume group.
type Volumes struct {
	Group string `json:"group"`
	Save  bool   `json:"save,omitempty"` // by savevg, which finds the file systems itself
	executor.Snapshot
}

// A Share is a subject's claim on a store.
type Share struct {
	catalog.Subject
	Keep int `json:"keep"`
}

// GoodImages are the images of a subject that count and are in no doubt, oldest first, without further copies.
func GoodImages(all []catalog.Image, subject catalog.Subject) []catalog.Image {
	review := backup.Judge(catalog.Facts(all, subject))
	good := slices.DeleteFunc(slices.Clone(all), func(i catalog.Image) bool {
		return i.Subject != subject || !i.State.Counts() || review.Doubt(i.Number) != ""
	})
	return slices.CompactFunc(good, func(a, b catalog.Image) bool { return a.Number == b.Number })
}

// ReadReport reads the file of a report. If that is missing or damaged, the report is empty and not done.
func ReadReport(path string) Report {
	var r Report
	if data, err := os.ReadFile(path); err == nil {
		_ = json.Unmarshal(data, &r)
	}
	return r
}
