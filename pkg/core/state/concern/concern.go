// Package concern holds the known failures that nodes report through the log, so that every node can show them: a
// standby that could not take over, an overdue backup, a certificate close to expiry. Concerns are for operators. The
// leases and the votes never read them. Package objection says what they may do to a move. Those about missing disks
// also keep a volume group from being forced on with the old half of a mirror. The package is pure.
package concern

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/objection"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// A Concern is one known failure. Its texts contain no ages or counters, because every change to them costs a log
// entry.
type Concern struct {
	Code   string `json:"code"`            // for programs: not_ready, backup_overdue
	Class  string `json:"class,omitempty"` // the subject's class, in clmgr's terms
	Object string `json:"object,omitempty"`
	Group  string `json:"group,omitempty"` // the resource group that it affects

	Blocks   bool `json:"blocks,omitempty"`   // the reporting node could not take Group over now
	Critical bool `json:"critical,omitempty"` // a service is lost or at risk; otherwise it is a warning
	Quiet    bool `json:"quiet,omitempty"`    // its source records its own events, so the history gets no second one

	What    string `json:"what"`
	Why     string `json:"why,omitempty"`
	Advice  string `json:"advice,omitempty"`
	Command string `json:"command,omitempty"`
}

// Of returns a cause in the form that the log stores.
func Of(c problem.Cause) Concern {
	k := c.Kind
	return Concern{Code: k.Code, Class: cmp.Or(c.Class, k.Class), Object: c.Object, Group: c.Group, Blocks: objection.IsFact(k),
		Critical: k.Severity == problem.Error, Quiet: k.Quiet, What: c.What(), Why: c.Why(), Advice: c.Advice(), Command: c.Command()}
}

// Only returns a list with one concern.
func Only(c problem.Cause) []Concern { return []Concern{Of(c)} }

// NetworkSilent is the code for a network on which a node's probes have failed for the whole tolerance, while those of
// another node were answered.
const NetworkSilent = "network_silent"

// BootSource is the source of a node's concerns about groups that it checks or stops after a boot, before the log knows
// that boot. The node signs them with the boot that the log knows.
const BootSource = "boot-stop"

// LinkSource returns the source of a node's concerns about the loss of packets on one network.
func LinkSource(network string) string { return "link/" + network }

// Is reports whether both are about the same failure, even if its description has changed.
func (c Concern) Is(other Concern) bool {
	return c.Code == other.Code && c.Class == other.Class && c.Object == other.Object && c.Group == other.Group
}

// Informs reports whether it only tells of something under way, and so is no alarm.
func (c Concern) Informs() bool {
	k := problem.Find(c.Code)
	return k != nil && k.Severity == problem.Info
}

// Sentence describes the failure and its cause.
func (c Concern) Sentence() string {
	if c.Why == "" {
		return c.What
	}
	return c.What + ": " + c.Why
}

// Raised is a concern with its origin.
type Raised struct {
	Concern
	Node   string    `json:"node,omitempty"` // empty if it concerns the whole cluster
	Source string    `json:"source"`         // the part of the daemon that found it
	Since  time.Time `json:"since"`
}

// A Report replaces all concerns of one source.
type Report struct {
	Node        string    `json:"node"`
	Incarnation uint64    `json:"incarnation"`
	Source      string    `json:"source"`
	Cluster     bool      `json:"cluster,omitempty"` // the leader reports for the whole cluster
	List        []Concern `json:"list,omitempty"`
}

// Limits keep the state small whatever the nodes find.
const (
	MaxPerSource = 256
	maxText      = 600
)

// Tidy returns the list as the log stores it: without duplicates, within the limits, and in a fixed order. The worst
// come first, so that they survive the limit.
func Tidy(list []Concern) []Concern {
	out := slices.Clone(list)
	for i := range out {
		c := &out[i]
		for _, text := range []*string{&c.Code, &c.Class, &c.Object, &c.Group, &c.What, &c.Why, &c.Advice, &c.Command} {
			// Invalid UTF-8 would not survive JSON: the sender would never find its text in the log, and send it for ever.
			*text = phrase.ShortenMiddle(strings.ToValidUTF8(*text, ""), maxText)
		}
	}
	slices.SortStableFunc(out, func(a, b Concern) int {
		return cmp.Or(trueFirst(a.Critical, b.Critical), trueFirst(a.Blocks, b.Blocks), cmp.Compare(a.Group, b.Group),
			cmp.Compare(a.Code, b.Code), cmp.Compare(a.Object, b.Object), cmp.Compare(a.Sentence(), b.Sentence()))
	})
	out = slices.Compact(out)
	return out[:min(len(out), MaxPerSource)]
}

func trueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// A Board has all concerns of a cluster, ordered by node and source. Its methods never change it.
type Board []Raised

// From lists the concerns of one source. The node is empty for those of the whole cluster.
func (b Board) From(node, source string) []Concern {
	var out []Concern
	for _, r := range b {
		if r.Node == node && r.Source == source {
			out = append(out, r.Concern)
		}
	}
	return out
}

// Replace returns the board with a new list for one source, and the concerns that this adds and removes. A concern that
// stays keeps its time.
func (b Board) Replace(node, source string, list []Concern, now time.Time) (next Board, found, solved []Concern) {
	var old Board
	for _, r := range b {
		if r.Node != node || r.Source != source {
			next = append(next, r)
			continue
		}
		old = append(old, r)
		if !slices.ContainsFunc(list, r.Is) {
			solved = append(solved, r.Concern)
		}
	}
	for _, c := range list {
		since := now
		if i := slices.IndexFunc(old, func(r Raised) bool { return r.Is(c) }); i >= 0 {
			since = old[i].Since
		} else {
			found = append(found, c)
		}
		next = append(next, Raised{Concern: c, Node: node, Source: source, Since: since})
	}
	slices.SortStableFunc(next, func(x, y Raised) int {
		return cmp.Or(cmp.Compare(x.Node, y.Node), cmp.Compare(x.Source, y.Source))
	})
	return next, found, solved
}

// BlamesLinkOf reports whether the node has found that its own link loses packets.
func (b Board) BlamesLinkOf(node string) bool {
	return slices.ContainsFunc(b, func(r Raised) bool { return r.Code == problem.LinkLossy.Code && r.Node == node })
}

// HasFullDisk reports whether the node has found its state disk full.
func (b Board) HasFullDisk(node string) bool {
	return slices.ContainsFunc(b, func(r Raised) bool { return r.Code == problem.StateDiskFull.Code && r.Node == node })
}

// ChecksAtBoot reports whether the node has booted, and has not yet found the group stopped.
func (b Board) ChecksAtBoot(group, node string) bool {
	return slices.ContainsFunc(b, func(r Raised) bool { return r.Source == BootSource && r.Node == node && r.Group == group })
}

// OfNodes returns the cluster-wide concerns, and those of the nodes for which keep returns true.
func (b Board) OfNodes(keep func(node string) bool) Board {
	var out Board
	for _, r := range b {
		if r.Node == "" || keep(r.Node) {
			out = append(out, r)
		}
	}
	return out
}
