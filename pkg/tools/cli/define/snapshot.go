package define

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// SnapshotWords are the other names of the class snapshot.
var SnapshotWords = []string{"sn", "ss", "snapshots"}

// AddSnapshot saves the active definition, a cluster file, or the usable part of a PowerHA snapshot.
func AddSnapshot(ctx context.Context, s *session.Session, t *grammar.Target) error {
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	keep := api.NewSnapshot{Name: t.Name()}
	keep.Description, _ = s.Take("DESCRIPTION")
	if name, ok := s.Take("FILE"); ok {
		text, err := snapshotFile(s, name)
		if err != nil {
			return err
		}
		keep.YAML = text
	}
	r, err := s.Client.AddSnapshot(ctx, keep)
	if err != nil {
		return err
	}
	return kept(s, "add snapshot "+keep.Name, "was saved", r)
}

// snapshotFile reads a cluster file, or translates a PowerHA snapshot and reports what it left out.
func snapshotFile(s *session.Session, name string) (string, error) {
	text, err := s.ReadFile(name)
	if err != nil {
		return "", err
	}
	if !config.IsODM([]byte(text.YAML)) {
		if _, faults := session.Decode(text.File, []byte(text.YAML)); len(faults) > 0 {
			return "", session.Unusable(faults)
		}
		return text.YAML, nil
	}
	d, left, err := config.ImportODM([]byte(text.YAML))
	if err != nil {
		return "", exit.Fail(exit.NotFound, "%s: %w", text.File, err)
	}
	for _, l := range left {
		s.Warn("not imported from %s: %s", text.File, l)
	}
	for i := range d.ResourceGroups {
		if g := &d.ResourceGroups[i]; g.AllFileSystems {
			s.Notice("%s gets FILESYSTEM=ALL, as in PowerHA: it mounts every file system of %s", g.Name, console.Join(g.VolumeGroups))
		}
	}
	if err := session.Problems(d); err != nil {
		return "", err
	}
	b, err := session.Encode(d)
	return string(b), err
}

// kept reports on which nodes a snapshot operation succeeded. Partial success is a success with a warning.
func kept(s *session.Session, what, done string, r api.SnapshotReply) error {
	for _, n := range slices.Sorted(maps.Keys(r.Failed)) {
		s.Warn("%s: failed on node %s: %s", what, n, r.Failed[n])
	}
	if len(r.Nodes) == 0 {
		return exit.Fail(exit.Failed, "%s: failed on all nodes", what)
	}
	return s.Say(session.Result{What: what, Result: "done", Changed: true,
		Sentence: fmt.Sprintf("%s: the snapshot %s on %s", what, done, console.Join(r.Nodes))})
}

// QuerySnapshots implements clmgr query snapshot.
func QuerySnapshots(ctx context.Context, s *session.Session, t *grammar.Target) error {
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	list, err := s.Client.Snapshots(ctx)
	if err != nil {
		return err
	}
	for _, n := range slices.Sorted(maps.Keys(list.Silent)) {
		s.Warn("could not ask node %s: %s", n, list.Silent[n])
	}
	var out []session.Record
	var names []string
	for i := range list.Snapshots {
		x := &list.Snapshots[i]
		if len(t.Names) > 0 && !slices.Contains(t.Names, x.Name) {
			continue
		}
		names = append(names, x.Name)
		out = append(out, session.Record{{"NAME", x.Name}, {"DESCRIPTION", x.Description}, {"VERSION", strconv.FormatUint(x.Version, 10)},
			{"TAKEN", x.Taken.In(s.Env.Location).Format(time.DateTime)}, {"BY", x.By}, {"AUTO", strconv.FormatBool(x.Auto)},
			{"NODES", strings.Join(x.Nodes, ",")}, {"DAMAGED", x.Damaged}})
	}
	for _, n := range t.Names {
		if !slices.Contains(names, n) {
			return exit.Fail(exit.NotFound, "there is no snapshot %q%s", n, cluster.DidYouMean(n, session.SnapshotNames(list)))
		}
	}
	if len(t.Names) == 0 && !s.Verbose && len(s.Attrs) == 0 && s.Form != session.FormJSON {
		return s.PrintNames("snapshot", names)
	}
	return s.PrintChosen("snapshot", out)
}

// DeleteSnapshots implements clmgr delete snapshot.
func DeleteSnapshots(ctx context.Context, s *session.Session, t *grammar.Target) error {
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	for _, n := range t.Names {
		r, err := s.Client.DeleteSnapshot(ctx, n)
		if err != nil {
			return err
		}
		if err := kept(s, "delete snapshot "+n, "was deleted", r); err != nil {
			return err
		}
	}
	return nil
}

