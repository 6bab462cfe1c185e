package evidence

import (
	"errors"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

const acceptanceFormat = 1

// An acceptance keeps what this node knows of differences: which were accepted without a waiver, and which have drifted.
type acceptance struct {
	m    *member.Member
	path string

	mu     sync.Mutex
	saved  time.Time
	shown  map[pairFile]sighting
	others map[string][]string // the other nodes of each group's Pairs
	record
}

type record struct {
	// Accepted has the IDs of differences, by "group/other node".
	Accepted map[string][]string `json:"accepted,omitempty"`
	// Upgraded says that an older daemon ran here last, and that its groups are not among Inherited yet.
	Upgraded bool `json:"upgraded,omitempty"`
	// Inherited are the pairs whose first comparison accepts what it finds, so that an upgrade raises no alarm.
	Inherited []string `json:"inherited,omitempty"`
	// Starts has, by group, the rights with which its running applications have started. They outlast a suspension and this
	// daemon, because only another start shows that a change does no harm.
	Starts map[string][]drift.Start `json:"starts,omitempty"`
	// Missed has, by group, what the processes of its conditions have yet to load.
	Missed map[string][]drift.Load `json:"missed,omitempty"`
	// Pairs has the files that differ, by "group/other node".
	Pairs map[string]drift.Pair `json:"pairs,omitempty"`
	// Runs has, by group, when it last came online here.
	Runs map[string]lastRun `json:"runs,omitempty"`
}

type lastRun struct {
	Generation uint64    `json:"generation"`
	At         time.Time `json:"at"`
}

func pairOf(group, node string) string { return group + "/" + node }

func newAcceptance(m *member.Member, dir string) *acceptance {
	return &acceptance{m: m, path: filepath.Join(dir, "accepted-differences.json"), shown: map[pairFile]sighting{}, others: map[string][]string{},
		Accepted: map[string][]string{},
		Starts:   map[string][]drift.Start{}, Missed: map[string][]drift.Load{}, Pairs: map[string]drift.Pair{}, Runs: map[string]lastRun{}}
}

// open reads the file. Its empty maps are left out, so decoding keeps those that exist.
func (l *acceptance) open(wasMember bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, err := durable.Load(l.path, acceptanceFormat, &l.record); errors.Is(err, fs.ErrNotExist) {
		l.Upgraded = wasMember
		l.save()
	} else if err != nil {
		l.m.Log().Warn("accepted differences will be reported again", "file", l.path, "error", err)
	}
	clear(l.others)
	for name := range l.Pairs {
		group, node, _ := strings.Cut(name, "/")
		l.others[group] = append(l.others[group], node)
	}
}

func (l *acceptance) lastStart(group string) time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.Runs[group].At
}

// lastStartOfFiles is lastStart by the clock of the files, or 0.
func (l *acceptance) lastStartOfFiles(group string) int64 {
	if at := l.lastStart(group); !at.IsZero() {
		return drift.FileTime() - int64(time.Since(at))
	}
	return 0
}

// started notes a run that is new to this node.
func (l *acceptance) started(group string, run lastRun) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if old, known := l.Runs[group]; !known || old.Generation != run.Generation {
		l.Runs[group] = run
		l.save()
	}
}

// accept accepts differences from a holder. If that is this node, they are those of its records.
func (l *acceptance) accept(group, holder string, ids []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if holder != l.m.Name() {
		l.Accepted[pairOf(group, holder)] = slices.Concat(l.Accepted[pairOf(group, holder)], ids)
	}
	for _, node := range l.others[group] {
		p := l.Pairs[pairOf(group, node)]
		l.Pairs[pairOf(group, node)] = p.Accept(ids)
	}
	l.save()
}

func (l *acceptance) starts(group string) []drift.Start {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.Starts[group]
}

// setStarts writes the file only if an application has started or stopped.
func (l *acceptance) setStarts(group string, starts []drift.Start) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if slices.EqualFunc(starts, l.Starts[group], func(a, b drift.Start) bool { return a.Oldest == b.Oldest && maps.Equal(a.Rights, b.Rights) }) {
		return
	}
	if l.Starts[group] = starts; len(starts) == 0 {
		delete(l.Starts, group)
	}
	l.save()
}

// save needs the lock. The first round of a large cluster changes the record once for each group, so a write waits for more.
func (l *acceptance) save() {
	l.saved = time.Now()
	gather := time.Duration(len(l.Pairs)+len(l.Runs)-4*fullRound) * time.Millisecond
	l.m.Save("evidence", func() {
		_ = sleep.For(l.m.Context(), min(gather, time.Second))
		if err := durable.Save(l.path, acceptanceFormat, l.copy()); err != nil {
			l.m.Log().Warn("the next daemon will report accepted differences again", "file", l.path, "error", err)
		}
	})
}

// copy is shallow, because the lists are replaced and never changed.
func (l *acceptance) copy() record {
	l.mu.Lock()
	defer l.mu.Unlock()
	r := l.record
	r.Accepted, r.Starts, r.Missed = maps.Clone(r.Accepted), maps.Clone(r.Starts), maps.Clone(r.Missed)
	r.Pairs, r.Runs = maps.Clone(r.Pairs), maps.Clone(r.Runs)
	return r
}

// inherit marks the groups that exist at the upgrade.
func (l *acceptance) inherit(d *cluster.Definition) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.Upgraded || len(d.ResourceGroups) == 0 && l.m.Leader() == "" {
		return
	}
	l.Upgraded = false
	for i := range d.ResourceGroups {
		for _, node := range d.ResourceGroups[i].Nodes {
			if node != l.m.Name() {
				l.Inherited = append(l.Inherited, pairOf(d.ResourceGroups[i].Name, node))
			}
		}
	}
	l.save()
}

func (l *acceptance) accepted(group, node string) []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.Accepted[pairOf(group, node)]
}

// settle returns a test for whether a difference is accepted: by this node, by the other, or because it is the first
// comparison since the upgrade from a release that had none.
func (l *acceptance) settle(group, node string, theirs []string) func(id string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	first, own := slices.Contains(l.Inherited, pairOf(group, node)), l.Accepted[pairOf(group, node)]
	return func(id string) bool {
		return id != "" && (first || slices.Contains(own, id) || slices.Contains(theirs, id))
	}
}

// keepAccepted replaces the list that a comparison has begun with, so that a fault that was mended is reported when it returns.
func (l *acceptance) keepAccepted(group, node string, before, now []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	pair := pairOf(group, node)
	if !slices.Equal(before, l.Accepted[pair]) || slices.Equal(before, now) && !slices.Contains(l.Inherited, pair) {
		return // a person has accepted more meanwhile, or nothing has changed
	}
	l.Inherited = slices.DeleteFunc(slices.Clone(l.Inherited), func(p string) bool { return p == pair })
	if l.Accepted[pair] = now; len(now) == 0 {
		delete(l.Accepted, pair)
	}
	l.save()
}
