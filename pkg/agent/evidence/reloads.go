package evidence

import (
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/cause"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/look"
)

// Only another node shows that a reload was missed. The node that has missed it remembers that, because the other may be the
// one that fails.

func (e *Evidence) running(names []string) []int {
	pids, _ := e.needs.Census.PIDs(names, time.Now().Add(-time.Second)) // the condition itself reports an error
	return pids
}

func (s *sight) withProcesses(list []look.Load) look.Loads {
	q := look.Loads{List: list, PIDs: map[string][]int{}}
	for _, x := range list {
		if _, known := q.PIDs[x.Processes]; !known {
			q.PIDs[x.Processes] = s.running(strings.Split(x.Processes, ","))
		}
	}
	return q
}

// compareLoads notes what this node has missed, and returns what the other has.
func (s *sight) compareLoads(group string, theirs []look.Load) []look.Load {
	if len(theirs) == 0 || s.needs.Census == nil {
		return nil
	}
	lags := see(s, look.Missed, s.withProcesses(theirs))
	s.acceptance.changeMissed(group, lags.Here, nil)
	return lags.There
}

// missedReloads returns those that are still due, and forgets the others.
func (s *sight) missedReloads(d *cluster.Definition, group string) (found []finding) {
	missed := s.acceptance.missed(group)
	if len(missed) == 0 {
		return nil
	}
	done := see(s, look.Loaded, s.withProcesses(missed))
	for _, x := range missed {
		watched := slices.ContainsFunc(d.Group(group).Conditions, func(name string) bool {
			c := d.Condition(name)
			return c != nil && strings.Join(c.Processes, ",") == x.Processes
		})
		if !watched || slices.Contains(done, x) {
			done = append(done, x)
			continue
		}
		found = append(found, finding{kind: cause.NotReloaded, subject: x.What(), program: x.Processes, patience: likelyAfter, mark: "reload",
			fault: "has changed since " + x.Processes + " loaded it"})
	}
	s.acceptance.changeMissed(group, nil, done)
	return found
}

func (l *acceptance) missed(group string) []look.Load {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.Missed[group]
}

// changeMissed writes the file only if the list changes.
func (l *acceptance) changeMissed(group string, add, remove []look.Load) {
	l.mu.Lock()
	defer l.mu.Unlock()
	list := slices.DeleteFunc(slices.Clone(l.Missed[group]), func(x look.Load) bool {
		return slices.Contains(remove, x) || slices.ContainsFunc(add, func(y look.Load) bool { return x.Subject == y.Subject })
	})
	list = append(list, add...)
	slices.SortFunc(list, func(a, b look.Load) int { return strings.Compare(a.Subject, b.Subject) })
	if slices.Equal(list, l.Missed[group]) {
		return
	}
	if l.Missed[group] = list; len(list) == 0 {
		delete(l.Missed, group)
	}
	l.save()
}
