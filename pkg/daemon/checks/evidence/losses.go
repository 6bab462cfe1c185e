package evidence

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// A run is what a look at the storage knew of the applications. It outlasts a holding, which ends whenever the group is
// not at rest.
type run struct {
	oldest []int // a process of each application
	memory drift.Memory
}

func runOf(apps []drift.Application, memory drift.Memory) run {
	r := run{memory: memory}
	for i := range apps {
		if pid := apps[i].Running.Oldest; pid != 0 {
			r.oldest = append(r.oldest, pid)
		}
	}
	return r
}

// lastingRun returns the last look at a group's storage, if the processes that it saw still run.
func (e *Evidence) lastingRun(group string) *fact {
	e.mu.Lock()
	old := e.facts[key{api.FactStorage, group}]
	e.mu.Unlock()
	if old == nil || !slices.ContainsFunc(old.run.oldest, func(pid int) bool {
		alive, _ := e.needs.Processes.State(pid)
		return alive
	}) {
		return nil
	}
	return old
}

// knownLosses returns the losses that still threaten a group which cannot be looked at now. A failed monitor or a
// suspension mends none of them, and is just when somebody will want to restart it.
func (e *Evidence) knownLosses(group string) ([]finding, run) {
	old := e.lastingRun(group)
	if old == nil {
		return nil, run{}
	}
	return slices.DeleteFunc(slices.Clone(old.findings), func(x finding) bool { return !x.alarms() || x.kind.Code != problem.StartLosesData.Code }), old.run
}
