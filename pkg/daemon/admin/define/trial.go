package define

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/simulate"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/conditions"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A condition that a running group gains acts within seconds of the change, so the group's nodes try it first. A typing
// error would otherwise take the service down.

// trialLimit leaves a node time to answer after its own limit for the checks.
const trialLimit = 12 * time.Second

// conditionFailures holds why conditions fail, by node and name. A node that did not answer has no entry.
type conditionFailures map[string]map[string]string

// A gain is a condition that is new to a running group, or has been edited.
type gain struct {
	group     *cluster.ResourceGroup
	holder    string
	condition *cluster.Condition
}

// gains lists the conditions that d adds or edits for the groups that run now.
func gains(view *state.State, d *cluster.Definition) []gain {
	var out []gain
	for i := range d.ResourceGroups {
		g := &d.ResourceGroups[i]
		old := view.Definition.Group(g.Name)
		if len(g.Conditions) == 0 || old == nil || view.Group(g.Name) == nil {
			continue
		}
		holder, inst := view.Group(g.Name).Holder()
		if inst == nil || view.Group(g.Name).Offline {
			continue
		}
		for _, name := range g.Conditions {
			c := d.Condition(name)
			if c != nil && (!slices.Contains(old.Conditions, name) || !reflect.DeepEqual(c, view.Definition.Condition(name))) {
				out = append(out, gain{g, holder, c})
			}
		}
	}
	return out
}

// untried names the gained conditions whose outcome only a trial can tell.
func untried(gained []gain) []string {
	var names []string
	for _, x := range gained {
		if x.condition.Reported() && !slices.Contains(names, x.condition.Name) {
			names = append(names, x.condition.Name)
		}
	}
	return names
}

// try has the nodes check the gained conditions once. Scripts run as root, so only an audited call may lead here.
func (defs *Definitions) try(ctx context.Context, view *state.State, d *cluster.Definition) conditionFailures {
	names := untried(gains(view, d))
	if len(names) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, trialLimit)
	defer cancel()
	var mu sync.Mutex
	var wg sync.WaitGroup
	found := conditionFailures{}
	for _, node := range view.NodeNames() {
		list := slices.DeleteFunc(conditions.Of(d, node), func(c cluster.Condition) bool { return !slices.Contains(names, c.Name) })
		if len(list) == 0 || !view.Node(node).Alive() {
			continue
		}
		wg.Go(func() {
			failing, err := conditions.Try(ctx, defs.Member, d, node, list)
			if err != nil {
				defs.Log().Info("a node did not try the new conditions", "node", node, "error", err)
				return
			}
			results := map[string]string{}
			for i := range list {
				results[list[i].Name] = failing[list[i].Name]
			}
			mu.Lock()
			defer mu.Unlock()
			found[node] = results
		})
	}
	wg.Wait()
	return found
}

// reportedIn returns a state in which the nodes have reported the trial's results, long enough ago to be acted on.
func (t conditionFailures) reportedIn(s *state.State) *state.State {
	if s == nil || len(t) == 0 {
		return s
	}
	out := *s
	out.Nodes = maps.Clone(s.Nodes)
	for node, results := range t {
		if s.Nodes[node] == nil {
			continue
		}
		n := *s.Nodes[node]
		n.Conditions = map[string]state.ConditionResult{}
		maps.Copy(n.Conditions, s.Nodes[node].Conditions)
		for name, why := range results {
			// A failure that is in the log acts until the node has seen enough successes.
			if logged, known := n.Conditions[name]; !known || logged.Passing {
				n.Conditions[name] = state.ConditionResult{Passing: why == "", Sentence: why, Index: s.Index}
			}
		}
		out.Nodes[node] = &n
	}
	return &out
}

// failures says on which of its group's nodes a gained condition fails, and why. It returns "" if it fails on none.
func (x gain) failures(after *state.State) string {
	var causes []string
	where := map[string][]string{}
	for _, node := range x.group.Nodes {
		if r, known := after.ConditionOn(x.condition, node); known && !r.Passing {
			if where[r.Sentence] == nil {
				causes = append(causes, r.Sentence)
			}
			where[r.Sentence] = append(where[r.Sentence], node)
		}
	}
	if len(causes) == 0 {
		return ""
	}
	for i, why := range causes {
		causes[i] = fmt.Sprintf("on %s (%s)", strings.Join(where[why], ", "), why)
	}
	return "condition " + x.condition.Name + " fails " + strings.Join(causes, " and ")
}

// failingGains describes the gained conditions that fail somewhere, whether or not that moves a group.
func failingGains(gained []gain, after *state.State) []string {
	var out []string
	for _, x := range gained {
		if text := x.failures(after); text != "" && !slices.Contains(out, text) {
			out = append(out, text)
		}
	}
	return out
}

// keepsOnline refuses a definition with a required condition that would leave a running group on no node.
func (defs *Definitions) keepsOnline(view *state.State, d *cluster.Definition, try func() conditionFailures) error {
	required := slices.DeleteFunc(gains(view, d), func(x gain) bool { return !x.condition.Required })
	if len(required) == 0 {
		return nil
	}
	after := try().reportedIn(withDefinition(view, d.Clone(), defs.Wall()))
	if after == nil {
		return nil // the log refuses it, and says why
	}
	var settled *state.State // stays nil if it cannot be foreseen, and then no other node is counted on
	if p, err := simulate.Foresee(after, defs.Wall(), nil); err == nil {
		settled = p.After
	}
	var faults []string
	for _, x := range required {
		if r, known := after.ConditionOn(x.condition, x.holder); !known || r.Passing || staysOnline(settled, x) {
			continue
		}
		when := ""
		if view.Group(x.group.Name).Suspended {
			when = " when it is resumed"
		}
		faults = append(faults, "group "+x.group.Name+" would go offline"+when+": its required "+x.failures(after))
	}
	if len(faults) == 0 {
		return nil
	}
	return api.Errorf(api.CodeRefused, "nothing was changed or stopped, because %s. Correct the condition or make it pass first, "+
		"or use clmgr --force to go on anyway", strings.Join(faults, "; "))
}

// staysOnline reports whether a group ends up on a node where the condition passes, or could go there once the cluster
// may touch it again.
func staysOnline(settled *state.State, x gain) bool {
	if settled == nil {
		return false
	}
	holder, _ := settled.Group(x.group.Name).Holder()
	return slices.ContainsFunc(x.group.Nodes, func(node string) bool {
		r, known := settled.ConditionOn(x.condition, node)
		return known && r.Passing && (holder == node || holder == x.holder)
	})
}
