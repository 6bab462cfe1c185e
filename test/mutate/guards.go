package main

import (
	"bytes"
	"fmt"
	"os"
)

// guardsName selects the guards instead of a package.
const guardsName = "guards"

// guardStages correspond to stageNames.
var guardStages = [][]string{{"./pkg/core/state/copies"}, {"./pkg/check/simulate", "-run", "^TestScenarios$/^copies-"},
	{"./test/sim/writes", "-run", "^TestNoAcknowledgedWriteIsMissing$", "-writes.runs=300"}}

const (
	rules  = "pkg/core/state/copies/apply.go"
	follow = "pkg/core/state/copies/follow.go"
	define = "pkg/core/state/copies/define.go"
	glue   = "pkg/core/state/copy.go"
)

// guards lists what keeps confirmed writes of replicated data safe, each with the text that removes it.
var guards = []struct{ what, file, text, with string }{
	{"only a current copy is acquired", rules, "r == nil || s.IsUsable(node)", "true || s.IsUsable(node)"},
	{"a half copied one is not", "pkg/core/state/copies/copies.go", " && !s.IsPartial(node)", ""},
	{"a primary that is found is only the first source", rules, "found && s.IsNew() &&", "found &&"},
	{"Stale raises the version", rules, "o.Set.Version++ // also", "// also"},
	{"Stale leaves one copy", rules, "len(s.Current) == 1 && s.IsCurrent(c.Node)", "false"},
	{"Current names the version", rules, "case c.Version != s.Version:\n\t\twhy = fmt", "case false:\n\t\twhy = fmt"},
	{"Current needs an online group", rules, "case !f.Online:", "case false:"},
	{"Current needs a current copy", rules, "case len(s.Current) == 0:", "case false:"},
	{"Current needs a running standby", rules, "s.Standbys[c.Node].State != Running", "false"},
	{"only the holder judges", rules, "from.Node != h.Node || ", ""},
	{"only its incarnation", rules, "from.Incarnation != h.Incarnation || ", ""},
	{"only its generation", rules, " || from.Generation != h.Generation", ""},
	{"not while it is silent", glue, " || n.Lost != nil", ""},
	{"not while it is fenced", glue, " || n.Fencing != nil && n.Fencing.Running", ""},
	{"not while it is reset", glue, ` || n.Resetting != ""`, ""},
	{"a current copy is not overwritten", rules, "case s.IsCurrent(node):", "case false:"},
	{"a kept copy is not overwritten", rules, "case s.IsKept(node) && !c.Empty:", "case c == nil:"},
	{"only from a current primary", rules, " || !s.IsCurrent(f.Holder.Node)", ""},
	{"only from one that answers", rules, "!f.Online || f.Doubted ||", "!f.Online ||"},
	{"Overwrite raises the version", rules, "w.Version++ // what", "// what"},
	{"a late report is refused", rules, "from.Applied < s.Reported[node].Index", "false"},
	{"no source while the group is held", rules, "len(f.Held) > 0 && !vouches", "false && vouches"},
	{"the source names the version", rules, "case c.Version != s.Version:\n\t\twhy = \"", "case false:\n\t\twhy = \""},
	{"the source is whole", rules, "case s.IsPartial(c.Node):", "case false:"},
	{"the other copies are kept", rules, "if !formatted && (", "if false && ("},
	{"online names only the first source", rules, " || !s.IsNew() || ", " || "},
	{"Acquire raises the version", follow, "w.Version++ // an operator", "// an operator"},
	{"ONLINE raises the version", follow, "w.Version++ // what", "// what"},
	{"an unmanaged group is alone", "pkg/core/state/apply_request.go", "unmanageCopies(t, d, node)", ""},
	{"also if its node is unmanaged", "pkg/core/state/apply_services.go", "unmanageCopies(t, d, name)", ""},
	{"a wiped node is stale", "pkg/core/state/apply_definition.go", "distrustCopies(t, c.Node, copies.Replaced)", ""},
	{"a rebuilt node is stale", "pkg/core/state/rebuild.go", "distrustCopies(t, c.Node, copies.Replaced)", "_ = copies.Replaced"},
	{"a new epoch trusts no copy", "pkg/core/state/apply_definition.go", "distrustCopies(t, name, copies.Forced)", ""},
	{"the last current node stays listed", define, "!slices.ContainsFunc(s.Current, g.Has)", "false"},
	{"held data is not exchanged", define, "len(nodes) > 0", "false"},
	{"stale data stays guarded", define, "if !s.IsUsable(node) {", "if false {"},
	{"a new node's copy is kept", define, "!was.Has(node) && w.Version > 0", "false"},
	{"no look during a Stale", "pkg/core/nodeplan/turn.go", "t.open++", ""},
	{"a Current ends the certainty of Stale", "pkg/core/nodeplan/turn.go", "delete(t.out, l.Node)", ""},
}

// guardMutants returns one mutant for each guard.
func guardMutants() ([]Mutant, error) {
	var out []Mutant
	for _, g := range guards {
		src, err := os.ReadFile(g.file)
		if err != nil {
			return nil, err
		}
		if n := bytes.Count(src, []byte(g.text)); n != 1 {
			return nil, fmt.Errorf("%s has the guard %q (%s) %d times: correct guards.go", g.file, g.text, g.what, n)
		}
		at := bytes.Index(src, []byte(g.text))
		out = append(out, Mutant{File: g.file, Line: 1 + bytes.Count(src[:at], []byte("\n")), From: at, To: at + len(g.text), With: g.with,
			Operator: "removed guard", What: g.what})
	}
	return out, nil
}
