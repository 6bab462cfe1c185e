package catalog

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/seal"
	"github.com/holdfast-ha/holdfast/pkg/model/backup"
)

// A Subject is the thing that is backed up: a node, a volume group, or something that a job defines itself. Each
// subject has its own images in a store.
type Subject struct {
	Job string `json:"job"`
	Of  string `json:"of"` // the name of the node or volume group; the job's name if there is neither
}

func (s Subject) String() string { return s.Job + "/" + s.Of }

// CheckName refuses names that cannot be directories in a store.
func (s Subject) CheckName() error {
	for _, name := range []string{s.Job, s.Of} {
		if name == "" || strings.HasPrefix(name, ".") || strings.ContainsAny(name, "/\x00\n") || len(name) > 200 {
			return fmt.Errorf("%q cannot be the name of a directory in a store", name)
		}
	}
	return nil
}

// A Ref names one image: JOB/SUBJECT/NUMBER.
type Ref struct {
	Subject
	Number uint64 `json:"number"` // from the store's counter: always increasing, never reused
}

func (r Ref) String() string { return r.Subject.String() + "/" + strconv.FormatUint(r.Number, 10) }

// ParseRef parses JOB/SUBJECT/NUMBER.
func ParseRef(text string) (Ref, error) {
	f := strings.Split(text, "/")
	if len(f) == 3 {
		r := Ref{Subject: Subject{f[0], f[1]}}
		var err error
		if r.Number, err = strconv.ParseUint(f[2], 10, 64); err == nil && r.CheckName() == nil {
			return r, nil
		}
	}
	return Ref{}, fmt.Errorf("%q is not the name of an image: use JOB/SUBJECT/NUMBER, as clmgr query image shows it", text)
}

// About holds the details that are known before an image is created.
type About struct {
	Subject
	Run    string    `json:"run"`              // backup.Run's ID
	Node   string    `json:"node"`             // the node that was read
	Begun  time.Time `json:"begun"`            // by that node's clock
	Root   string    `json:"root,omitempty"`   // the directory that the names in the image are relative to
	Format string    `json:"format,omitempty"` // file extension: tar, mksysb, savevg, ...; tar if empty
	Note   string    `json:"note,omitempty"`   // free text, such as the system and its level

	Baseline *backup.Baseline `json:"baseline,omitempty"` // nil if an older version wrote the image
}

// An Image is a store's record of an image.
type Image struct {
	About
	Number      uint64            `json:"number"`
	State       backup.ImageState `json:"state"`
	Keep        bool              `json:"keep,omitempty"`   // an administrator has marked it
	Reason      string            `json:"reason,omitempty"` // why it is damaged
	Compression Compression       `json:"compression"`
	Opaque      bool              `json:"opaque,omitempty"`
	Sum         Sum               `json:"sum"`
	SHA256      string            `json:"sha256"`             // of the image's file
	Before      int64             `json:"before,omitempty"`   // number of files in the previous good image
	Changes     int64             `json:"changes,omitempty"`  // estimate of how many of them are gone or changed
	Accepted    bool              `json:"accepted,omitempty"` // an administrator has accepted these changes
	Written     time.Time         `json:"written"`            // when the image was complete, by the clock of the store's node
	Checked     time.Time         `json:"checked"`            // when it was last read back

	ListSHA256 string `json:"list_sha256,omitempty"` // of the list's file; older versions did not record it
	Encrypted  bool   `json:"encrypted,omitempty"`
	Signed     bool   `json:"signed,omitempty"`
	// Mark is the result of the store's signature check. It is never taken from the record.
	Mark seal.Mark `json:"mark,omitzero"`
	// Keepers are the members that hold the image, if the store is kept on members. The field is not stored with the
	// image.
	Keepers []string `json:"keepers,omitempty"`

	// The store fills in these fields for its own use. They are neither stored nor sent.
	Used    bool              `json:"-"` // a process has the incomplete image open
	Idle    time.Duration     `json:"-"` // since the incomplete image was last written to
	Digests map[string]string `json:"-"` // of its files, as they were signed
}

// Ref returns the image's name.
func (i Image) Ref() Ref { return Ref{i.Subject, i.Number} }

func (i Image) String() string { return i.Ref().String() }

// File returns the name of the image's file in its directory.
func (i Image) File() string {
	format := cmp.Or(i.Format, "tar")
	return "image." + format + i.Compression.extension() + i.ageEnding()
}

// ListName returns the name of the file that holds the image's list.
func (i Image) ListName() string { return ListFile + i.ageEnding() }

// ListFile is the name of a list that is not encrypted.
const ListFile = "list.gz"

func (i Image) ageEnding() string {
	if i.Encrypted {
		return ".age"
	}
	return ""
}

// Gone reports whether a listed image has lost its archive or its record.
func (i Image) Gone() bool { return i.State == backup.Damaged && i.SHA256 == "" }

// A Sum holds the values that must match when the image is read back.
type Sum struct {
	Entries  int64  `json:"entries"`  // lines of the list
	Files    int64  `json:"files"`    // regular files among them
	Length   int64  `json:"length"`   // bytes from the source
	Size     int64  `json:"size"`     // bytes of the image
	Checksum uint32 `json:"checksum"` // CRC-32C of the image
	List     string `json:"list"`     // SHA-256 of the list's text
	Report   Report `json:"report"`   // the source's messages

	Bytes int64 `json:"bytes,omitempty"` // of the regular files' content; older versions did not count them
	// Parents are the directories above the requested files.
	Parents map[string]Parent `json:"parents,omitempty"`
}

// A Report holds a source's messages about a valid stream.
type Report struct {
	Changed  int64    `json:"changed,omitempty"`  // files that changed or vanished while they were read
	Messages []string `json:"messages,omitempty"` // the first of its messages
}

// A Parent is a directory above the files of an image, such as /home/ann for FILES=/home/ann/docs.
type Parent struct {
	UID  int    `json:"uid"`
	GID  int    `json:"gid"`
	Mode uint32 `json:"mode"`
}
