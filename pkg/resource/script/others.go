package script

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

var _ executor.Seeker = (*Applications)(nil)

// settlesWithin is how long after a start its processes may still change into what they will be.
const settlesWithin = 20 * time.Second

// A portrait is what this node knows of an application's processes. It outlasts stops and boots.
type portrait struct {
	Of         string              `json:"of"`                // the digest of the start command, because a name may be used again
	Settled    string              `json:"settled,omitempty"` // the start that it shows for good
	Likenesses []executor.Likeness `json:"likenesses,omitempty"`
}

func (x *Applications) portraitFile(r executor.Resource) string {
	return filepath.Join(x.run.Dir(), "portraits", url.PathEscape(r.Name)+".json")
}

func (x *Applications) portraitOf(r executor.Resource) portrait {
	var p portrait
	of := fmt.Sprintf("%.12x", sha256.Sum256(fmt.Appendf(nil, "%q %q", r.App.StartScript, r.App.StartArgs)))
	if json.Unmarshal(x.portraitText(r), &p) != nil || p.Of != of {
		return portrait{Of: of}
	}
	return p
}

// portraitText reads the file only once, because only savePortrait writes it.
func (x *Applications) portraitText(r executor.Resource) []byte {
	known, ok := x.portraits.Load(r.Name)
	if !ok {
		text, err := os.ReadFile(x.portraitFile(r))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		known, _ = x.portraits.LoadOrStore(r.Name, text)
	}
	return known.([]byte)
}

