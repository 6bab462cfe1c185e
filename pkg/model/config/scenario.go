package config

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A Scenario is a cluster and a list of steps, with the expected state after each.
type Scenario struct {
	Name    string              `json:"name"`
	Cluster *cluster.Definition `json:"cluster"`
	Start   time.Time           `json:"start"` // the virtual clock at the first step, UTC; default 2026-01-05T09:00:00Z
	Steps   []Step              `json:"steps"`
	// AssumeMajority lets the cluster decide however few nodes are left, for scenarios about placement alone.
	AssumeMajority bool `json:"assume_majority"`

	// ClusterFile means that the file was a plain cluster file, so it has no steps.
	ClusterFile bool `json:"-"`

	report *report
}

// A Step is one event in a scenario.
type Step struct {
	Do string `json:"do"`
	// Expect maps a group to its expected state on each node. Unlisted groups and nodes are not checked.
	Expect  map[string]map[string]string `json:"expect"`
	Refused bool                         `json:"refused"` // the request must be refused
}

// ScenarioStart is the default start time of a scenario's virtual clock. It is a Monday.
var ScenarioStart = time.Date(2026, 1, 5, 9, 0, 0, 0, time.UTC)

// states lists the words that an expected state may start with, as clRGinfo shows them.
var states = []string{"ONLINE", "OFFLINE", "ACQUIRING", "RELEASING", "ERROR", "TEMP_ERROR", "UNMANAGED", "UNKNOWN"}

// DecodeScenario parses a scenario file or a plain cluster file; name identifies the file in faults. The cluster has
// passed cluster.Validate and has its defaults filled in, and all groups and nodes named in expectations exist. The
// simulation parses the steps themselves, and reports its own faults through Fault. Errors are of type Faults.
func DecodeScenario(name string, data []byte) (*Scenario, error) {
	r := newReport(name)
	r.draft = true
	s := &Scenario{report: r}
	root, whole := read(r, data)
	if root == nil {
		return nil, r.err()
	}
	if root.kind == nullNode && whole {
		r.add(place{1, 1}, "", "the file is empty; a scenario has cluster: and steps:")
		return nil, r.err()
	}
	if text := root.value("yaml"); text != nil && text.kind == scalarNode && root.value("version") != nil { // clmgr export -o json
		return DecodeScenario(name, []byte(text.text))
	}
	r.places[""] = place{1, 1}
	if s.ClusterFile = isClusterFile(root); s.ClusterFile {
		s.Cluster = &cluster.Definition{}
		if r.fill(root, reflect.ValueOf(s.Cluster).Elem(), ""); whole && !r.spoiled[""] {
			r.problems("", s.Cluster.Validate())
		}
		s.Name = s.Cluster.Name
	} else if r.fill(root, reflect.ValueOf(s).Elem(), ""); whole && !r.spoiled[""] {
		s.check()
	}
	if err := r.err(); err != nil {
		return nil, err
	}
	s.Cluster.Defaults()
	if s.ClusterFile { // as in a new cluster. A simulation needs neither clients nor locks
		_, _ = s.Cluster.SafeDefaults(true)
	}
	if s.Start.IsZero() {
		s.Start = ScenarioStart
	}
	return s, nil
}

// Unfilled returns the number of marked places in the file, for which their examples were used.
func (s *Scenario) Unfilled() int {
	if s.report == nil {
		return 0
	}
	return s.report.unfilled
}

// isClusterFile tells a cluster file from a scenario, even if a key is mistyped.
func isClusterFile(root *node) bool {
	return root.value("cluster") == nil && (root.value("nodes") != nil || root.value("resource_groups") != nil || root.value("networks") != nil)
}

// value returns the value of a mapping's key, or nil.
func (n *node) value(key string) *node {
	for _, f := range n.fields {
		if f.key == key {
			return f.value
		}
	}
	return nil
}

func (s *Scenario) check() {
	r := s.report
	if s.Cluster == nil {
		if !r.spoiled["cluster"] {
			r.add(place{1, 1}, "cluster", "a scenario needs a cluster: with its nodes and resource_groups")
		}
		return
	}
	if s.Cluster.Name == "" && !r.spoiled["cluster.name"] {
		s.Cluster.Name = "scenario"
	}
	r.problems("cluster.", s.Cluster.Validate())
	for i := range s.Steps {
		s.checkStep(i)
	}
}

func (s *Scenario) checkStep(i int) {
	r, step, key := s.report, &s.Steps[i], fmt.Sprintf("steps[%d]", i)
	if strings.TrimSpace(step.Do) == "" && !r.spoiled[key] && !r.spoiled[key+".do"] {
		r.add(r.find(key), key, "a step needs do:, for example do: crash node1")
	}
	for _, g := range slices.Sorted(maps.Keys(step.Expect)) {
		at := join(key+".expect", g)
		group := s.Cluster.Group(g)
		if group == nil {
			if !r.spoiled["cluster.resource_groups"] {
				r.add(r.find(at), at, "no resource_group %q is defined%s", clip(g), cluster.DidYouMean(g, groupNames(s.Cluster)))
			}
			continue
		}
		for _, n := range slices.Sorted(maps.Keys(step.Expect[g])) {
			state := step.Expect[g][n]
			switch word, _, _ := strings.Cut(state, " "); {
			case s.Cluster.Node(n) == nil:
				r.add(r.find(join(at, n)), join(at, n), "node %q is not in the group's list; use one of %s%s", clip(n), strings.Join(group.Nodes, ", "),
					cluster.DidYouMean(n, group.Nodes))
			case !contains(states, word) && state != "TEMP ERROR":
				r.add(r.find(join(at, n)), join(at, n), "unknown state %q%s; use one of %s, or OFFLINE DUE TO ...", clip(state),
					cluster.DidYouMean(state, states), strings.Join(states, ", "))
			}
		}
	}
}

// Fault returns a fault located at a key of the file, such as steps[3].do.
func (s *Scenario) Fault(key, format string, args ...any) Fault {
	at := s.report.find(key)
	return Fault{File: s.report.file, Line: at.line, Column: at.column, Key: key, Text: fmt.Sprintf(format, args...)}
}

func groupNames(d *cluster.Definition) []string {
	var out []string
	for _, g := range d.ResourceGroups {
		out = append(out, g.Name)
	}
	return out
}

func contains(list []string, s string) bool {
	return slices.Contains(list, s)
}
