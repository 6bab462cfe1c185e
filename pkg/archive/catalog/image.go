package catalog

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/archive/seal"
	"github.com/holdfast-ha/holdfast/pkg/backup"
)

// A Subject is what images are made of: a node, a volume group, or what a job describes itself. Each has images of its own in a store.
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
	Number uint64 `json:"number"` // from the store's counter: later images have higher numbers, and no number comes twice
}

func (r Ref) String() string { return r.Subject.String() + "/" + strconv.FormatUint(r.Number, 10) }

// ParseRef reads JOB/SUBJECT/NUMBER.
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

// About is what is known before an image is made.
type About struct {
	Subject
	Run    string    `json:"run"`              // backup.Run's ID
	Node   string    `json:"node"`             // the node that was read
	Begun  time.Time `json:"begun"`            // by that node's clock
	Root   string    `json:"root,omitempty"`   // the directory that the names in the image are relative to
	Format string    `json:"format,omitempty"` // tar, mksysb, savevg, ...: the end of the file's name; empty: tar
	Note   string    `json:"note,omitempty"`   // for people: the system and its level, for example

	Baseline *backup.Baseline `json:"baseline,omitempty"` // nil: an older version made the image
}

// An Image is what a store knows of an image.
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
	Before      int64             `json:"before,omitempty"`   // files in the good image before it
	Changes     int64             `json:"changes,omitempty"`  // how many of them are gone or changed, about
	Accepted    bool              `json:"accepted,omitempty"` // an administrator has accepted these changes
	Written     time.Time         `json:"written"`            // when the image was written completely, by the store's node
	Checked     time.Time         `json:"checked"`            // when it was last read back

	ListSHA256 string `json:"list_sha256,omitempty"` // of the list's file; older versions did not note it
	Encrypted  bool   `json:"encrypted,omitempty"`
	Signed     bool   `json:"signed,omitempty"`
	// Mark is what the store has found out about the signature. It is never taken from the record.
	Mark seal.Mark `json:"mark,omitzero"`
	// Keepers are the members that have it, in a store of members. It is not stored with the image.
	Keepers []string `json:"keepers,omitempty"`

	// The store fills in these fields for its own use. They are neither stored nor sent.
	Used    bool              `json:"-"` // a process has the incomplete image open
	Idle    time.Duration     `json:"-"` // since the incomplete image was last written to
	Digests map[string]string `json:"-"` // of its files, as they were signed
}

// Ref is the image's name.
func (i Image) Ref() Ref { return Ref{i.Subject, i.Number} }

func (i Image) String() string { return i.Ref().String() }

// File is the name of the image's file in its directory.
func (i Image) File() string {
	format := i.Format
	if format == "" {
		format = "tar"
	}
	return "image." + format + i.Compression.extension() + i.ageEnding()
}

// ListName is the name of the file with the image's list.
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

// A Sum is what must be found when the image is read back.
type Sum struct {
	Entries  int64  `json:"entries"`  // lines of the list
	Files    int64  `json:"files"`    // regular files among them
	Length   int64  `json:"length"`   // bytes from the source
	Size     int64  `json:"size"`     // bytes of the image
	Checksum uint32 `json:"checksum"` // CRC-32C of the image
	List     string `json:"list"`     // SHA-256 of the list's text
	Report   Report `json:"report"`   // what the source told

	Bytes int64 `json:"bytes,omitempty"` // of the regular files' content; older versions did not count them
	// Parents are the directories above the files that were asked for.
	Parents map[string]Parent `json:"parents,omitempty"`
}

// A Report is what a source tells of a stream that counts.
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
