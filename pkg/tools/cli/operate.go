package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/goal"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

func oneOf(attr, v string, allowed ...string) (string, error) {
	for _, a := range allowed {
		if strings.EqualFold(v, a) {
			return a, nil
		}
	}
	return "", exit.Fail(exit.Incorrect, "%s=%s: use one of %s%s", attr, v, strings.Join(allowed, ", "), cluster.DidYouMean(strings.ToLower(v), allowed))
}

// serviceNodes returns the nodes named in a start or stop of services. An empty list means all.
func serviceNodes(ctx context.Context, s *session.Session, t *grammar.Target, op api.Op) ([]string, *api.Status, error) {
	var nodes []string
	if t.Class.Name == "node" {
		nodes = t.Names
	} else if t.Class.Name == "site" {
		var err error
		if nodes, err = nodesOfSites(ctx, s, t.Names); err != nil {
			return nil, nil, err
		}
	} else if v, ok := s.Take("NODES"); ok {
		if nodes = cluster.SplitList(v); len(nodes) == 0 {
			return nil, nil, exit.Fail(exit.Missing, "NODES= is empty; name at least one node")
		}
	}
	st, err := s.Look(ctx, nil, nodes)
	if err != nil {
		return nil, nil, err
	}
	return nodes, st, cmp.Or(t.ClusterName(st), goal.RefuseWitness(st, t.What(), string(op), nodes))
}

func startServices(ctx context.Context, s *session.Session, t *grammar.Target) error {
	r := api.Request{Op: api.OpStart, Manage: api.ManageAuto}
	if v, ok := s.Take("MANAGE"); ok {
		m, err := oneOf("MANAGE", v, api.ManageAuto, api.ManageManual)
		if err != nil {
			return err
		}
		r.Manage = m
	}
	switch o := strings.ToLower(s.Options["o"]); o {
	case "home":
		r.Placement = api.PlacementHome
	case "", "available":
	case "manual":
		r.Manage = api.ManageManual
	default:
		return exit.Fail(exit.Incorrect, "option -o: %q is not valid; use home, available or manual (or json for the output)", s.Options["o"])
	}
	nodes, before, err := serviceNodes(ctx, s, t, r.Op)
	if err != nil {
		return err
	}
	r.Nodes = nodes
	if err := s.Do(ctx, t.What(), r, goal.StartGoal(nodes, before, r)); err != nil {
		return err
	}
	warnUnformatted(ctx, s)
	return s.WithConcerns(ctx, nil)
}

// warnUnformatted gives a script the warning that a terminal shows anyway: two running nodes would not survive the loss
// of one.
func warnUnformatted(ctx context.Context, s *session.Session) {
	if s.Env.Columns > 0 && s.Form == session.FormText || s.NoWait {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second) // this is optional
	defer cancel()
	if st, err := s.Client.Status(ctx); err == nil && len(st.Nodes) == 2 && st.Cluster.Repository == nil && st.Cluster.Quorum.Risk != "" {
		s.Warn("%s", st.Cluster.Quorum.Risk)
	}
}

func stopServices(ctx context.Context, s *session.Session, t *grammar.Target) error {
	r := api.Request{Op: api.OpStop, Manage: api.ManageOffline}
	v, byAttr := s.Take("MANAGE")
	if byAttr {
		m, err := oneOf("MANAGE", v, api.ManageOffline, api.ManageMove, api.ManageUnmanage)
		if err != nil {
			return err
		}
		r.Manage = m
	}
	if w, ok := s.Options["m"]; ok {
		m, err := grammar.ModeOf("m", w, grammar.StopModes)
		if err != nil {
			return err
		}
		if byAttr && m != r.Manage {
			return exit.Fail(exit.Incorrect, "%s: -m %s and MANAGE=%s contradict each other", t.What(), w, v)
		}
		r.Manage = m
	}
	nodes, st, err := serviceNodes(ctx, s, t, r.Op)
	if err != nil {
		return err
	}
	r.Nodes = nodes
	if word := t.ClassWord; st.Group(word) != nil && t.Class.Name == "cluster" && len(t.Names) == 0 { // clmgr stop GROUP looks the same
		text := fmt.Sprintf("%q means the whole cluster here. For the group, run clmgr offline resource_group %[1]s.", word)
		if s.PlanOnly {
			s.Warn("%s", text)
		} else if err := s.Consent(ctx, text, t.What()); err != nil {
			return err
		}
	}
	session.Announce(ctx, s, r)
	warnOfLastCopy(s, st, r)
	warnOfNeededVote(ctx, s, r)
	if err := confirmStranded(ctx, s, t.What(), r); err != nil {
		return err
	}
	return s.Do(ctx, t.What(), r, goal.LeaveGoal(st, nodes, r.Manage))
}

