package define

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/checks/readiness"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// Before a definition is accepted, each agent or unit that it adds or changes is checked by the nodes that may run it,
// so that an unusable one is refused before anything is stopped. A node that does not answer causes no refusal, because
// a cluster can be changed while a node is down. When it is back, its own checks report the fault.

const (
	fitLimit   = 10 * time.Second // for the other nodes to answer
	agentLimit = 7 * time.Second  // for an agent; a timeout causes no refusal
)

// fitRequest asks a node to check applications.
type fitRequest struct {
	Controllers []cluster.ApplicationController `json:"controllers"`
	// Routed names the addresses whose ROUTED_BY is to be checked.
	Routed []string `json:"routed,omitempty"`
	// Definition is the new one, Node is the node that is asked, and Running are the resources that run there. Without
	// a definition, the applications are checked as if they were in no group.
	Definition *cluster.Definition `json:"definition,omitempty"`
	Node       string              `json:"node,omitempty"`
	Running    map[string]bool     `json:"running,omitempty"`
	// Former has an entry for each application whose agent is new to its group: the agent that it replaces, or "". It is
	// empty if the change is forced.
	Former map[string]string `json:"former,omitempty"`
}

// fitAnswer lists the faults by application name.
type fitAnswer struct {
	Faults map[string]string `json:"faults,omitempty"`
	// Lacks lists the ungrouped applications that this node cannot run. That is a fault only if no node can.
	Lacks map[string]string `json:"lacks,omitempty"`
}

// lookAtFit checks applications on this node.
func lookAtFit(ctx context.Context, executors executor.Registry, q fitRequest) fitAnswer {
	ctx, cancel := context.WithTimeout(ctx, agentLimit)
	defer cancel()
	out := fitAnswer{Faults: map[string]string{}, Lacks: map[string]string{}}
	grouped := map[string]bool{}
	for i := range q.Controllers {
		if a := &q.Controllers[i]; groupOf(q.Definition, a.Name) != nil {
			grouped[a.Name] = true
			out.addUmbrella(ctx, executors, q, a)
		} else {
			out.addUngrouped(ctx, executors, a)
		}
	}
	for _, label := range q.Routed {
		grouped[label] = true
	}
	if len(grouped) == 0 || q.Definition == nil {
		return out
	}
	c := readiness.NewChecker(ctx, q.Definition, q.Node, executors, q.Running)
	for _, f := range c.Agents(ctx, true, func(name string) bool { return grouped[name] }) {
		if f.Kind == readiness.NotReady && !f.Waived(q.Definition, q.Node, time.Now()) {
			out.Faults[f.Resource.Name] = f.Why
		}
	}
	return out
}

// addUngrouped checks an application that is in no group yet. Its files may lie on a file system that is defined later,
// so only the agent or unit itself is checked.
func (out fitAnswer) addUngrouped(ctx context.Context, executors executor.Registry, a *cluster.ApplicationController) {
	r := executor.Resource{Kind: executor.KindOf(a), Name: a.Name, App: a}
	var err error
	fitter, isAgent := executors[r.Kind].(executor.Fitter)
	if isAgent {
		err = fitter.Fit(ctx, r)
	} else if x := executors[r.Kind]; x != nil && a.Agent != "" {
		err = x.Validate(ctx, r)
	}
	missing, isMissing := errors.AsType[*executor.MissingError](err)
	switch {
	case err == nil, ctx.Err() != nil:
	case isMissing && missing.Path != "" && (!isAgent || behindLink(missing.Path)):
	case isAgent && !isMissing:
		out.Faults[a.Name] = err.Error()
	default:
		out.Lacks[a.Name] = err.Error()
	}
}

// addUmbrella refuses a unit that only starts others, if nothing would notice their failure, or if it replaces its only
// part. That part has been taken from its umbrella for the cluster, so it would not start again.
func (out fitAnswer) addUmbrella(ctx context.Context, executors executor.Registry, q fitRequest, a *cluster.ApplicationController) {
	former, isNew := q.Former[a.Name]
	x, ok := executors[executor.KindOf(a)].(executor.Preflighter)
	if !isNew || !ok {
		return
	}
	p := x.Preflight(ctx, executor.Resource{Kind: executor.KindOf(a), Name: a.Name, App: a})
	watched := slices.ContainsFunc(q.Definition.MonitorsOf(a), func(m cluster.ApplicationMonitor) bool { return m.Type != "agent" })
	if p.Umbrella && (!watched || len(p.Instead) == 1 && sameAgent(former, p.Instead[0])) {
		out.Faults[a.Name] = fmt.Sprintf("application %s: %s. Use AGENT=%s, or override this with -f", a.Name, p.Why,
			strings.ReplaceAll(strings.Join(p.Instead, " or AGENT="), ".service", ""))
	}
}

// sameAgent reports whether two spellings name one agent.
func sameAgent(a, b string) bool {
	x, _ := cluster.ParseAgent(a) // what is no agent equals no agent
	y, _ := cluster.ParseAgent(b)
	return x == y
}

// formerAgents returns the Former of a fitRequest.
func formerAgents(before, d *cluster.Definition) map[string]string {
	former := map[string]string{}
	for _, a := range d.ApplicationControllers {
		if groupOf(before, a.Name) == nil {
			former[a.Name] = ""
		} else if old := before.ApplicationController(a.Name).Agent; !sameAgent(old, a.Agent) {
			former[a.Name] = old
		}
	}
	return former
}

// behindLink reports whether a file or its directory is a symbolic link.
func behindLink(path string) bool {
	_, errFile := os.Readlink(path)
	_, errDir := os.Readlink(filepath.Dir(path))
	return errFile == nil || errDir == nil
}