// savePortrait does not flush the file, because a lost one is learned again.
func (x *Applications) savePortrait(r executor.Resource, p portrait) error {
	path := x.portraitFile(r)
	text, err := json.Marshal(p)
	if err != nil || slices.Equal(x.portraitText(r), text) {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	f, err := os.CreateTemp(filepath.Dir(path), "new")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	_, err = f.Write(text)
	if err = errors.Join(err, f.Close()); err != nil {
		return err
	}
	if err = os.Rename(f.Name(), path); err == nil {
		x.portraits.Store(r.Name, text)
	}
	return err
}

// sharedLook is how long one list of the processes serves the applications that were started before it.
const sharedLook = time.Second

// Remember implements executor.Seeker. What was adopted may have other options, so it is a pattern only in place of one
// that an edit of the script has outdated.
func (x *Applications) Remember(r executor.Resource, mounts []string) error {
	rec, err := x.records.Load(r)
	s, p, start := executor.ScopeOf(r), x.portraitOf(r), fmt.Sprint(rec.Boot, " ", rec.Began)
	if err != nil || rec.State != executor.AppStarted || p.Settled == start {
		return err
	}
	if _, adopted := x.reclaimed.Load(s); adopted && !x.isOutdated(r, rec) || !adopted && rec.Ended == 0 {
		return nil
	}
	var age time.Duration
	if rec.Ended != 0 && rec.Ended < executor.TicksAgo(2*sharedLook) {
		age = sharedLook
	}
	now := x.run.Likenesses(s, mounts, age)
	for _, program := range x.Presumed(r) {
		now = append(now, executor.Likeness{Line: program})
	}
	for i := range now {
		now[i].Began = timeOf(rec.Began)
	}
	if rec.Began < executor.TicksAgo(settlesWithin) {
		p.Settled = start
	}
	if len(now) > 0 && p.Settled != start {
		now = append(now, x.earlier(r, p, now)...)
	}
	if len(now) > 0 || p.Settled == start && !rec.Processes { // an application that has died still looks as it did
		p.Likenesses = now
	}
	return x.savePortrait(r, p)
}

// maxEarlier bounds the likenesses that are kept from earlier starts.
const maxEarlier = 16

// earlier returns the likenesses of earlier starts that a young one lacks. Its server may not have begun to run yet.
func (x *Applications) earlier(r executor.Resource, p portrait, now []executor.Likeness) []executor.Likeness {
	if edited, unseen := x.unseenSince(r, scriptsOf(r)); unseen && !edited.IsZero() {
		return nil
	}
	kept := slices.DeleteFunc(slices.Clone(p.Likenesses), func(old executor.Likeness) bool {
		return now[0].Began.Sub(old.Began) <= 2*timeStep || slices.ContainsFunc(now, func(l executor.Likeness) bool { return l.Line == old.Line })
	})
	return kept[max(0, len(kept)-maxEarlier):]
}

const timeStep = 100 * time.Millisecond

// timeOf rounds up, so that a script that was written just before a start does not count as edited after it.
func timeOf(ticks uint64) time.Time {
	age := time.Duration(executor.Ticks()-ticks) * 10 * time.Millisecond //nolint:gosec // at most the time since the boot
	return time.Now().Add(timeStep - age).Round(timeStep).UTC()
}

// Likenesses implements executor.Seeker.
func (x *Applications) Likenesses(r executor.Resource) []executor.Likeness {
	return x.portraitOf(r).Likenesses
}

// Learn implements executor.Seeker.
func (x *Applications) Learn(r executor.Resource, theirs []executor.Likeness) error {
	p := x.portraitOf(r)
	if reflect.DeepEqual(p.Likenesses, theirs) {
		return nil
	}
	return x.savePortrait(r, portrait{Of: p.Of, Likenesses: theirs})
}

// Seek implements executor.Seeker.
func (x *Applications) Seek(r executor.Resource, clues executor.Clues) []executor.Instance {
	if r.App.Detached {
		return nil
	}
	known := x.Likenesses(r)
	found := x.run.Seek(executor.ScopeOf(r), known, clues)
	if len(found) == 0 || !x.hasDouble(r, known, clues) {
		return found
	}
	return slices.DeleteFunc(found, func(i executor.Instance) bool {
		_, filed := clues.Filed[i.PID]
		return !filed
	})
}

// hasDouble reports whether another application looks the same, so that an instance could belong to either.
func (x *Applications) hasDouble(r executor.Resource, known []executor.Likeness, clues executor.Clues) bool {
	return clues.Others != nil && slices.ContainsFunc(clues.Others(), func(other executor.Resource) bool {
		theirs := x.Likenesses(other)
		return other.Name != r.Name && !slices.ContainsFunc(known, func(ours executor.Likeness) bool {
			return !slices.ContainsFunc(theirs, func(l executor.Likeness) bool {
				l.Began = ours.Began
				return reflect.DeepEqual(l, ours)
			})
		})
	})
}

// Doubles implements executor.Seeker.
func (x *Applications) Doubles(r executor.Resource, clues executor.Clues) []executor.Instance {
	rec, err := x.records.Load(r)
	if err != nil || rec.State != executor.AppStarted {
		return nil
	}
	return slices.DeleteFunc(x.Seek(r, clues), func(i executor.Instance) bool {
		return i.Kinship != executor.Same || i.Started+twinLead < rec.Began
	})
}

// Replacements implements executor.Seeker. One that is astray counts with any kinship if it has the application's command
// line. An instance that is older than the last start here cannot have replaced it.
func (x *Applications) Replacements(r executor.Resource, clues executor.Clues, least executor.Kinship) ([]executor.Instance, error) {
	found := slices.DeleteFunc(x.Seek(r, clues), func(i executor.Instance) bool { return i.Apart || i.Kinship < least && !i.Astray })
	if len(found) == 0 {
		return nil, nil
	}
	rec, alive, err := x.facts(r)
	if err != nil || alive {
		return nil, err
	}
	return slices.DeleteFunc(found, func(i executor.Instance) bool {
		return i.Started < rec.Began || i.Kinship < least && !i.Runs(rec.Programs)
	}), nil
}

// Adopt implements executor.Seeker.
func (x *Applications) Adopt(ctx context.Context, r executor.Resource, clues executor.Clues, least executor.Kinship) error {
	found, err := x.Replacements(r, clues, least)
	if lost := slices.DeleteFunc(slices.Clone(found), func(i executor.Instance) bool { return !i.Astray }); len(lost) > 0 {
		err = x.End(ctx, r, lost, "outside the group's disks; what they have written stays where they were started")
	}
	if found = slices.DeleteFunc(found, func(i executor.Instance) bool { return i.Astray }); err != nil || len(found) == 0 {
		return err
	}
	closest := slices.MaxFunc(found, func(a, b executor.Instance) int { return int(a.Kinship - b.Kinship) }).Kinship
	found = slices.DeleteFunc(found, func(i executor.Instance) bool { return i.Kinship == executor.Kin && closest > executor.Kin })
	s := executor.ScopeOf(r)
	programs := x.run.AdoptInstances(s, found)
	if len(programs) == 0 {
		return nil
	}
	began := found[0].Started
	for _, i := range found {
		began = min(began, i.Started)
	}
	x.reclaimed.Store(s, time.Now())
	x.run.NoteStart(s)
	x.run.KeepVigil(s, programs)
	x.record(r, false, fmt.Sprintf("application %s was started outside the cluster, which adopts the processes %v", r.Name, executor.PIDsOf(found)))
	return x.records.Save(r, executor.AppRecord{State: executor.AppStarted, Processes: true, Began: began, Programs: programs})
}

// End implements executor.Seeker.
func (x *Applications) End(ctx context.Context, r executor.Resource, instances []executor.Instance, why string) error {
	x.record(r, true, fmt.Sprintf("the cluster ends the processes %v, which run application %s on node %s %s",
		executor.PIDsOf(instances), r.Name, x.run.Node(), why))
	return x.run.EndInstances(ctx, executor.ScopeOf(r), instances)
}