// groupsAndNode reads the groups of a request, and the attribute NODE or NODES (one node).
func groupsAndNode(ctx context.Context, s *session.Session, t *grammar.Target) (*api.Status, string, error) {
	node, _ := s.Take("NODE")
	node = strings.TrimSpace(node)
	var nodes []string
	if node != "" {
		nodes = []string{node}
	}
	st, err := s.Look(ctx, t.Names, nodes)
	return st, node, err
}

func onlineGroups(ctx context.Context, s *session.Session, t *grammar.Target) error {
	if glass, err := breakGlass(ctx, s, t, "start"); glass || err != nil {
		return err
	}
	st, node, err := groupsAndNode(ctx, s, t)
	if err != nil {
		return err
	}
	if done, err := toSite(ctx, s, t, st, api.Request{Op: api.OpOnline, Groups: t.Names, Node: node}); done {
		return err
	}
	if named := goal.Sources(st, t.Names, node); len(named) > 0 && s.PlanOnly {
		s.Notice("this would make the data on %s the source of %s", node, console.Join(named))
	}
	return s.Do(ctx, t.WhatOf(node), api.Request{Op: api.OpOnline, Groups: t.Names, Node: node}, goal.SourceGoal(st, t.Names, node))
}

func moveGroups(ctx context.Context, s *session.Session, t *grammar.Target) error {
	children, restart := s.Take("CHILDREN")
	if restart {
		if _, err := oneOf("CHILDREN", children, "restart"); err != nil {
			return err
		}
	}
	st, node, err := groupsAndNode(ctx, s, t)
	if err != nil {
		return err
	}
	r := api.Request{Op: api.OpMove, Groups: t.Names, Node: node, RestartChildren: restart}
	if done, err := toSite(ctx, s, t, st, r); done {
		return err
	}
	if node == "" {
		return exit.Fail(exit.Missing, "%s needs NODE=node; usage: %s", t.What(), t.Usage())
	}
	session.Announce(ctx, s, r)
	return s.Do(ctx, t.WhatOf(node), r, goal.MoveGoal(st, t.Names, node))
}

func offlineGroups(ctx context.Context, s *session.Session, t *grammar.Target) error {
	if glass, err := breakGlass(ctx, s, t, "stop"); glass || err != nil {
		return err
	}
	_, node, err := groupsAndNode(ctx, s, t)
	if err != nil {
		return err
	}
	groups := t.Names
	r := api.Request{Op: api.OpOffline, Groups: groups, Node: node}
	session.Announce(ctx, s, r)
	return s.Do(ctx, t.WhatOf(node), r, goal.OfflineGoal(groups, node))
}

func unsetPriority(ctx context.Context, s *session.Session, t *grammar.Target) error {
	groups := append(t.Names, cluster.SplitList(s.Options["g"])...)
	if len(groups) == 0 {
		return exit.Fail(exit.Missing, "%s needs a group; usage: %s", t.What(), t.Usage())
	}
	t.Names = groups
	if _, err := s.Look(ctx, groups, nil); err != nil {
		return err
	}
	return s.Do(ctx, t.WhatOf(""), api.Request{Op: api.OpUnsetPriority, Groups: groups}, goal.Goal{
		Calm: true,
		Missing: func(st *api.Status) []string {
			out := goal.Unsettled(st)
			for _, name := range groups {
				if g := st.Group(name); g != nil && g.Override != nil {
					out = append(out, name+" still prefers "+g.Override.Node+" because an operator chose it")
				}
			}
			return out
		},
		Done: func(st *api.Status) string {
			return "removed the operator's choice of a node for " + console.Join(groups) + "; " + goal.GroupsAre(st, groups)
		},
	})
}

func clearGroups(ctx context.Context, s *session.Session, t *grammar.Target) error {
	before, err := s.Look(ctx, t.Names, nil)
	if err != nil {
		return err
	}
	return s.Do(ctx, t.WhatOf(""), api.Request{Op: api.OpClear, Groups: t.Names}, goal.ClearGoal(before, t.Names))
}

func clearNode(ctx context.Context, s *session.Session, t *grammar.Target) error {
	node := t.Name()
	if _, err := s.Look(ctx, nil, []string{node}); err != nil {
		return err
	}
	return s.Do(ctx, t.WhatOf(""), api.Request{Op: api.OpClear, Node: node}, goal.ClearNodeGoal(node))
}

