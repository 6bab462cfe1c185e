package api

import (
	"path"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/holdfast-ha/holdfast/pkg/lvm"
)

// A RemoteRequest starts one operation on several nodes. Sending it again with the same ID returns the operation that
// already runs. Exactly one of Command, Collection, Account, Storage, Make, Destroy, Test, Disks, Volumes,
// Volume and Restore is set.
type RemoteRequest struct {
	ID         string          `json:"id"`
	Nodes      []string        `json:"nodes,omitempty"` // if empty, all nodes concerned
	Command    *FreeCommand    `json:"command,omitempty"`
	Collection *CollectionSync `json:"collection,omitempty"`
	Account    *AccountChange  `json:"account,omitempty"`
	Storage    *StorageChange  `json:"storage,omitempty"`
	Make       *NewFileSystem  `json:"make,omitempty"`
	Destroy    *OldFileSystem  `json:"destroy,omitempty"`
	Test       *NodeTest       `json:"test,omitempty"`
	Disks      *DiskQuery      `json:"disks,omitempty"`
	// Volumes asks AIX nodes for their volume groups, and Volume changes one.
	Volumes *VolumeQuery      `json:"volumes,omitempty"`
	Volume  *lvm.VolumeChange `json:"volume,omitempty"`
	// Restore undoes the last copy of a file on the nodes.
	Restore *FileRestore `json:"restore,omitempty"`
	// Timeout is how long one node may take, in seconds; 0: DefaultRemoteTimeout.
	Timeout int `json:"timeout,omitempty"`
}

// A VolumeQuery has no conditions.
type VolumeQuery struct{}

// A FreeCommand is a program with its arguments. It runs without a shell, unless Argv starts one.
type FreeCommand struct {
	// Argv[0] is an absolute path, or a name that each node searches for in /usr/sbin, /usr/bin, /sbin and /bin.
	Argv []string `json:"argv"`
}

// A CollectionSync copies file collections to all nodes, or with CompareOnly reports differences.
type CollectionSync struct {
	Names []string `json:"names"`
	// Source is the node whose files are copied; empty: the collection's own source. One of them is needed.
	Source      string `json:"source,omitempty"`
	CompareOnly bool   `json:"compare_only,omitempty"`
	// Group and Files stand in place of Names. They copy files that are known to differ between the nodes of that group.
	Group string   `json:"group,omitempty"`
	Files []string `json:"files,omitempty"`
	// Parts says what each node takes of Files. Without any, each takes the content of all.
	Parts []CopyPart `json:"parts,omitempty"`
	// Overwrite also replaces a file with an accepted difference.
	Overwrite bool `json:"overwrite,omitempty"`
}

// A CopyPart is what one node takes of one file.
type CopyPart struct {
	Node    string `json:"node"`
	Path    string `json:"path"`
	Content bool   `json:"content,omitempty"`
	// Rights are the owner, group and mode. They are taken only from a file that is less open.
	Rights bool `json:"rights,omitempty"`
}

// A FileRestore names a file that a copy has replaced or created.
type FileRestore struct {
	Path string `json:"path"`
}

// Limits of operations on several nodes.
const (
	DefaultRemoteTimeout = 300       // seconds
	MaxRemoteTimeout     = 3600      // seconds
	MaxRemoteArgs        = 256       // words of a command
	MaxRemoteArgBytes    = 32 << 10  // of all of them together
	MaxRemoteOutput      = 256 << 10 // bytes of one node's output that are kept
)

// A RemoteState is the state of an operation on one node.
type RemoteState string

// The states. The last five are final.
const (
	RemoteWaiting     RemoteState = "waiting"     // not started there yet
	RemoteRunning     RemoteState = "running"     //
	RemoteDone        RemoteState = "done"        // with exit status 0
	RemoteFailed      RemoteState = "failed"      // it ran, but something failed
	RemoteRefused     RemoteState = "refused"     // the node refused; nothing was done there
	RemoteUnreachable RemoteState = "unreachable" // the node could not be reached; nothing was done there
	RemoteUnknown     RemoteState = "unknown"     // all or part of it may have been done
)

