package drift

import (
	"slices"
	"strings"
)

// A Description travels between daemons, so its JSON must stay compatible.
type Description struct {
	Files []File `json:"files,omitempty"`
	// Trees are roots of the configuration, and Lists directories that a start has listed. Files has everything in them, so
	// what else a node has there is a difference.
	Trees []string `json:"trees,omitempty"`
	Lists []string `json:"lists,omitempty"`
	// Started is when the oldest of the starts began, in nanoseconds, or 0. Starting means that one is still being watched.
	Started   int64      `json:"started,omitempty"`
	Starting  bool       `json:"starting,omitempty"`
	Accounts  []Account  `json:"accounts,omitempty"`
	Disks     []Disk     `json:"disks,omitempty"`
	Images    []Image    `json:"images,omitempty"`
	Hosts     []Host     `json:"hosts,omitempty"`
	Loads     []Load     `json:"loads,omitempty"`
	Variables []Variable `json:"variables,omitempty"`
	// Services is the digest of the table of services, and PortNames are those of its lines that a node must have.
	Services  string     `json:"services,omitempty"`
	PortNames []PortName `json:"port_names,omitempty"`
	// Locales are the names that an application may ask the C library for.
	Locales []string `json:"locales,omitempty"`
	// Unchecked says what could not be described.
	Unchecked []string `json:"unchecked,omitempty"`
}

// Equal reports whether both say the same.
func (d *Description) Equal(o *Description) bool {
	return slices.Equal(d.Files, o.Files) && slices.Equal(d.Trees, o.Trees) && slices.Equal(d.Lists, o.Lists) && d.Started == o.Started && d.Starting == o.Starting &&
		slices.Equal(d.Accounts, o.Accounts) && d.Services == o.Services && slices.Equal(d.PortNames, o.PortNames) &&
		slices.Equal(d.Disks, o.Disks) && slices.Equal(d.Images, o.Images) && slices.Equal(d.Hosts, o.Hosts) && slices.Equal(d.Locales, o.Locales) &&
		slices.Equal(d.Variables, o.Variables) && slices.Equal(d.Loads, o.Loads) && slices.Equal(d.Unchecked, o.Unchecked)
}

// A Role says what an application does with a file, and so what another node must have.
type Role string

const (
	Config  Role = "config"  // the same content
	Program Role = "program" // any intact version. If it is another, the files that it reads may differ too
	Input   Role = "input"   // any intact version
	Output  Role = "output"  // a place to write
)

// A Form is what a file looks like. It shows damage to a file that is allowed to differ, such as a node's own key.
type Form string

// Missing is the form of a file that is not there.
const Missing Form = ""

// A File is one file or directory that the group uses.
type File struct {
	Path string `json:"path"`
	Role Role   `json:"role"`
	Form Form   `json:"form"`
	Link bool   `json:"link,omitempty"`
	// Digest leaves out the comments of a configuration. Anonymous also leaves out which node it is on.
	Digest    string `json:"digest,omitempty"`
	Anonymous string `json:"anonymous,omitempty"`
	// Outline is empty unless it is a text.
	Outline Outline `json:"outline,omitzero"`
	// Changed is when it got this content, in nanoseconds by its node's clock.
	Changed int64 `json:"changed,omitempty"`
	// Own means that the application may have written it itself.
	Own bool `json:"own,omitempty"`
	// Access is what User may do with it, as the bits of a mode. The user is empty for root.
	User   string `json:"user,omitempty"`
	Access uint8  `json:"access,omitempty"`
	// Secrecy is empty if it is not compared.
	Secrecy Secrecy `json:"secrecy,omitzero"`
	// Optional means that nothing shows that a start needs it, so a difference is only a note.
	Optional bool `json:"optional,omitempty"`
	// Vital means that no start works without it.
	Vital bool `json:"vital,omitempty"`
	// Key is the file with a certificate's key, and Valid says that the certificate has not expired. Hidden are the rights
	// that a private key does not give to its group and to others.
	Key    string `json:"key,omitempty"`
	Valid  bool   `json:"valid,omitempty"`
	Hidden uint8  `json:"hidden,omitempty"`
	// Shown means that the application uses this certificate as its own, and not to verify others, or that it uses this revocation list.
	Shown bool `json:"shown,omitempty"`
	// Names are those of a shown certificate that stand for the service, with blanks between them. Chained means that an
	// intermediate authority's certificate follows it.
	Names   string `json:"names,omitempty"`
	Chained bool   `json:"chained,omitempty"`
	// Binds means that the group listens at the holder's own address, which this file names. A copy would not do.
	Binds bool `json:"binds,omitempty"`
	// Script means that the definition names it. Readiness finds it if it is missing or cannot run.
	Script bool `json:"script,omitempty"`
}

