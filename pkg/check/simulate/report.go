package simulate

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

// A Report is the result of a simulation.
type Report struct {
	Name  string        `json:"name"`
	OK    bool          `json:"ok"`
	Steps []*StepReport `json:"steps"`

	surprises []string // of steps that expect nothing, for the last line of the text
}

// A StepReport is the result of one step.
type StepReport struct {
	Step    int    `json:"step"` // from 1
	Do      string `json:"do"`
	Refused string `json:"refused"` // the sentence of a refused request
	// Decisions in the order taken.
	Decisions []Decision `json:"decisions"`
	// Groups shows each group's state on each node of its list.
	Groups map[string]map[string]string `json:"groups"`
	Failed []string                     `json:"failed"` // the checks that failed
	// NoMajority says why the cluster cannot decide anything after this step. It is empty if it can.
	NoMajority string `json:"no_majority,omitempty"`
	// Site has the answers about the site that this step has crashed, as they were before it.
	Site *api.SiteLoss `json:"site,omitempty"`

	notes    []string      // for the text
	holdsOff bool          // the planner may act on this step only after a while
	due      time.Duration // when that is; 0 if nothing is due

	other []string // decisions that neither start nor stop anything, for the text
	order []groupRow
}

// A Decision is a start or a stop.
type Decision struct {
	Op     string `json:"op"` // acquire or release
	Group  string `json:"group"`
	Node   string `json:"node"`
	Reason string `json:"reason"`
}

// groupRow is a line of the text's table.
type groupRow struct {
	group, node, state string
}

func (s *StepReport) record(d scheduler.Decision) {
	switch d.Op {
	case scheduler.OpAcquire, scheduler.OpRelease:
		s.Decisions = append(s.Decisions, Decision{Op: string(d.Op), Group: d.Group, Node: d.Node, Reason: d.Reason})
		s.other = append(s.other, "")
	case scheduler.OpGiveUp:
		s.other = append(s.other, fmt.Sprintf("error %s on %s (%s)", d.Group, d.Node, d.Reason))
	case scheduler.OpReset:
		s.other = append(s.other, fmt.Sprintf("reset %s (%s)", d.Node, d.Reason))
	case scheduler.OpTimer:
		s.other = append(s.other, d.Reason)
	}
}

// look records the groups' states.
func (s *StepReport) look(w *world) {
	s.Groups = map[string]map[string]string{}
	due := scheduler.OfflineDueTo(w.s, w.now)
	for i := range w.def.ResourceGroups {
		g := &w.def.ResourceGroups[i]
		row := map[string]string{}
		for _, n := range g.Nodes {
			shown := w.s.Shown(g.Name, n)
			row[n] = string(shown.State)
			full := row[n]
			if d := due.Of(w.s, g.Name, n); shown.State == state.Offline && d != "" {
				full += " DUE TO " + string(d)
			}
			s.order = append(s.order, groupRow{g.Name, n, full})
		}
		s.Groups[g.Name] = row
	}
	if s.Decisions == nil {
		s.Decisions = []Decision{}
	}
}

// full returns the state together with its "due to" reason.
func (s *StepReport) full(group, node string) string {
	for _, r := range s.order {
		if r.group == group && r.node == node {
			return r.state
		}
	}
	return ""
}

// matches reports whether a state is what was expected: plain OFFLINE matches all its forms.
func matches(want, plain, full string) bool {
	norm := func(s string) string {
		return strings.Join(strings.Fields(strings.ToUpper(strings.ReplaceAll(s, "_", " "))), " ")
	}
	return norm(want) == norm(plain) || norm(want) == norm(full)
}

// JSON writes the report as one JSON value with a newline.
func (r *Report) JSON(out io.Writer) error {
	for _, s := range r.Steps {
		if s.Failed == nil {
			s.Failed = []string{}
		}
	}
	if r.Steps == nil {
		r.Steps = []*StepReport{}
	}
	e := json.NewEncoder(out)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	return e.Encode(r)
}

// Text writes the report for people: one line for each decision, then the table of states.
func (r *Report) Text(out io.Writer) error {
	var b bytes.Buffer
	if r.Name != "" {
		fmt.Fprintf(&b, "scenario: %s\n", r.Name)
	}
	for _, s := range r.Steps {
		head := fmt.Sprintf("step %d  %s: ", s.Step, s.Do)
		n := 0
		s.tellOfSite(&b, head)
		for _, other := range s.other {
			if other != "" {
				fmt.Fprintf(&b, "%s%s\n", head, other)
				continue
			}
			d := s.Decisions[n]
			n++
			fmt.Fprintf(&b, "%s%s %s on %s (%s)\n", head, d.Op, d.Group, d.Node, d.Reason)
		}
		switch {
		case s.Refused != "":
			fmt.Fprintf(&b, "%srefused: %s\n", head, s.Refused)
		case s.due > 0:
			fmt.Fprintf(&b, "%sthe cluster decides again in %s; to see that, add the step 'wait %s'\n", head, seconds(s.due),
				wholeSeconds(s.due))
		case len(s.other) == 0 && s.NoMajority == "" && len(s.notes) == 0:
			fmt.Fprintf(&b, "%snothing has to be done\n", head)
		}
		if s.NoMajority != "" && !slices.Contains(s.Failed, s.NoMajority) {
			fmt.Fprintf(&b, "%s%s\n", head, s.NoMajority)
		}
		for _, note := range s.notes {
			fmt.Fprintf(&b, "%s%s\n", head, note)
		}
		s.table(&b)
		for _, f := range s.Failed {
			fmt.Fprintf(&b, "%sFAILED: %s\n", head, f)
		}
	}
	if r.OK && len(r.surprises) > 0 {
		fmt.Fprintf(&b, "the cluster keeps its majority, but %s\n", strings.Join(r.surprises, "; "))
	} else if r.OK {
		fmt.Fprintf(&b, "everything happened as expected in %d steps\n", len(r.Steps))
	} else {
		fmt.Fprintf(&b, "something did not happen as expected; see the lines with FAILED\n")
	}
	_, err := out.Write(b.Bytes())
	return err
}

func seconds(d time.Duration) string { return strconv.FormatFloat(d.Seconds(), 'f', -1, 64) + " s" }

func (s *StepReport) table(b *bytes.Buffer) {
	width := 14
	stateWidth := 16
	for _, r := range s.order {
		width, stateWidth = max(width, len(r.group)), max(stateWidth, len(r.state))
	}
	last := ""
	for _, r := range s.order {
		name := r.group
		if name == last {
			name = ""
		}
		last = r.group
		fmt.Fprintf(b, "    %-*s %-*s %s\n", width, name, stateWidth, r.state, r.node)
	}
}