// Ended reports whether the state is final.
func (s RemoteState) Ended() bool { return s != RemoteWaiting && s != RemoteRunning }

// A RemoteResult is one node's part of an operation.
type RemoteResult struct {
	Node  string      `json:"node"`
	State RemoteState `json:"state"`
	// Exit is the command's exit status; -1 when there is none.
	Exit int `json:"exit"`
	// Output is the command's output, bounded by MaxRemoteOutput. It is set when the operation ends.
	Output []byte `json:"output,omitempty"`
	// Detail is the reason why it was not done.
	Detail  string       `json:"detail,omitempty"`
	Seconds float64      `json:"seconds"`
	Files   []FileResult `json:"files,omitempty"`
	// Accounts are the requested users or groups of users, as they exist on the node.
	Accounts []Account `json:"accounts,omitempty"`
	// Storage is the size of a file system that was extended.
	Storage *StorageSize `json:"storage,omitempty"`
	// Device is the device of a newly created file system.
	Device string `json:"device,omitempty"`
	// Disks are those that the node sees, when it was asked for them.
	Disks []Disk `json:"disks,omitempty"`
	// VolumeGroups are those that the node knows, when it was asked for them. After a deletion, it has one that was only
	// exported.
	VolumeGroups []lvm.VolumeGroup `json:"volume_groups,omitempty"`
}

// A FileResult is one file of a collection on one node.
type FileResult struct {
	Path  string `json:"path"`
	State string `json:"state"` // same, differs, replaced, created, removed, failed, refused
	// Detail says why it failed, what differs, or where the former copy is.
	Detail string `json:"detail,omitempty"`
	// Unreachable means that it failed because the node could not be reached.
	Unreachable bool `json:"unreachable,omitempty"`
	// Undo is the command that puts the former file back.
	Undo string `json:"undo,omitempty"`
}

// Changed reports whether the file was written or removed.
func (f *FileResult) Changed() bool {
	return f.State == FileReplaced || f.State == FileCreated || f.State == FileRemoved
}

// The states of a file.
const (
	FileSame     = "same"
	FileDiffers  = "differs"
	FileReplaced = "replaced"
	FileCreated  = "created"
	FileRemoved  = "removed"
	FileFailed   = "failed"
	FileRefused  = "refused"
)

// A RemoteOperation is the current state of an operation. Nodes are in the order of the definition.
type RemoteOperation struct {
	ID      string         `json:"id"`
	What    string         `json:"what"`
	By      string         `json:"by"`
	Began   time.Time      `json:"began"`
	Version uint64         `json:"version"` // grows with each change
	Done    bool           `json:"done"`
	Nodes   []RemoteResult `json:"nodes"`
}

// Failed lists the nodes on which it is not done.
func (o *RemoteOperation) Failed() []string {
	var out []string
	for i := range o.Nodes {
		if o.Nodes[i].State != RemoteDone {
			out = append(out, o.Nodes[i].Node)
		}
	}
	return out
}

// Check rejects a request that no node could carry out.
func (r *RemoteRequest) Check() error {
	kinds := 0
	for _, there := range []bool{r.Command != nil, r.Collection != nil, r.Account != nil, r.Storage != nil, r.Make != nil, r.Destroy != nil, r.Test != nil, r.Disks != nil,
		r.Volumes != nil, r.Volume != nil, r.Restore != nil} {
		if there {
			kinds++
		}
	}
	switch {
	case kinds != 1:
		return Errorf(CodeMissing, "the request needs exactly one of: command, collection, account, storage, make, destroy, test, disks, volumes, volume, restore")
	case r.Timeout < 0 || r.Timeout > MaxRemoteTimeout:
		return Errorf(CodeInvalid, "a time of %d s is not allowed; use 1 to %d", r.Timeout, MaxRemoteTimeout)
	case len(r.Nodes) > 256:
		return Errorf(CodeTooLarge, "%d nodes are too many; at most 256 are allowed", len(r.Nodes))
	case r.Command != nil:
		return r.Command.check()
	case r.Account != nil:
		return r.Account.check()
	case r.Storage != nil:
		return r.Storage.check()
	case r.Make != nil:
		return r.Make.check()
	case r.Destroy != nil:
		return r.Destroy.check()
	case r.Test != nil:
		return r.Test.check()
	case r.Restore != nil && (len(r.Nodes) == 0 || !path.IsAbs(r.Restore.Path) || path.Clean(r.Restore.Path) != r.Restore.Path):
		return Errorf(CodeInvalid, "to restore a file, give its node and its absolute path, without . or .. in it")
	case r.Disks != nil, r.Volumes != nil, r.Restore != nil:
		return nil
	case r.Volume != nil:
		if err := r.Volume.Check(); err != nil {
			return Errorf(CodeInvalid, "%s", Printable(strings.ReplaceAll(err.Error(), "\n", "; ")))
		}
		return checkDisks(r.Volume.Disks)
	}
	return r.Collection.check()
}