func groupOf(d *cluster.Definition, application string) *cluster.ResourceGroup {
	if d == nil {
		return nil
	}
	for i := range d.ResourceGroups {
		if slices.Contains(d.ResourceGroups[i].Applications, application) {
			return &d.ResourceGroups[i]
		}
	}
	return nil
}

// newFor lists the agents and units that are new or changed for a node in the new definition. An existing fault must
// not block other changes.
func newFor(node string, before, d *cluster.Definition) fitRequest {
	var q fitRequest
	for i := range d.ApplicationControllers {
		a := &d.ApplicationControllers[i]
		if a.Agent == "" || !d.MayRun(node, a.Name) {
			continue
		}
		var old *cluster.ApplicationController
		if before != nil {
			old = before.ApplicationController(a.Name)
		}
		was := groupOf(before, a.Name)
		joins := groupOf(d, a.Name) != nil && (was == nil || !was.Has(node))
		if old == nil || cluster.ApplicationKey(old) != cluster.ApplicationKey(a) || joins {
			q.Controllers = append(q.Controllers, *a)
		}
	}
	for i := range d.ResourceGroups {
		g := &d.ResourceGroups[i]
		for _, s := range d.RoutedByAgent(g, node) {
			known := before != nil && before.Group(g.Name) != nil && before.Group(g.Name).Has(node) &&
				slices.ContainsFunc(before.RoutedByAgent(before.Group(g.Name), node), func(old *cluster.ServiceIP) bool {
					return old.Name == s.Name && old.RoutedBy == s.RoutedBy && maps.Equal(old.Params, s.Params)
				})
			if g.Has(node) && !known {
				q.Routed = append(q.Routed, s.Name)
			}
		}
	}
	return q
}

// Fits returns an error if the nodes cannot use a new definition. A change that has already been applied is not checked
// again.
func (defs *Definitions) Fits(ctx context.Context, c api.DefinitionChange) error {
	d, err := defs.Decoded(c)
	if err != nil || defs.Applied(c.ID) {
		return err
	}
	// The leader parses the text again. If it runs an older version, it would report a new attribute as a typing
	// mistake.
	change := state.Command{SetDefinition: &state.SetDefinition{Definition: d}}
	if behind := defs.View().CannotRead(&change); len(behind) > 0 {
		return api.Errorf(api.CodeRefused, "the daemon of %s is older and would not understand this definition: upgrade it first",
			strings.Join(behind, ", "))
	}
	view := defs.View()
	keepSpelling(view, d)
	return defs.fits(ctx, view.Definition, d, c.File, c.Force)
}

// fits asks this node and the other members. Each fault is reported with all the nodes that found it.
func (defs *Definitions) fits(ctx context.Context, before, d *cluster.Definition, file string, force bool) error {
	ctx, cancel := context.WithTimeout(ctx, fitLimit)
	defer cancel()
	var mu sync.Mutex
	var wg sync.WaitGroup
	faults := map[string]map[string][]string{} // application -> what is wrong -> nodes
	add := func(node string, found map[string]string) {
		for name, text := range found {
			if faults[name] == nil {
				faults[name] = map[string][]string{}
			}
			faults[name][text] = append(faults[name][text], node)
		}
	}
	view := defs.View()
	lacks := map[string]map[string]string{} // node -> application -> why
	for _, node := range view.NodeNames() {
		q := newFor(node, before, d)
		if len(q.Controllers)+len(q.Routed) == 0 {
			continue
		}
		q.Definition, q.Node, q.Running = d, node, readiness.Running(view, node)
		if !force {
			q.Former = formerAgents(before, d)
		}
		wg.Go(func() {
			answer, err := member.Ask[fitAnswer](ctx, defs.Member, node, rpcFit, q)
			if err != nil {
				defs.Log().Info("a node did not say whether it could run the applications of the new definition", "node", node, "error", err)
				return
			}
			mu.Lock()
			defer mu.Unlock()
			add(node, answer.Faults)
			lacks[node] = answer.Lacks
		})
	}
	wg.Wait()
	for node, found := range lacks {
		for name, text := range found {
			if !slices.ContainsFunc(view.NodeNames(), func(other string) bool { return !d.IsWitness(other) && lacks[other][name] == "" }) {
				add(node, map[string]string{name: text})
			}
		}
	}
	return unfit(d, faults, file)
}

// unfit returns the error that refuses a definition, or nil if there are no faults.
func unfit(d *cluster.Definition, faults map[string]map[string][]string, file string) error {
	e := api.Errorf(api.CodeInvalid, "the definition cannot be used; nothing was changed")
	for i := range d.ApplicationControllers {
		of := faults[d.ApplicationControllers[i].Name]
		for _, text := range slices.Sorted(maps.Keys(of)) {
			slices.Sort(of[text])
			e.Faults = append(e.Faults, api.Fault{File: file, Key: fmt.Sprintf("application_controllers[%d]", i),
				Message: fmt.Sprintf("%s (reported by %s)", text, strings.Join(of[text], ", "))})
		}
	}
	if len(e.Faults) > 0 {
		return e
	}
	return nil
}

// FitsAlone is like Fits, for a node that founds a cluster and is its only member. It accepts agents and units that are
// not installed, because a cluster may be restored before its applications are.
func FitsAlone(ctx context.Context, executors executor.Registry, node string, d *cluster.Definition, file string) error {
	faults := map[string]map[string][]string{}
	for name, text := range lookAtFit(ctx, executors, newFor(node, nil, d)).Faults {
		faults[name] = map[string][]string{text: {node}}
	}
	return unfit(d, faults, file)
}