func suspendGroups(ctx context.Context, s *session.Session, t *grammar.Target) error {
	if _, err := s.Look(ctx, t.Names, nil); err != nil {
		return err
	}
	return s.Do(ctx, t.WhatOf(""), api.Request{Op: api.OpSuspend, Groups: t.Names}, goal.FlagGoal(t.Names, true, "suspended"))
}

func resumeGroups(ctx context.Context, s *session.Session, t *grammar.Target) error {
	before, err := s.Look(ctx, t.Names, nil)
	if err != nil {
		return err
	}
	return s.Do(ctx, t.WhatOf(""), api.Request{Op: api.OpResume, Groups: t.Names}, goal.ResumeGoal(before, t.Names))
}

func unmanageGroups(ctx context.Context, s *session.Session, t *grammar.Target) error {
	if _, err := s.Look(ctx, t.Names, nil); err != nil {
		return err
	}
	return s.Do(ctx, t.WhatOf(""), api.Request{Op: api.OpUnmanage, Groups: t.Names}, goal.ManagedGoal(t.Names, false))
}

func manageGroups(ctx context.Context, s *session.Session, t *grammar.Target) error {
	if _, err := s.Look(ctx, t.Names, nil); err != nil {
		return err
	}
	return s.Do(ctx, t.WhatOf(""), api.Request{Op: api.OpManage, Groups: t.Names}, goal.ManagedGoal(t.Names, true))
}

func confirmNodeDown(ctx context.Context, s *session.Session, t *grammar.Target) error {
	node := t.Name()
	st, err := s.Look(ctx, nil, []string{node})
	if err != nil {
		return err
	}
	if err := s.Sure(fmt.Sprintf("%s. You confirm that it is down: its power is off, or it cannot reach the shared disks. If it still runs, "+
		"two nodes may use the same file systems and addresses.", goal.NodeIs(st, node)), "confirm node_down "+node); err != nil {
		return err
	}
	return s.Do(ctx, t.WhatOf(""), api.Request{Op: api.OpConfirmDown, Node: node}, goal.ConfirmGoal(node))
}

// replaceRepository switches to another formatted volume, waits until it votes if a vote is expected, and then removes
// the old one from the definition.
func replaceRepository(ctx context.Context, s *session.Session, t *grammar.Target) error {
	r := api.Request{ID: client.NewID(), Op: api.OpReplace, Repository: t.Name(), Force: s.Force}
	st, err := s.Look(ctx, nil, nil)
	if err != nil {
		return err
	}
	d, _, err := s.Definition(ctx)
	if err != nil {
		return err
	}
	if t.Name() != "" && !slices.ContainsFunc(d.Repositories, func(r cluster.Repository) bool { return r.Name == t.Name() }) {
		return exit.Fail(exit.NotFound, "there is no repository %s. Run clmgr add repository %s DEVICE=..., then clmgr format repository %s", t.Name(), t.Name(), t.Name())
	}
	what, before := strings.TrimSpace("replace repository "+t.Name()), ""
	if st.Cluster.Repository != nil {
		before = st.Cluster.Repository.Name
	}
	reply, err := session.Send(ctx, s, what, func(ctx context.Context) (api.Reply, error) { return s.Client.Do(ctx, r) })
	if err != nil {
		return err
	}
	done := reply.Sentence
	if reply.Refused == "" && !reply.Already && !s.NoWait {
		st, err := s.Await(ctx, what, reply, goal.Goal{Missing: func(st *api.Status) []string {
			if now := st.Cluster.Repository; now == nil || now.Name == before {
				return []string{"waiting for this node to use the new volume"}
			} else if len(now.Leaving) > 0 {
				return []string{"waiting for the old volume to lose its vote"}
			}
			return goal.VoteMissing(st)
		}, Failed: goal.NeverHopeless})
		if err != nil {
			return err
		}
		left, err := dropRepository(ctx, s, what, before)
		if err != nil {
			return err
		}
		done = reply.Sentence + "; " + st.Cluster.Repository.Sentence + left
	}
	return s.Finish(ctx, what, reply, goal.Goal{Missing: func(*api.Status) []string { return nil }, Done: func(*api.Status) string { return done }})
}