func (c *CollectionSync) check() error {
	if c.Group != "" {
		if len(c.Names) > 0 || len(c.Files) == 0 || len(c.Files) > 256 || c.Source == "" {
			return Errorf(CodeMissing, "the differences of a group need a source and 1 to 256 files, and no names of collections")
		}
		return nil
	}
	if len(c.Names) == 0 || len(c.Names) > 256 {
		return Errorf(CodeMissing, "the names of the file collections are missing")
	}
	return nil
}

func (c *FreeCommand) check() error {
	if len(c.Argv) == 0 || c.Argv[0] == "" {
		return Errorf(CodeMissing, "the command is missing")
	}
	if len(c.Argv) > MaxRemoteArgs {
		return Errorf(CodeTooLarge, "the command has %d words; at most %d are allowed", len(c.Argv), MaxRemoteArgs)
	}
	total := 0
	for _, a := range c.Argv {
		total += len(a)
		if strings.ContainsRune(a, 0) {
			return Errorf(CodeInvalid, "the command contains a zero byte")
		}
		if !utf8.ValidString(a) {
			return Errorf(CodeInvalid, "the command contains text that is not UTF-8, which cannot be sent unchanged")
		}
	}
	if total > MaxRemoteArgBytes {
		return Errorf(CodeTooLarge, "the command has %d bytes; at most %d are allowed", total, MaxRemoteArgBytes)
	}
	if p := c.Argv[0]; p[0] != '/' && strings.ContainsRune(p, '/') {
		return Errorf(CodeInvalid, "%s is a relative path; use an absolute path or only the name of the program", Printable(p))
	}
	return nil
}

// String returns the command in a form that can be read and typed: words with unusual characters are quoted as in the
// shell, control characters are shown as '?', and the length is bounded.
func (c *FreeCommand) String() string {
	var b strings.Builder
	for i, a := range c.Argv {
		if i > 0 {
			b.WriteByte(' ')
		}
		if b.Len() > 400 {
			b.WriteString("...")
			break
		}
		b.WriteString(quoteWord(a))
	}
	return b.String()
}

func quoteWord(a string) string {
	if len(a) > 200 {
		a = strings.ToValidUTF8(a[:200], "") + "..."
	}
	plain := a != "" && !strings.ContainsFunc(a, func(r rune) bool {
		return !(r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune("-_./=:,+@%", r))
	})
	if plain {
		return a
	}
	return "'" + strings.ReplaceAll(Printable(a), "'", `'\''`) + "'"
}

// Printable returns s on one line, without characters that control a terminal or change the writing direction.
func Printable(s string) string { return strings.Map(printable, s) }

// PrintableText is like Printable, but keeps newlines and tabs.
func PrintableText(s string) string {
	return strings.Map(func(r rune) rune {
		if r == '\n' || r == '\t' {
			return r
		}
		return printable(r)
	}, s)
}

func printable(r rune) rune {
	turns := r == 0x061c || r == 0x200e || r == 0x200f || r >= 0x202a && r <= 0x202e || r >= 0x2066 && r <= 0x2069
	if turns || unicode.IsControl(r) || r == utf8.RuneError {
		return '?'
	}
	return r
}
