package testtool

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/simulate"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/goal"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// A DrillReport holds the findings of `clmgr test cluster` when it changes nothing.
type DrillReport struct {
	Cluster string `json:"cluster"`
	// OK means that every group survives the loss of any one node.
	OK    bool        `json:"ok"`
	Cases []DrillCase `json:"cases"`
}

// A DrillCase is one group and the death of one node.
type DrillCase struct {
	Group string   `json:"group"`
	On    []string `json:"on"`
	Node  string   `json:"node,omitempty"` // the node that dies; empty if the group is not running
	To    []string `json:"to"`
	// Survives means that the group would run, and no obstacle is known.
	Survives bool   `json:"survives"`
	Why      string `json:"why,omitempty"`
	// Against holds what fails, and what the verification has found, on the nodes where the group would go.
	Against []string `json:"against"`
	// Stopped says that an operator wants the group offline: there is nothing to survive.
	Stopped bool `json:"stopped,omitempty"`
}

// drill says what the death of each node would do now.
func drill(ctx context.Context, s *session.Session, t *grammar.Target) error {
	if s.Env.Drill == nil {
		return exit.Fail(exit.Failed, "this clmgr was built without test cluster")
	}
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	st, err := s.Look(ctx, nil, nil)
	if err != nil {
		return err
	}
	if err := t.ClusterName(st); err != nil {
		return err
	}
	if st.Cluster.Stale() {
		return exit.Fail(exit.Failed, "%s: %s, so it cannot simulate the cluster", t.What(), goal.Staleness(&st.Cluster))
	}
	d, _, err := s.Definition(ctx)
	if err != nil {
		return err
	}
	losses, err := s.Env.Drill(ctx, s.Client)
	if err != nil {
		return exit.Fail(exit.Failed, "%s: %w", t.What(), err)
	}
	p := s.Progress()
	p.Show(t.What() + ": checking the nodes")
	found, err := s.Client.Verify(ctx, api.VerifyRequest{Active: true, Quick: true})
	p.End()
	if err != nil {
		return exit.Fail(exit.StatusOf(err), "%s: could not verify the nodes: %w", t.What(), err)
	}
	r := judgeLosses(st, d, losses, &found)
	if s.Form == session.FormJSON {
		err = console.WriteJSON(s.Out, r)
	} else {
		_, err = fmt.Fprint(s.Out, r.text(s.Wrap))
	}
	if err == nil && !r.OK {
		err = exit.Silently(exit.Failed)
	}
	return err
}

// judgeLosses adds the nodes' findings, which the simulation does not know about.
func judgeLosses(st *api.Status, d *cluster.Definition, losses []simulate.Loss, found *api.VerifyReport) *DrillReport {
	r := &DrillReport{Cluster: st.Cluster.Name, OK: true, Cases: []DrillCase{}}
	for _, l := range losses {
		c := DrillCase{Group: l.Group, On: some(l.On), Node: l.Node, To: some(l.To), Why: l.Why, Stopped: l.Stopped, Survives: len(l.To) > 0 && len(l.Failing) == 0,
			Against: some(l.Failing)}
		for _, n := range l.To {
			if slices.Contains(l.On, n) {
				continue // it runs there already
			}
			bad, hints := objections(d, l.Group, n, found)
			c.Survives = c.Survives && len(bad) == 0
			c.Against = append(append(c.Against, bad...), hints...)
		}
		r.OK = r.OK && (c.Survives || c.Stopped)
		r.Cases = append(r.Cases, c)
	}
	for i := range st.Groups { // a group that is not running loses nothing, but is still at risk
		g := &st.Groups[i]
		if !slices.ContainsFunc(r.Cases, func(c DrillCase) bool { return c.Group == g.Name }) {
			c := DrillCase{Group: g.Name, On: []string{}, To: []string{}, Against: []string{}, Why: goal.GroupIs(st, g.Name, ""), Stopped: g.Wanted == api.GroupOffline}
			r.OK = r.OK && c.Stopped
			r.Cases = append(r.Cases, c)
		}
	}
	rank := func(c DrillCase) int {
		switch {
		case c.Stopped:
			return 3
		case len(c.To) == 0:
			return 0
		case !c.Survives:
			return 1
		}
		return 2
	}
	slices.SortStableFunc(r.Cases, func(a, b DrillCase) int { return cmp.Compare(rank(a), rank(b)) })
	return r
}

