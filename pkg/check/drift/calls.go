package drift

import (
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
)

// A Looker answers calls. It returns when the look has ended, even if the context is done before.
type Looker interface {
	Look(ctx context.Context, call string, site Site, question json.RawMessage) (json.RawMessage, error)
}

// A Site is what a look must know of the cluster.
type Site struct {
	Key string // of the digests; the same on all nodes
	// Own are the names and addresses of this node, and Others those of the other members.
	Own, Others []string
	// Shared are the mount points that come and go with groups. Nothing in them is touched.
	Shared []string
	// Round lets the calls that have it in common, one after the other, see each path only once. It may be 0.
	Round uint64
}

// A Call is a kind of question with its answer.
type Call[Q, A any] string

// Ask asks a question.
func (c Call[Q, A]) Ask(ctx context.Context, l Looker, site Site, q Q) (A, error) {
	var a, none A
	question, err := json.Marshal(q)
	if err != nil {
		return none, err
	}
	answer, err := l.Look(ctx, string(c), site, question)
	if err != nil {
		return none, err
	}
	if err := json.Unmarshal(answer, &a); err != nil {
		err = fmt.Errorf("%w: its answer cannot be read", ErrBroken)
		if child, ok := l.(*Child); ok {
			child.Distrust(err)
		}
		return none, err
	}
	return a, nil
}

// The calls about processes.
const (
	Inspect Call[[]int, Running] = "inspect"
	// SocketsOfInit lists those of process 1, which listens on every node for the services that it starts on demand.
	SocketsOfInit Call[struct{}, []uint32] = "sockets-of-init"
	// Receives says whether one of the sockets waits for datagrams from other hosts.
	Receives Call[map[uint32][]int, bool] = "receives"
)

// The calls about files and the firewall.
const (
	Describe     Call[ToDescribe, Described]         = "describe"
	Compare      Call[ToCompare, Compared]           = "compare"
	ChangedSince Call[Since, bool]                   = "changed-since"
	Scripts      Call[ToParse, Parsed]               = "scripts"
	Expiring     Call[[]File, []Expiry]              = "expiring"
	Logins       Call[[]string, []Expiry]            = "logins" // those that end soon
	Missed       Call[Loads, Lags]                   = "missed"
	Loaded       Call[Loads, []Load]                 = "loaded" // those that are no longer missed
	Stray        Call[Sharing, Strayed]              = "stray"
	Unsaved      Call[string, bool]                  = "unsaved" // a parameter of the kernel
	Storage      Call[OnStorage, Stored]             = "storage"
	Texts        Call[ToRead, map[string]Text]       = "texts"
	PrivateLines Call[struct{}, []string]            = "private-lines" // of the files that were looked at lately
	LastWords    Call[string, string]                = "last-words"    // of a program, without what it has from private files
	Firewall     Call[Clients, map[uint16]Treatment] = "firewall"
	Assist       Call[Consultation, []Report]        = "assist"
)

// ToDescribe is a group that runs here, with the PIDs of its conditions and the variables that its units use.
type ToDescribe struct {
	Group     Group
	Variables map[string]string
}

// Described has a description, the launched programs that are gone, and when the look began by the clock of the files.
type Described struct {
	Description Description
	Gone        []string
	At          int64
}

// ToCompare has a holder's description, and this node's values of its variables unless they are not known.
type ToCompare struct {
	Description *Description
	Holder      string
	Variables   map[string]string
}

// Compared has the differences, the worst first, and the names of the variables that differ.
type Compared struct {
	Found                []Difference
	Variables, Unchecked []string
	At                   int64
}

// Since asks whether a group's configuration has changed since a time.
type Since struct {
	Group Group
	Time  time.Time
}

// ToParse has the scripts of a group, those of them that start it, and the programs that its processes were started with.
type ToParse struct{ Scripts, Starts, Launched []string }

// Parsed has the files with a syntax error, and the programs that a start script names in vain.
type Parsed struct{ Broken, Gone []Difference }

// Loads has some loads, and this node's processes for each of their lists of names.
type Loads struct {
	List []Load
	PIDs map[string][]int
}

// Lags has the loads that only this node has missed, and those that only the other has.
type Lags struct{ Here, There []Load }

// Sharing has the holders of each socket that listens at one address, and what they should have loaded.
type Sharing struct {
	Loads   []Load
	Sockets [][]int
}

// Strayed is a process that has missed a load. It has no PID if there is none.
type Strayed struct {
	PID    int
	Missed Load
}

// OnStorage asks for a look at a group's own file systems. Cancel it with ErrReleased before one of them is released.
type OnStorage struct {
	Group Group // with the PIDs of the applications that move with it
	// Unrelated are the mount points of other groups that do not move with this one, and Managed those of all groups.
	Unrelated, Managed []string
	// Mounts is the table of a system that has none in a file.
	Mounts []mtab.Mount
	Starts []Start
	Memory Memory
	// OnlyLosses leaves out all but deleted files. EveryProcess looks for those in all processes, and not in a sample.
	OnlyLosses, EveryProcess bool
}

// Stored is what such a look has found.
type Stored struct {
	// Outside and Foreign are data and mounts that would not move. Rights have changed since the start.
	Outside, Foreign, Deleted, Rights []Difference
	Starts                            []Start
	Named, Unchecked                  []string
	// Changed is when the configuration on the storage has changed last, in nanoseconds.
	Changed int64
	// Running has what the processes of each application use now.
	Running []Running
	Memory  Memory
}

// Memory is what one look at the storage passes on to the next.
type Memory struct {
	Sightings, Deletions json.RawMessage `json:",omitempty"`
	// Open means that a file outside must be seen again. Undecided means that a deleted one must.
	Open, Undecided bool
}

// ToRead names files for a person to compare. Private asks also for the content of those that not every user may read.
type ToRead struct {
	Paths   []string
	Private bool
}

// A Text is the content of a file, or else says why that is not shown. It travels between daemons, so its JSON must stay
// compatible.
type Text struct {
	Content  string `json:"content,omitempty"`
	Withheld string `json:"withheld,omitempty"`
	// Public means that every user of the node may read it, and Private that some may not. Neither is set if it cannot be read.
	Public  bool `json:"public,omitempty"`
	Private bool `json:"private,omitempty"`
	// Lines has a keyed digest of LineDigest bytes for each line, unless Unnumbered is set.
	Lines      []byte `json:"lines,omitempty"`
	Unnumbered bool   `json:"unnumbered,omitempty"`
}

// LineDigest is the size of the digest of one line.
const LineDigest = 6

// Known is what a node knows of how one of its files differs from another node's.
type Known struct {
	// Differs means that the content does. Compared means that at least the rights are compared.
	Differs, Compared bool
	// Looked is when it was compared last, by the clock of the files.
	Looked int64
	// Unseen means that it has changed since an administrator was shown the difference.
	Unseen bool
	// AcceptedFor is a group for which a difference of it was accepted. The file has differed ever since.
	AcceptedFor string
}

// Clients asks how the firewall treats them at some ports. Fresh makes it read the rules again.
type Clients struct {
	Ports              []uint16
	Addresses, Members []netip.Addr
	Fresh              bool
}