// ViewSnapshot implements clmgr view snapshot.
func ViewSnapshot(ctx context.Context, s *session.Session, t *grammar.Target) error {
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	x, err := s.Client.Snapshot(ctx, t.Name())
	if err != nil {
		return err
	}
	if s.Form == session.FormJSON {
		return console.WriteJSON(s.Out, x)
	}
	_, err = io.WriteString(s.Out, x.YAML)
	return err
}

// CompareSnapshots compares a snapshot with the active definition or with another snapshot.
func CompareSnapshots(ctx context.Context, s *session.Session, t *grammar.Target) error {
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	first, err := s.Client.Snapshot(ctx, t.Names[0])
	if err != nil {
		return err
	}
	if len(t.Names) == 1 {
		s.WarnIfOld(ctx)
		d, err := s.Client.Diff(ctx, api.DefinitionText{YAML: first.YAML, File: first.Name})
		if err != nil {
			return err
		}
		if s.Form == session.FormJSON {
			return console.WriteJSON(s.Out, d)
		}
		if !d.Same && s.Env.Columns > 0 { // scripts expect only the changes
			fmt.Fprintf(s.Out, "Going back to %s would change this:\n", console.Printable(first.Name))
		}
		s.PrintDiff(s.Out, d)
		return nil
	}
	second, err := s.Client.Snapshot(ctx, t.Names[1])
	if err != nil {
		return err
	}
	a, faults := session.DecodeStored(first.Name, []byte(first.YAML))
	b, more := session.DecodeStored(second.Name, []byte(second.YAML))
	if faults = append(faults, more...); len(faults) > 0 {
		return session.Unusable(faults)
	}
	var d api.Diff
	for _, c := range config.Diff(a, b) {
		d.Changes = append(d.Changes, api.Change{Op: c.Op, Class: c.Class, Name: c.Name, Attr: c.Attribute, From: c.Old, To: c.New})
	}
	d.Same = len(d.Changes) == 0
	if s.Form == session.FormJSON {
		return console.WriteJSON(s.Out, d)
	}
	s.PrintDiff(s.Out, d)
	return nil
}

// RestoreSnapshot activates a saved definition the way a file is applied: it verifies it and shows its plan first.
func RestoreSnapshot(ctx context.Context, s *session.Session, t *grammar.Target) error {
	if len(t.Names) != 2 || !strings.EqualFold(t.Names[0], "restore") {
		return exit.Fail(exit.Incorrect, "usage: clmgr manage snapshot restore NAME [CONFIGURE=no] [FORCE=yes]")
	}
	configure, force := true, s.Force
	for attr, to := range map[string]*bool{"CONFIGURE": &configure, "FORCE": &force} {
		if v, ok := s.Take(attr); ok {
			var err error
			if *to, err = cluster.ParseBool(v); err != nil {
				return exit.Fail(exit.Incorrect, "%s=%s: use yes or no", attr, v)
			}
		}
	}
	name := t.Names[1]
	what := "manage snapshot restore " + name
	s.Subject = session.Subject{Whole: true}
	short, cancel := s.Limited(ctx)
	defer cancel()
	x, err := s.Client.Snapshot(short, name)
	if err != nil {
		return err
	}
	text := api.DefinitionText{YAML: x.YAML, File: name}
	now, err := s.Client.Staged(short)
	if err != nil {
		return err
	}
	if err := s.CheckBase(now); err != nil {
		return err
	}
	if now.Staged {
		return exit.Fail(exit.Failed, "%s: there are staged changes, and a restore would discard them. First run clmgr sync cluster or clmgr undo", what)
	}
	plan, err := s.Plan(short, text)
	if err != nil {
		return err
	}
	if plan.Version != 0 && plan.Version != now.Version {
		return exit.Fail(exit.Failed, "%s: nothing was changed, because someone else is changing the definition right now. Try again", what)
	}
	if s.PlanOnly {
		return session.ShowPlanOnly(s, what, plan)
	}
	if s.Form != session.FormJSON {
		if err := s.ShowPlan(plan); err != nil {
			return err
		}
	}
	if !configure {
		return s.Say(session.Result{What: what, Result: "shown", Sentence: what + ": nothing was changed (CONFIGURE=no)"})
	}
	r, err := s.Client.Verify(short, api.VerifyRequest{YAML: x.YAML, File: name, Quick: true})
	if err != nil {
		return err
	}
	if r.Failed() {
		fmt.Fprint(s.Env.Stderr, session.ReportText(&r, session.Shown{}))
		if !force {
			return exit.Fail(exit.Failed, "%s: the verification found errors; nothing was changed (use FORCE=yes to continue anyway)", what)
		}
	}
	if err := s.Confirm(ctx, what, plan, name); err != nil {
		return err
	}
	s.Force = force
	reply, err := applyText(ctx, s, what, text, now)
	if err != nil {
		return err
	}
	return s.Changed(ctx, what, reply, "snapshot "+name+" is the active definition on all nodes")
}
