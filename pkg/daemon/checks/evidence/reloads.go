package evidence

import (
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// Only another node shows that a reload was missed. The node that has missed it remembers that, because the other may be the
// one that fails.

func (e *Evidence) running(names []string) []int {
	pids, _ := e.needs.Census.PIDs(names, time.Now().Add(-time.Second)) // the condition itself reports an error
	return pids
}

func (s *sight) withProcesses(list []drift.Load) drift.Loads {
	q := drift.Loads{List: list, PIDs: map[string][]int{}}
	for _, x := range list {
		if _, known := q.PIDs[x.Processes]; !known {
			q.PIDs[x.Processes] = s.running(strings.Split(x.Processes, ","))
		}
	}
	return q
}

// compareLoads notes what this node has missed, and returns what the other has.
func (s *sight) compareLoads(group string, theirs []drift.Load) []drift.Load {
	if len(theirs) == 0 || s.needs.Census == nil {
		return nil
	}
	lags := see(s, drift.Missed, s.withProcesses(theirs))
	s.acceptance.changeMissed(group, lags.Here, nil)
	return lags.There
}

// missedReloads returns those that are still due, and forgets the others.
func (s *sight) missedReloads(d *cluster.Definition, group string) (found []finding) {
	missed := s.acceptance.missed(group)
	if len(missed) == 0 {
		return nil
	}
	done := see(s, drift.Loaded, s.withProcesses(missed))
	for _, x := range missed {
		watched := slices.ContainsFunc(d.Group(group).Conditions, func(name string) bool {
			c := d.Condition(name)
			return c != nil && strings.Join(c.Processes, ",") == x.Processes
		})
		if !watched || slices.Contains(done, x) {
			done = append(done, x)
			continue
		}
		found = append(found, finding{kind: problem.NotReloaded, subject: x.What(), program: x.Processes, patience: likelyAfter, mark: "reload",
			fault: "has changed since " + x.Processes + " loaded it"})
	}
	s.acceptance.changeMissed(group, nil, done)
	return found
}

func (l *acceptance) missed(group string) []drift.Load {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.Missed[group]
}

// changeMissed writes the file only if the list changes.
func (l *acceptance) changeMissed(group string, add, remove []drift.Load) {
	l.mu.Lock()
	defer l.mu.Unlock()
	list := slices.DeleteFunc(slices.Clone(l.Missed[group]), func(x drift.Load) bool {
		return slices.Contains(remove, x) || slices.ContainsFunc(add, func(y drift.Load) bool { return x.Subject == y.Subject })
	})
	list = append(list, add...)
	slices.SortFunc(list, func(a, b drift.Load) int { return strings.Compare(a.Subject, b.Subject) })
	if slices.Equal(list, l.Missed[group]) {
		return
	}
	if l.Missed[group] = list; len(list) == 0 {
		delete(l.Missed, group)
	}
	l.save()
}
