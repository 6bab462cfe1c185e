package session

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/goal"
)

// editAttempts bounds how often an edit is retried after a concurrent change.
const editAttempts = 20

// Definition reads the active definition.
func (s *Session) Definition(ctx context.Context) (*cluster.Definition, uint64, error) {
	text, err := s.Client.Definition(ctx)
	if err != nil {
		if api.CodeOf(err) == api.CodeNotConfigured {
			return nil, 0, noCluster(s)
		}
		return nil, 0, err
	}
	d, faults := DecodeStored("the active definition", []byte(text.YAML))
	if len(faults) > 0 {
		return nil, 0, fmt.Errorf("could not read the active definition; this clmgr may be older than the daemon: %w",
			&api.Error{Code: api.CodeInternal, Faults: faults})
	}
	return d, text.Version, nil
}

// Edit reads the definition, changes it, and sends it with its base version. It retries if that version is no longer
// the newest.
func (s *Session) Edit(ctx context.Context, what string, change func(*cluster.Definition) error) (api.Reply, error) {
	if own := change; s.Amend != nil {
		change = func(d *cluster.Definition) error { return s.Amend(d, own) }
	}
	var last *edited
	for attempt := 1; ; attempt++ {
		reply, mine, err := s.tryEdit(ctx, what, change, last)
		late := api.CodeOf(err) == api.CodeConflict || err == nil && reply.Refused != "" && s.isLate(ctx, mine)
		if !late || attempt == editAttempts || ctx.Err() != nil {
			if err == nil && reply.Refused == "" && mine != nil {
				for _, note := range mine.notes {
					s.Notice("%s", note)
				}
			}
			return reply, err
		}
		last = mine
	}
}

// Edition names a state of the definition, with what is staged.
func Edition(d api.Definition) string { return fmt.Sprint(d.Version, ".", d.StagedVersion) }

// CheckBase refuses to change another definition than the one that the user has seen.
func (s *Session) CheckBase(now api.Definition) error {
	if s.Base != "" && s.Base != Edition(now) {
		return exit.FailAs(api.CodeConflict, "nothing was changed, because someone else has changed the definition meanwhile (clmgr query audit shows who)")
	}
	return nil
}

// An edited records a change that was sent: its base definition and the intended result.
type edited struct {
	from, to *cluster.Definition
	version  api.Definition
	stops    string   // the interruptions that were announced
	notes    []string // on the defaults that were chosen
}

// isLate reports whether a change's base is no longer the newest definition, in which case the change may be retried on
// the newest.
func (s *Session) isLate(ctx context.Context, e *edited) bool {
	if e == nil {
		return false
	}
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	_, now, err := s.Editable(ctx)
	return err == nil && (now.Version != e.version.Version || now.StagedVersion != e.version.StagedVersion)
}

func (s *Session) tryEdit(ctx context.Context, what string, change func(*cluster.Definition) error, last *edited) (api.Reply, *edited, error) {
	whole := ctx
	ctx, cancel := s.Limited(whole)
	defer cancel()
	if st, err := s.Client.Status(ctx); err == nil && s.Before == nil {
		s.Before = &st
	}
	d, now, err := s.Editable(ctx)
	if err != nil {
		return api.Reply{}, nil, err
	}
	if err := s.CheckBase(now); err != nil {
		return api.Reply{}, nil, err
	}
	s.Staged = !s.Live && (now.Staged || s.Stage || d.Settings.Staged())
	before := d.Clone()
	if err := change(d); err != nil {
		s.WarnIfOld(ctx) // an object may be missing, or exist, only in an old definition
		return api.Reply{}, nil, err
	}
	notes, err := s.Complete(ctx, before, d)
	if err != nil {
		return api.Reply{}, nil, err
	}
	if d.Equal(before) && !s.PlanOnly {
		reply, err := s.nothingToDo(ctx, what, now)
		return reply, nil, err
	}
	if err := s.checkConcurrentChange(what, last, before); err != nil {
		return api.Reply{}, nil, err
	}
	text, err := Encode(d)
	if err != nil {
		return api.Reply{}, nil, cmp.Or(Problems(d), fmt.Errorf("could not write the definition: %w", err))
	}
	if last == nil { // a retry does not ask again
		if err := s.WeighOverlap(ctx, what, before, d, true); err != nil {
			return api.Reply{}, nil, err
		}
		ctx, cancel = s.Limited(whole) // the answer may have taken long
		defer cancel()
	}
	if s.PlanOnly {
		return api.Reply{}, nil, s.typedFaults(d, showEdit(ctx, s, what, string(text)))
	}
	shown := ""
	if last != nil {
		shown = last.stops
	}
	stops, err := s.weigh(ctx, what, string(text), shown)
	if err != nil {
		return api.Reply{}, nil, err
	}
	reply, err := s.SendDefinition(whole, what, api.DefinitionChange{YAML: string(text), BaseVersion: now.Version,
		Comment: what + modifiedAttributes(before, d), Force: s.Force, Stage: s.Staged, StagedVersion: now.StagedVersion})
	return reply, &edited{from: before, to: d, version: now, stops: stops, notes: notes}, s.typedFaults(d, err)
}

