package verify

import (
	"fmt"
	"sort"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// An Input holds everything that a verification evaluates.
type Input struct {
	Definition *cluster.Definition // with its defaults filled in; the one to be verified
	Params     lease.Params        // its timings
	// Faults are the problems that make the definition unusable; the other checks then see only what is left.
	Faults []api.Fault
	Nodes  map[string]*Facts // by name; a node that is missing here is in Silent
	Silent map[string]string
	Status *api.Status // nil when verifying a file: the cluster's state is not checked
	Active bool        // Definition is the one in force, so it must already have taken effect
	Now    time.Time
	// Unsynced is the time since which a staged definition has been waiting, or zero if there is none.
	Unsynced time.Time
	// KeysMissing are the members whose keys the cluster's log does not list, although it lists those of others.
	KeysMissing []string
	// Silences holds the longest recent silence that each node recovered from. Migrating marks the nodes with an
	// announced migration.
	Silences  map[string]time.Duration
	Migrating map[string]bool
	// Boots has the boot IDs of the members that are up.
	Boots map[string]string
	// Failing says, by condition and node, why a condition fails on a node whose cluster services run.
	Failing map[string]map[string]string
	// Only selects checks by number. If it is nil, all checks run.
	Only func(id string) bool
}

// A Check is one row of the table.
type Check struct {
	ID       string // V, two digits for the subject, two for the check
	Severity api.Severity
	Title    string
	Why      string // why a finding matters
	Fix      string // what to do about it; %s stands for the object's own advice
	// Needs names the facts without which the check skips a node (the keys of Facts.Missed).
	Needs []string
	// witnesses means that the check sees the facts of witnesses too.
	witnesses bool
	run       func(in *Input, h *hits)
}

// Subjects are the groups of checks, by the first two digits.
var Subjects = map[string]string{
	"01": "names and the configuration as a whole", "02": "nodes, interfaces and reachability", "03": "where addresses and file systems are",
	"04": "devices, file systems and mount points", "05": "versions and systems", "06": "addresses, prefixes, MTU and name resolution",
	"07": "host names", "09": "unused and empty objects", "12": "scripts and programs", "13": "policies and monitors", "14": "dependencies",
	"15": "timers", "16": "services and listeners", "17": "network options", "18": "single points of failure", "20": "deadman, watchdog and fence devices",
	"21": "users", "26": "security and time", "27": "your own methods", "28": "free space and capacity", "29": "timings", "30": "state of the cluster",
}

// hits collects what one check finds.
type hits struct {
	check *Check
	list  []hit
}

type hit struct {
	api.Finding
	action *Action
}

// add notes a finding with the check's own severity.
func (h *hits) add(node, object, format string, args ...any) *hit {
	h.list = append(h.list, hit{Check: h.check.ID, Title: h.check.Title, Severity: h.check.Severity, Node: node, Object: object,
		Saw: fmt.Sprintf(format, args...), Why: h.check.Why, Fix: h.check.Fix})
	return &h.list[len(h.list)-1]
}

// as gives the finding another severity.
func (f *hit) as(s api.Severity) *hit {
	f.Severity = s
	return f
}

// fixed sets advice for this finding that is more specific than the check's own. An empty command keeps the check's
// advice.
func (f *hit) fixed(command string) *hit {
	if command != "" {
		f.Fix = command
	}
	return f
}

// fixBy says what FIX=yes does on the finding's node.
func (f *hit) fixBy(a Action) *hit {
	f.action, f.Fixable = &a, true
	return f
}

// An Action is one repair from a fixed list. The node checks again before carrying it out.
type Action struct {
	Kind string      `json:"kind"`
	Path string      `json:"path"`
	Mode uint32      `json:"mode,omitempty"` // for mkdir and chmod
	Line string      `json:"line,omitempty"` // for noauto: the mount point of the entry
	For  api.Finding `json:"for"`
}

// The kinds of Action.
const (
	ActionMkdir  = "mkdir"  // make a missing mount point
	ActionChmod  = "chmod"  // remove others' write permission, or make a script executable
	ActionNoAuto = "noauto" // keep the system's table from mounting it at boot
)

// Run runs all checks. The findings are ordered by check, then by node and object.
func Run(in *Input) api.VerifyReport {
	r, _ := judge(in)
	return r
}

// Actions lists what FIX=yes would do on the node.
func Actions(in *Input, node string) []Action {
	_, hits := judge(in)
	var out []Action
	for _, h := range hits {
		if h.action != nil && h.Node == node && h.Waived == "" {
			a := *h.action
			a.For = h.Finding
			out = append(out, a)
		}
	}
	return out
}

func judge(in *Input) (api.VerifyReport, []hit) {
	r := api.VerifyReport{Time: in.Now, Silent: in.Silent, Findings: []api.Finding{}}
	r.Nodes = in.nodeNames()
	var all []hit
	serving := in.withoutWitnesses()
	for i := range checkTable {
		c := &checkTable[i]
		if in.Only != nil && !in.Only(c.ID) {
			continue
		}
		h, seen := &hits{check: c}, serving
		if c.witnesses {
			seen = in
		}
		c.run(seen, h)
		sort.SliceStable(h.list, func(i, j int) bool { return h.list[i].sortKey() < h.list[j].sortKey() })
		r.Checks++
		if len(h.list) == 0 {
			r.Passed++
		}
		all = append(all, h.list...)
		r.NotChecked = append(r.NotChecked, seen.missed(c)...)
	}
	waive(in, all)
	if in.Only == nil || in.Only("V3006") {
		stale := staleWaivers(in, all)
		if r.Checks++; len(stale) == 0 {
			r.Passed++
		}
		all = append(all, stale...)
	}
	for i := range all {
		r.Findings = append(r.Findings, all[i].Finding)
	}
	r.NotChecked = dedupe(append(r.NotChecked, notLookedAt...))
	return r, all
}

// notLookedAt lists the subjects that PowerHA verifies and Holdfast does not.
var notLookedAt = []string{"the repository volume's content", "the replication of disk arrays"}

func (f *hit) sortKey() string { return f.Node + "|" + f.Object + "|" + f.Saw }

// missed lists the nodes on which a check lacked its facts.
func (in *Input) missed(c *Check) []string {
	var out []string
	for _, n := range in.nodeNames() {
		for _, need := range c.Needs {
			if why, ok := in.Nodes[n].Missed[need]; ok {
				out = append(out, fmt.Sprintf("%s on node %s: %s", need, n, why))
			}
		}
	}
	return out
}

func dedupe(list []string) []string {
	seen := map[string]bool{}
	var out []string
	for _, s := range list {
		if !seen[s] {
			seen[s] = true
			out = append(out, s)
		}
	}
	return out
}

// waive marks the findings that a waiver covers. Errors can be waived too, because the administrator has chosen to,
// with a reason and a date.
func waive(in *Input, list []hit) {
	if in.Definition == nil {
		return
	}
	for i := range list {
		for k := range in.Definition.Waivers {
			w := &in.Definition.Waivers[k]
			if covers(w, &list[i].Finding) && !w.Expired(in.Now) {
				list[i].Waived, list[i].WaivedUntil = w.Reason, w.Expires
			}
		}
	}
}

func covers(w *cluster.Waiver, f *api.Finding) bool { return w.Covers(f.Check, f.Node, f.Object) }

// staleWaivers finds waivers that have expired, cover nothing, or name a check that does not exist.
func staleWaivers(in *Input, list []hit) []hit {
	if in.Definition == nil {
		return nil
	}
	c := &waiverCheck
	h := &hits{check: c}
	for k := range in.Definition.Waivers {
		w := &in.Definition.Waivers[k]
		used := w.Check == problem.CheckFileSystemRoom || w.Check == problem.CheckMTU // the nodes apply it themselves, and then report nothing
		for i := range list {
			used = used || covers(w, &list[i].Finding)
		}
		object := "waiver " + w.Name
		switch {
		case Lookup(w.Check) == nil:
			h.add("", object, "the check %s does not exist", w.Check)
		case w.Expired(in.Now):
			h.add("", object, "its last day was %s", w.Expires)
		case !used && in.Only == nil && len(in.Silent) == 0:
			h.add("", object, "the finding that it covers has not occurred again").as(api.SeverityInfo)
		}
	}
	return h.list
}

var waiverCheck = Check{ID: "V3006", Severity: api.SeverityWarning, Title: "waivers are current",
	Why: "a waiver that is no longer needed hides new findings of the same check", Fix: "delete it (clmgr delete waiver NAME), or set a later day (EXPIRES=)"}

// Lookup returns the check with this number, or nil if there is none.
func Lookup(id string) *Check {
	for i := range checkTable {
		if strings.EqualFold(checkTable[i].ID, id) {
			return &checkTable[i]
		}
	}
	if strings.EqualFold(id, waiverCheck.ID) {
		return &waiverCheck
	}
	return nil
}

// Checks lists the table.
func Checks() []Check { return append(append([]Check(nil), checkTable...), waiverCheck) }

// nodeNames lists the nodes that answered, in the definition's order, followed by any that it does not have.
func (in *Input) nodeNames() []string {
	var out []string
	seen := map[string]bool{}
	if in.Definition != nil {
		for i := range in.Definition.Nodes {
			if n := in.Definition.Nodes[i].Name; in.Nodes[n] != nil {
				out, seen[n] = append(out, n), true
			}
		}
	}
	var rest []string
	for n := range in.Nodes {
		if !seen[n] {
			rest = append(rest, n)
		}
	}
	sort.Strings(rest)
	return append(out, rest...)
}

// Compare lists the findings that are new in b and those that are gone from a, ignoring waived ones.
func Compare(a, b *api.VerifyReport) (fresh, gone []api.Finding) {
	keys := func(r *api.VerifyReport) map[string]bool {
		m := map[string]bool{}
		if r != nil {
			for i := range r.Findings {
				if r.Findings[i].Waived == "" {
					m[r.Findings[i].Key()] = true
				}
			}
		}
		return m
	}
	before, after := keys(a), keys(b)
	if b != nil {
		for _, f := range b.Findings {
			if f.Waived == "" && !before[f.Key()] {
				fresh = append(fresh, f)
			}
		}
	}
	if a != nil {
		for _, f := range a.Findings {
			if f.Waived == "" && !after[f.Key()] {
				gone = append(gone, f)
			}
		}
	}
	return fresh, gone
}