func some(list []string) []string { return append([]string{}, list...) }

// objections returns the findings on a node that count against starting a group there: errors of the node itself, and
// errors and warnings of the group's resources.
func objections(d *cluster.Definition, group, node string, found *api.VerifyReport) (bad, hints []string) {
	if why, silent := found.Silent[node]; silent {
		return []string{node + " could not be checked: " + why}, nil
	}
	own := objectsOf(d, group)
	for i := range found.Findings {
		f := &found.Findings[i]
		class, _, _ := strings.Cut(f.Object, " ")
		mine := slices.Contains(own, f.Object)
		switch {
		case f.Waived != "" || f.Severity == api.SeverityInfo:
		case f.Node != node && (f.Node != "" || !mine):
		case !mine && (slices.Contains(groupClasses, class) || f.Severity != api.SeverityError):
		case f.Severity == api.SeverityError:
			bad = append(bad, f.Check+" "+session.Where(f)+f.Saw)
		default:
			hints = append(hints, f.Check+" "+session.Where(f)+f.Saw)
		}
	}
	return bad, hints
}

// groupClasses are the classes whose objects belong to one group.
var groupClasses = []string{"resource_group", "service_ip", "volume_group", "file_system", "nfs_export", "application_controller", "application_monitor",
	"mirrored_disk"}

// objectsOf lists a group's objects, as findings name them.
func objectsOf(d *cluster.Definition, group string) []string {
	g := d.Group(group)
	if g == nil {
		return nil
	}
	out := []string{"resource_group " + group}
	for class, names := range map[string][]string{"service_ip": g.ServiceIPs, "volume_group": g.VolumeGroups, "file_system": g.FileSystems,
		"nfs_export": g.NFSExports, "application_controller": g.Applications, "mirrored_disk": g.MirroredDisks} {
		for _, n := range names {
			out = append(out, class+" "+n)
		}
	}
	for i := range d.ApplicationControllers {
		if a := &d.ApplicationControllers[i]; slices.Contains(g.Applications, a.Name) {
			for _, m := range a.Monitors {
				out = append(out, "application_monitor "+m)
			}
		}
	}
	return out
}

// text formats the report as a table with a one-sentence summary.
func (r *DrillReport) text(fold console.Folder) string {
	rows := [][]string{{"Group", "Now on", "If this fails", "Goes to", "Problems"}}
	bad := 0
	for i := range r.Cases {
		c := &r.Cases[i]
		row := []string{c.Group, console.OrDash(c.On), c.Node, console.OrDash(c.To), strings.Join(c.Against, "; ")}
		switch {
		case c.Stopped:
			row[4] = "stopped by an operator"
		case c.Node == "":
			row[4] = "it does not run now: " + console.FirstReason(c.Why)
		case len(c.To) == 0:
			row[3], row[4] = "NOWHERE", console.FirstReason(c.Why)
		}
		if row[2] == "" {
			row[2] = "-"
		}
		if row[4] == "" {
			row[4] = "-"
		}
		if !c.Survives && !c.Stopped {
			bad++
		}
		rows = append(rows, row)
	}
	var b strings.Builder
	if len(r.Cases) > 0 {
		b.WriteString(console.Columns(rows, fold))
	}
	switch {
	case len(r.Cases) == 0:
		b.WriteString("There are no resource groups.\n")
	case r.OK:
		b.WriteString("Every group survives the loss of any one node.\n")
	case bad == 1:
		b.WriteString("NOT every group survives the loss of any one node: see the first line.\n")
	default:
		fmt.Fprintf(&b, "NOT every group survives the loss of any one node: see the first %d lines.\n", bad)
	}
	return b.String()
}