// modifiedAttributes names them for the audit log. It leaves out the values, which may hold a password.
func modifiedAttributes(before, after *cluster.Definition) string {
	var names []string
	for _, c := range config.Diff(before, after) {
		if c.Op == "modify" && !slices.Contains(names, c.Attribute) {
			names = append(names, c.Attribute)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return " (" + strings.Join(names, ", ") + ")"
}

// typedFaults rewrites the cluster's faults to name objects and attributes as they were typed, because the user has
// never seen the file whose keys they name. Programs get the keys.
func (s *Session) typedFaults(d *cluster.Definition, err error) error {
	e, ok := errors.AsType[*api.Error](err)
	if s.Form == FormJSON || !ok || len(e.Faults) == 0 {
		return err
	}
	out := *e
	out.Faults = nil
	for _, f := range e.Faults {
		out.Faults = append(out.Faults, api.Fault{Message: attribute.Typed(d, cluster.Problem{Path: f.Key, Text: f.Message}).Error()})
	}
	return &out
}

// checkConcurrentChange handles a change that lost a race. It reports what another user has changed meanwhile, and
// refuses if both changes concern the same thing. A change that was confirmed to its author stays until someone who
// knows about it overrides it.
func (s *Session) checkConcurrentChange(what string, last *edited, now *cluster.Definition) error {
	if last == nil {
		return nil
	}
	theirs := config.Diff(last.from, now)
	if len(theirs) == 0 {
		return nil // staged, synced or undone meanwhile, to the same effect
	}
	same := false
	for _, mine := range config.Diff(last.from, last.to) {
		same = same || slices.ContainsFunc(theirs, func(o config.Change) bool {
			whole := mine.Op != "modify" || o.Op != "modify" // an object that is added, removed or moved, with all its attributes
			return o.Class == mine.Class && o.Name == mine.Name && (whole || o.Attribute == mine.Attribute && !s.changesElements(mine))
		})
	}
	if same && !s.Force {
		return exit.FailAs(api.CodeConflict, "%s: not done, because someone else has just changed the same (clmgr query audit shows who):\n%s\nRepeat "+
			"the command if you still want your change",
			what, ChangeLines(theirs))
	}
	s.Warn("someone else has just changed the definition, too. Both changes are kept. The other change: %s", strings.ReplaceAll(ChangeLines(theirs), "\n", "; "))
	return nil
}

// changesElements reports whether a change comes from += or -=, which keep whatever else the list has by now.
func (s *Session) changesElements(c config.Change) bool {
	class, err := attribute.FindClass(c.Class)
	if err != nil {
		return false
	}
	// A list can be another object's attribute too: APPLICATIONS of a monitor are MONITORS of the applications.
	byElement := func(a attribute.Assignment) bool { return a.Op != "" }
	replaces := func(a attribute.Assignment) bool {
		return a.Op == "" && class.Attribute(a.Attribute) == class.Attribute(c.Attribute)
	}
	list := class.Attribute(c.Attribute)
	return list != nil && list.IsList() && slices.ContainsFunc(s.Set, byElement) && !slices.ContainsFunc(s.Set, replaces)
}

// ChangeLines shows changes, one on a line.
func ChangeLines(list []config.Change) string {
	lines := make([]string, 0, len(list))
	for _, c := range list {
		lines = append(lines, changeLine(api.Change{Op: c.Op, Class: c.Class, Name: c.Name, Attr: c.Attribute, From: c.Old, To: c.New}))
	}
	return strings.Join(lines, "\n")
}

// SendDefinition sends a change, retrying as needed.
func (s *Session) SendDefinition(ctx context.Context, what string, c api.DefinitionChange) (api.Reply, error) {
	c.ID = client.NewID()
	return s.Heed(ctx, what, func(ctx context.Context, strict bool) (api.Reply, error) {
		c.Strict = strict && !c.Stage
		return s.Client.SetDefinition(ctx, c)
	})
}

// Problems validates a changed definition locally, before the cluster does, so that the messages refer to what was
// typed.
func Problems(d *cluster.Definition) error { return refusal(d, d.Validate()) }

// refusal returns the error for the problems of a changed definition, or nil if there are none.
func refusal(d *cluster.Definition, list []cluster.Problem) error {
	if len(list) == 0 {
		return nil
	}
	lines := make([]error, 0, len(list))
	for _, p := range list {
		lines = append(lines, attribute.Typed(d, p))
	}
	return exit.Fail(exit.NotFound, "nothing was changed:\n%w", errors.Join(lines...))
}

// A Subject is the part of the definition that a command is about.
type Subject struct {
	Names []string // of the objects that the command names
	Whole bool     // the command gives the whole definition
}

func (s Subject) covers(name string) bool { return s.Whole || slices.Contains(s.Names, name) }

// Changed completes a change of the definition. It waits until this node has it and the cluster has acted on it, and
// checks that it put no group into ERROR.
func (s *Session) Changed(ctx context.Context, what string, reply api.Reply, sentence string) error {
	if s.Staged {
		return s.isStaged(what, reply)
	}
	if groups := s.failedBefore(ctx, reply); len(groups) > 0 {
		g := goal.ClearGoal(s.Before, groups)
		g.Done = func(*api.Status) string { return sentence + "; the change had failed before, and is finished now" }
		return s.Do(ctx, what, api.Request{Op: api.OpClear, Groups: groups}, g)
	}
	version := reply.DefinitionVersion
	inError, busy := map[string]bool{}, map[string]bool{}
	if s.Before != nil {
		for i := range s.Before.Groups {
			g := &s.Before.Groups[i]
			inError[g.Name] = len(goal.ErrorsOf(s.Before, g)) > 0
			busy[g.Name] = busyWithOtherWork(g, s.Subject)
		}
	}
	ours := func(c *api.InstanceChange) bool { return c.Version == version }
	return s.Finish(ctx, what, reply, goal.Goal{
		Calm: !reply.Already,
		Missing: func(st *api.Status) []string {
			var out []string
			if st.Cluster.DefinitionVersion < version {
				out = append(out, fmt.Sprintf("waiting for this node to receive the new definition: it has version %d of %d", st.Cluster.DefinitionVersion, version))
			}
			if !reply.Already {
				out = slices.Concat(out, goal.Unsettled(st), goal.FirstChecks(st))
			}
			for i := range st.Groups {
				if g := &st.Groups[i]; !inError[g.Name] && !reply.Already {
					if !busy[g.Name] {
						out = append(out, s.harmTo(st, g)...)
					}
					out = append(out, goal.ChangesNow(g, ours)...)
				}
			}
			return out
		},
		Done: func(st *api.Status) string {
			out := sentence
			for i := range st.Groups {
				g := &st.Groups[i]
				switch later := goal.ChangesOf(g, func(_ *api.Instance, c *api.InstanceChange) bool { return ours(c) }); {
				case len(later) == 0 || reply.Already:
				case g.Suspended:
					out += "; group " + g.Name + " is suspended and was not touched. It is changed when you run: clmgr resume resource_group " + g.Name
				default:
					out += "; still to be done, when the node can be reached or manages the group again: " + strings.Join(later, "; ")
				}
			}
			failures := slices.Concat(goal.NewFailures(s.Before, st), goal.NewLacks(s.Before, st), goal.KeptAddresses(s.Before, st))
			if len(failures) > 0 && !reply.Already {
				out += "\nBut " + strings.Join(failures, "; ")
			}
			return out
		},
		Failed: func(st *api.Status) string {
			if len(goal.FirstChecks(st)) > 0 {
				return "" // that wait ends by itself
			}
			var out []string
			for i := range st.Groups {
				g := &st.Groups[i]
				if len(goal.ChangesNow(g, func(c *api.InstanceChange) bool { return ours(c) && goal.Untried(c) })) > 0 {
					return "" // in progress
				}
				out = append(out, goal.ChangesNow(g, ours)...)
			}
			for i := range st.Groups {
				if g := &st.Groups[i]; !inError[g.Name] && !busy[g.Name] {
					out = append(out, s.harmTo(st, g)...)
				}
			}
			if len(out) == 0 {
				return fmt.Sprintf("the cluster is %s, but this node has not received version %d of the definition", st.Cluster.State, version)
			}
			if slices.ContainsFunc(st.Groups, func(g api.Group) bool { return len(goal.ChangesNow(&g, ours)) > 0 }) {
				out[len(out)-1] += ". Repair the cause and repeat the command, or change the definition back"
			}
			return "the definition was changed, but then " + strings.Join(health.Condense(st, out), "; ")
		},
	})
}

// harmTo says where a group is in ERROR, or does not serve although the change has started it.
func (s *Session) harmTo(st *api.Status, g *api.Group) []string {
	if goal.StartedSince(s.Before, g) {
		return append(goal.ErrorsOf(st, g), goal.NotServing(st, g, "")...)
	}
	return goal.ErrorsOf(st, g)
}

// busyWithOtherWork reports whether a group that the command does not name was already starting or stopping. If that
// fails, as when a broken group is tried again, the change is not the cause.
func busyWithOtherWork(g *api.Group, subject Subject) bool {
	return !slices.Contains(subject.Names, g.Name) && slices.ContainsFunc(g.Instances, func(i api.Instance) bool {
		return i.State == api.GroupAcquiring || i.State == api.GroupReleasing
	})
}

// failedBefore lists the groups in which a command that now changes nothing failed when it was first run. The command
// names the group or the resource, or gives the whole definition.
func (s *Session) failedBefore(ctx context.Context, reply api.Reply) []string {
	if !reply.Already {
		return nil
	}
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	st, err := s.Client.Status(ctx)
	if err != nil {
		return nil // the wait that follows reports it
	}
	s.Before = &st
	var out []string
	for i := range st.Groups {
		g := &st.Groups[i]
		meant := func(c *api.InstanceChange) bool {
			_, resource, _ := strings.Cut(c.Resource, " ")
			return c.Failed != "" && (s.Subject.covers(g.Name) || s.Subject.covers(resource))
		}
		if len(goal.ChangesNow(g, meant)) > 0 {
			out = append(out, g.Name)
		}
	}
	return out
}

// ReadFile reads a cluster file, of bounded size.
func (s *Session) ReadFile(name string) (api.DefinitionText, error) {
	r := s.Env.Stdin
	shown := "standard input"
	if name != "-" {
		f, err := os.Open(name)
		if err != nil {
			return api.DefinitionText{}, exit.Fail(exit.NotFound, "%w", err)
		}
		defer func() { _ = f.Close() }()
		r, shown = f, name
	}
	b, err := io.ReadAll(io.LimitReader(r, api.MaxDefinition+1))
	if err != nil {
		return api.DefinitionText{}, exit.Fail(exit.NotFound, "could not read %s: %w", shown, err)
	}
	if len(b) > api.MaxDefinition {
		return api.DefinitionText{}, exit.Fail(exit.NotFound, "%s is too long for a cluster file: it has more than %d bytes", shown, api.MaxDefinition)
	}
	return api.DefinitionText{YAML: string(b), File: shown}, nil
}

// CheckedFile reads a cluster file and finds all its errors.
func (s *Session) CheckedFile(name string) (api.DefinitionText, error) {
	text, err := s.ReadFile(name)
	if err != nil {
		return text, err
	}
	if _, faults := Decode(text.File, []byte(text.YAML)); len(faults) > 0 {
		return text, Unusable(faults)
	}
	return text, nil
}

// Unusable returns the error for a file with faults. It lists each with its position, and says that nothing was done.
func Unusable(faults []api.Fault) error {
	e := &api.Error{Code: api.CodeInvalid, Faults: faults}
	n := "1 error"
	if len(faults) > 1 {
		n = fmt.Sprintf("%d errors", len(faults))
	}
	return exit.Fail(exit.NotFound, "%w\n%s; nothing was changed", e, n)
}

// PrintDiff prints changes and what they do to running groups.
func (s *Session) PrintDiff(w io.Writer, d api.Diff) {
	if d.Same {
		fmt.Fprintln(w, "no difference")
		for _, e := range d.Effects {
			fmt.Fprintln(w, console.Printable("=> "+e))
		}
		return
	}
	for _, c := range d.Changes {
		fmt.Fprintln(w, console.Printable(changeLine(c)))
	}
	for _, e := range d.Effects {
		fmt.Fprintln(w, console.Printable("=> "+e))
	}
	for _, name := range d.Untried {
		fmt.Fprintln(w, console.Printable("=> condition "+name+" has not been tried yet; if it fails, its groups may move or stop"))
	}
	for _, e := range d.Disruptive {
		fmt.Fprintln(w, console.Printable("!! "+e))
	}
}

// PrintRefusal prints why the change that a diff shows would be refused, if it would.
func PrintRefusal(w io.Writer, d api.Diff) {
	if d.Refused == "" {
		return
	}
	for line := range strings.SplitSeq("This would be refused: "+d.Refused, "\n") {
		fmt.Fprintln(w, console.Printable(line))
	}
}

func changeLine(c api.Change) string {
	object := c.Class + " " + c.Name
	switch {
	case c.Op == "add" && c.Attr == "":
		return "+ " + object
	case c.Op == "add":
		return fmt.Sprintf("+ %s %s: %q", object, c.Attr, c.To)
	case c.Op == "delete":
		return "- " + object
	case c.Op == "reorder":
		return fmt.Sprintf("~ %s order: %s -> %s", object, c.From, c.To)
	}
	return fmt.Sprintf("~ %s %s: %q -> %q", object, c.Attr, c.From, c.To)
}

// Editable reads the base for the next change: the staged definition if there is one, else the active one.
func (s *Session) Editable(ctx context.Context) (*cluster.Definition, api.Definition, error) {
	read := s.Client.Staged
	if s.Live {
		read = s.Client.Definition
	}
	text, err := read(ctx)
	if err != nil {
		if api.CodeOf(err) == api.CodeNotConfigured {
			return nil, text, noCluster(s)
		}
		return nil, text, err
	}
	if s.lastRead == nil || s.lastText != text.YAML {
		d, faults := DecodeStored("the definition", []byte(text.YAML))
		if len(faults) > 0 {
			return nil, text, fmt.Errorf("could not read the definition; this clmgr may be older than the daemon: %w", &api.Error{Code: api.CodeInternal, Faults: faults})
		}
		s.lastRead, s.lastText = d, text.YAML
	}
	return s.lastRead.Clone(), text, nil
}

// isStaged completes a change that awaits a sync, and so has no effect to wait for.
func (s *Session) isStaged(what string, reply api.Reply) error {
	if reply.Refused != "" {
		return exit.Refused(what, reply.Refused)
	}
	sentence := what + ": staged. clmgr diff shows the staged changes, clmgr sync cluster activates them, clmgr undo discards them"
	if reply.Already {
		sentence = what + ": nothing changes"
	}
	return s.Say(Result{What: what, Result: "staged", Index: reply.Index, Sentence: sentence, Changed: !reply.Already})
}
