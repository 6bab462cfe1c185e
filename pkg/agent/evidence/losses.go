package evidence

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/cause"
	"github.com/holdfast-ha/holdfast/pkg/footprint"
)

// A run is what a look at the storage knew of the applications. It outlasts a holding, which ends whenever the group is
// not at rest.
type run struct {
	oldest    []int // a process of each application
	deletions footprint.Deletions
}

func runOf(apps []footprint.Application, deletions footprint.Deletions) run {
	r := run{deletions: deletions}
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
	return slices.DeleteFunc(slices.Clone(old.findings), func(x finding) bool { return !x.alarms() || x.kind.Code != cause.StartLosesData.Code }), old.run
}

// losses finds how a stop or the next start would lose data. Each must be seen twice, because a look may fall between the
// closing of one log and the opening of the next.
func losses(look *footprint.Storage, deletions *footprint.Deletions) (found []finding) {
	add := func(kind *cause.Kind, list []footprint.Difference) {
		for _, diff := range list {
			found = append(found, finding{kind: kind, subject: diff.Subject, fault: diff.Fault, patience: certainAfter})
		}
	}
	stale, copies := look.OtherData()
	add(cause.WALMissing, look.MissingWAL())
	for _, diff := range look.Deleted(deletions) {
		kind := cause.StartLosesData
		if footprint.IsTableFile(diff.Subject) {
			kind = cause.TableDeleted
		}
		add(kind, []footprint.Difference{diff})
	}
	add(cause.LogNotWritten, stale)
	add(cause.StartsAsCopy, copies)
	return found
}