// dropRepository removes a volume that is no longer in use from the definition. left is the message that reports this.
func dropRepository(ctx context.Context, s *session.Session, what, name string) (left string, err error) {
	was := s.Live
	s.Live = true // never staged: it completes the replacement
	defer func() { s.Live = was }()
	_, err = s.Edit(ctx, what, func(d *cluster.Definition) error {
		d.Repositories = slices.DeleteFunc(d.Repositories, func(r cluster.Repository) bool { return r.Name == name })
		return nil
	})
	if err != nil {
		return "", fmt.Errorf("%s: the new volume is in use, but %s could not be removed from the definition. Delete it yourself: %w", what, name, err)
	}
	return "; " + name + " was removed from the definition", nil
}

func explain(ctx context.Context, s *session.Session, t *grammar.Target) error {
	names := t.Names
	st, err := s.Look(ctx, nil, nil)
	if err != nil {
		return err
	}
	// `explain resource_group app_rg` is what the grammar of the other actions suggests.
	if len(names) == 2 && st.Group(names[0]) == nil {
		if c, err := attribute.FindClass(names[0]); err == nil && c.Name == "resource_group" {
			names = names[1:]
		}
	}
	if n := st.Node(names[len(names)-1]); n != nil && st.Group(names[0]) == nil && (len(names) == 1 || strings.EqualFold(names[0], "node")) {
		return explainNode(ctx, s, st, n)
	}
	group, node := names[0], ""
	if all := slices.Concat(goal.GroupNames(st), goal.NodeNames(st)); len(names) == 1 && len(st.Nodes) > 0 && !slices.Contains(all, group) {
		return exit.Fail(exit.NotFound, "there is no resource group %q, and no such node%s", group, cluster.DidYouMean(group, all))
	}
	var nodes []string
	if len(names) == 2 {
		node = names[1]
		nodes = []string{node}
	}
	if _, err := s.Look(ctx, []string{group}, nodes); err != nil {
		return err
	}
	e, err := s.Client.Explain(ctx, group, node)
	if err != nil {
		return err
	}
	if s.Form == session.FormJSON {
		return console.WriteJSON(s.Out, e)
	}
	if st.Cluster.Stale() {
		s.Warn("%s", goal.Staleness(&st.Cluster))
	}
	said := ""
	say := func(line string) {
		if !s.Verbose {
			line, said = health.Once(said, line), said+line+"\n"
		}
		fmt.Fprintln(s.Out, line)
	}
	for _, sentence := range e.Sentences {
		say(s.Env.Sentence(sentence))
	}
	width := 10
	if g := st.Group(group); g != nil && g.Copies != nil {
		width = len("ACQUIRING SECONDARY")
	}
	for _, v := range e.Nodes {
		can := "cannot take it"
		if v.Can {
			can = "can take it"
		}
		state := v.State
		if i := goal.Instance(st, group, v.Node); i != nil { // shows UNKNOWN if this node cannot know
			if state = i.State; i.Secondary != "" {
				state = i.Text()
			}
		}
		say(fmt.Sprintf("  %-15s %-*s %s%s", v.Node, width, state, can, goal.InBrackets(s.Env.Sentence(v.Reason))))
		if v.Copy != "" && v.Reason != v.Copy {
			fmt.Fprintf(s.Out, "  %-15s %-*s %s\n", "", width, "", s.Env.Sentence(v.Copy))
		}
	}
	if s.Verbose {
		for _, line := range s.Evidence(ctx, group) {
			fmt.Fprintln(s.Out, line)
		}
	}
	return s.WithConcerns(ctx, nil)
}

func simulate(ctx context.Context, s *session.Session, t *grammar.Target) error {
	if s.Env.Simulate == nil {
		return exit.Fail(exit.Failed, "this clmgr was built without simulate")
	}
	sim := session.Simulation{File: t.Name(), JSON: s.Form == session.FormJSON, Client: s.Client, Stdin: s.Env.Stdin, Stdout: s.Out, Stderr: s.Env.Stderr}
	if t.Name() == "" {
		return exit.Fail(exit.Missing, "%s needs a file, or --live with steps; usage: %s", t.What(), t.Usage())
	}
	if _, live := s.Options["live"]; live {
		sim.File, sim.Live = "", t.Names
	} else {
		sim.Steps = t.Names[1:]
	}
	for _, step := range sim.Steps {
		if len(strings.Fields(step)) < 2 {
			return exit.Fail(exit.Incorrect, "%s takes one file, and then steps in quotes, such as 'crash node1', but %q is not a step; usage: %s",
				t.What(), step, t.Usage())
		}
	}
	if status := s.Env.Simulate(ctx, sim); status != exit.OK {
		return exit.Silently(status)
	}
	return nil
}