// Secrecy says who may read or write a file.
type Secrecy struct {
	// Users is Everybody, or else lists "user NAME" and "group NAME" with commas. Rights then has the mode and the owner, for people.
	Users  string `json:"users,omitempty"`
	Rights string `json:"rights,omitempty"`
	// Listed are the users and groups that its access list lets in.
	Listed string `json:"listed,omitempty"`
	// Behind is a directory above it that other users may not enter.
	Behind string `json:"behind,omitempty"`
}

// Everybody stands for all users of a node.
const Everybody = "all"

// An Account is a user or a group of users.
type Account struct {
	Name  string `json:"name"`
	Group bool   `json:"group,omitempty"`
	ID    uint32 `json:"id"`
	// Shared means that its number may be on shared storage, and Owner that it is known to be.
	Shared bool `json:"shared,omitempty"`
	Owner  bool `json:"owner,omitempty"`
	// Vital means that a unit runs as this account.
	Vital bool `json:"vital,omitempty"`
	// Login means that the user has a shell on the holder, and that the application is started with su.
	Login bool `json:"login,omitempty"`
}

// A Disk is the device of a file system or a raw disk.
type Disk struct {
	Device   string `json:"device"`
	Bytes    int64  `json:"bytes"`
	Sector   int    `json:"sector"`
	ReadOnly bool   `json:"read_only,omitempty"`
	// Used is the size of the mounted file system, and Format its kind, if they are known.
	Used   int64  `json:"used,omitempty"`
	Format string `json:"format,omitempty"`
}

// An Image is that of a container. Place is where the engine keeps it, if it must be told.
type Image struct {
	Engine string `json:"engine"`
	Place  string `json:"place,omitempty"`
	Name   string `json:"name"`
	// ID is for people. The nodes compare the digest of its layers and settings.
	ID     string `json:"id"`
	Digest string `json:"digest"`
}

// A Difference is one way in which this node is not like the holder.
type Difference struct {
	// Subject is a path, or words such as "user mysql". Fault completes a sentence about it.
	Subject, Fault string
	Weight         Weight
	// Aspect names what differs about the subject, for programs: "content", "access" or "number".
	Aspect string
	// Config means that a configuration is not the same, and Copies that a file collection could replace this node's file.
	Config, Copies bool
	Mend           Mend
	// ID stays the same for as long as both nodes stay as they are. For the content of a file it is the same on both.
	// OldID is the one under which release 4f6b9466 has stored it, if that is another.
	ID, OldID string
	// Mark, if set, tells this difference from others of the same file. It outlasts a change that both nodes get.
	Mark string

	// Here and There are set if the nodes have different versions of a file.
	Here, There Version
	// Timed means that only the times of the changes show whether it matters. OfNode means that each node may have its own
	// version, and Own that the application may have written it.
	Timed, OfNode, Own bool
	// Written is the last time at which the path may have got another text on this node, even if only for a moment. It is 0
	// unless this node's version is a text, because two builds of a binary file may differ and mean the same.
	Written int64
	// DeniedSince is set if the file's own mode and owner deny an access. It is their last change, by the clock of the files.
	DeniedSince int64
	// OpenHere means that a secret is more open on this node than on the holder. ClosedSince is set if it is more open on the
	// holder. It is the last change of this node's file.
	OpenHere    bool
	ClosedSince int64
}

// A Version is a file as one node has it.
type Version struct {
	Digest  string // empty if the file is missing
	Changed int64  // as in a File
}

// Version returns the version of a file.
func (f *File) Version() Version { return Version{string(f.Form) + f.Digest, f.Changed} }

// File returns the file with this path.
func (d *Description) File(path string) (File, bool) {
	i, found := slices.BinarySearchFunc(d.Files, path, func(f File, path string) int { return strings.Compare(f.Path, path) })
	if !found {
		return File{}, false
	}
	return d.Files[i], true
}

// A Weight says how much a difference matters.
type Weight int

const (
	Note         Weight = iota // it is normal, as during a rolling update
	Likely                     // a takeover may fail, or give another service
	WhileItLasts               // a takeover would fail, unless the cause passes or is mended within seconds
	Certain                    // a takeover would fail
)

func (d Difference) String() string { return d.Subject + " " + d.Fault }
