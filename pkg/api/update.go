package api

import (
	"path"
	"regexp"
	"strings"
	"time"
	"unicode"
)

// A NewUpdate describes a rolling update to start.
type NewUpdate struct {
	Command string  `json:"command"`           // a program that is on all nodes, with its path
	Soak    float64 `json:"soak_seconds"`      // how long the cluster must stay quiet after each node
	DryRun  bool    `json:"dry_run,omitempty"` // only check, and report the order of the nodes
	// LPPSource is an lpp_source of NIM, or a directory on all nodes, with updates of AIX. Command is empty then.
	LPPSource string `json:"lpp_source,omitempty"`
	// Disks names the disks that get the copies of rootvg, with commas between them: each as NODE:DISK, or as DISK for all
	// other nodes. The disk "none" means no copy. A node without one uses the disk that still has the copy of an earlier update.
	Disks string `json:"disks,omitempty"`
}

// NoDisk in place of a disk's name updates a node without a copy of rootvg.
const NoDisk = "none"

// NamedDisks returns the entries of Disks.
func (u *NewUpdate) NamedDisks() []string {
	return strings.FieldsFunc(u.Disks, func(c rune) bool { return c == ',' })
}

// DiskOf returns the disk that is named for a node, or "".
func (u *NewUpdate) DiskOf(node string) (disk string) {
	for _, d := range u.NamedDisks() {
		if own, found := strings.CutPrefix(d, node+":"); found {
			return own
		} else if !strings.Contains(d, ":") {
			disk = d
		}
	}
	return disk
}

var namedDisk = regexp.MustCompile(`^([\w.-]{1,64}:)?\w{1,64}$`)

func (u *NewUpdate) checkDisks() error {
	seen := map[string]bool{}
	for _, d := range u.NamedDisks() {
		m := namedDisk.FindStringSubmatch(d)
		if m == nil || seen[m[1]] {
			return Errorf(CodeInvalid, "DISK takes one disk for each node, as in DISK=node1:hdisk1,node2:hdisk3, so %q does not fit", bounded(d, 200))
		}
		seen[m[1]] = true
	}
	return nil
}

var lppSource = regexp.MustCompile(`^([A-Za-z0-9][\w-]{0,38}|(/\w[\w.+-]*)+/?)$`)

// Check rejects an invalid program path or lpp_source.
func (u *NewUpdate) Check() error {
	odd := func(c rune) bool {
		return !unicode.IsLetter(c) && !unicode.IsDigit(c) && !strings.ContainsRune("/._-+,:@%=~", c)
	}
	switch {
	case !(u.Soak >= 0 && u.Soak <= MaxSoak.Seconds()): // also rejects NaN
		return Errorf(CodeInvalid, "SOAK must be between 0 seconds and %d days", int(MaxSoak.Hours()/24))
	case u.LPPSource != "" && u.Command != "":
		return Errorf(CodeInvalid, "COMMAND and LPP_SOURCE cannot be used together")
	case lppSource.MatchString(u.LPPSource):
		return u.checkDisks()
	case u.LPPSource == "" && u.Disks != "":
		return Errorf(CodeInvalid, "DISK needs LPP_SOURCE, because only that update copies rootvg")
	case u.LPPSource != "":
		return Errorf(CodeInvalid, "LPP_SOURCE must be the name of an lpp_source or an absolute path, not %q",
			bounded(u.LPPSource, 200))
	case u.Command == "":
		return Errorf(CodeMissing, "an update needs a program (COMMAND=) or updates of AIX (LPP_SOURCE=)")
	case !path.IsAbs(u.Command) || path.Clean(u.Command) != u.Command || u.Command == "/" || strings.ContainsFunc(u.Command, odd):
		return Errorf(CodeInvalid, "COMMAND must be the absolute path of a program, without arguments, not %q", bounded(u.Command, 200))
	}
	return nil
}

// UpdatePlanLimit is how long the nodes may take to check an lpp_source and their disks.
const UpdatePlanLimit = 20 * time.Second

// MaxSoak is how long an update may wait after each node.
const MaxSoak = 30 * 24 * time.Hour

// An Update is the newest rolling update. Without an ID there was none.
type Update struct {
	// Node is the node that reported this. Copy means that the leader could not be asked, so it may be out of date.
	Node    string       `json:"node"`
	Copy    bool         `json:"copy,omitempty"`
	ID      string       `json:"id,omitempty"`
	State   string       `json:"state,omitempty"` // running, stopping, stopped, failed or success
	Command string       `json:"command,omitempty"`
	By      string       `json:"by,omitempty"`
	Begun   *time.Time   `json:"begun,omitempty"`
	Soak    float64      `json:"soak_seconds,omitempty"`
	Waits   string       `json:"waits,omitempty"`  // what it waits for
	Advice  string       `json:"advice,omitempty"` // how to continue, and how to roll back
	Nodes   []UpdateNode `json:"nodes"`            // in the order of the definition
	// LPPSource is set in place of Command.
	LPPSource string `json:"lpp_source,omitempty"`
}

// An UpdateNode is the progress of the update on one node.
type UpdateNode struct {
	Node    string     `json:"node"`
	State   string     `json:"state"`           // waiting, leaving, running, rebooting, joining, verifying, soaking, done or failed
	Since   *time.Time `json:"since,omitempty"` // of the state
	Begun   *time.Time `json:"begun,omitempty"`
	Ended   *time.Time `json:"ended,omitempty"`
	Reason  string     `json:"reason,omitempty"` // why it failed
	Warning string     `json:"warning,omitempty"`
	// OldSystem is the disk that has a copy of rootvg from before the update.
	OldSystem string `json:"old_system,omitempty"`
}
