package evidence

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/check/verify"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

const (
	named    = 3  // findings in one concern
	maxShown = 20 // findings of each sort in one fact
)

type key struct {
	kind  api.FactKind
	group string
}

// A fact is the result of one look. It is not changed once it is set.
type fact struct {
	seen      time.Time
	text      string // what was looked at; empty if nothing could be
	holder    string
	findings  []finding
	unchecked []string
	failing   time.Time // since when the look itself fails, although it should work
	run       run       // of the look at a group's storage
}

// A finding is one thing that is wrong, or with no kind a note.
type finding struct {
	kind           *problem.Kind
	subject, fault string
	program        string // that must be reloaded
	former         string // the node that ran the group with the other file
	hung           []int  // the processes that do not answer
	// aspect tells it from other findings about the subject, and id from those about other contents. Both may be empty.
	aspect, id string
	// mark lets a waiver accept this finding, and not all later ones about the subject. Without one, its code and aspect do so.
	// oldMark is the one that release 4f6b9466 made of its sentence.
	mark, oldMark string
	// patience is how long it must last, because an administrator changes one node after the other.
	patience time.Duration
	accepted bool
	// file means that the nodes have different versions of one, and copies that the cluster could copy it.
	file, copies bool
	mend         drift.Mend
	// protected means that a copy would undo what was accepted. openOn is the node on which a secret is more open.
	protected bool
	openOn    string

	since  time.Time
	lasted bool
}

func (f *finding) String() string { return f.subject + " " + f.fault }

func (f *finding) alarms() bool { return f.kind != nil && !f.accepted }

// identity stays the same for as long as the finding does.
func (f *finding) identity() string {
	if f.id != "" || f.kind == nil {
		return f.id
	}
	return markOf(f.kind.Code) + markOf(f.marked())
}

// add adds differences as findings of one kind.
func (f *fact) add(kind *problem.Kind, patience time.Duration, list []drift.Difference) {
	for i := range list {
		f.addOnce(finding{kind: kind, subject: list[i].Subject, fault: list[i].Fault, aspect: list[i].Aspect, patience: patience})
	}
}

// addOnce leaves out what a second look has found too.
func (f *fact) addOnce(x finding) {
	if !slices.ContainsFunc(f.findings, func(y finding) bool {
		return x.same(y) && (x.aspect == y.aspect || x.kind.Code == problem.StartLosesData.Code)
	}) {
		f.findings = append(f.findings, x)
	}
}

// same reports whether another finding is the same fault, perhaps in other words.
func (f *finding) same(other finding) bool {
	return f.alarms() && other.alarms() && f.kind.Code == other.kind.Code && f.subject == other.subject
}

// check returns the number by which a waiver accepts the finding.
func (f *finding) check() string {
	if slices.Contains([]string{problem.ServiceSilent.Code, problem.PortClosed.Code, problem.ServiceUnreachable.Code,
		problem.ReloadFailed.Code, problem.NotStartedAtBoot.Code, problem.CertificateEnds.Code, problem.AccountEnds.Code,
		problem.DatabaseRecovers.Code, problem.ClientsRefused.Code,
		problem.AssistantWarns.Code}, f.kind.Code) {
		return verify.CheckServiceAnswers
	}
	if f.kind == problem.DataOutside || f.kind.Code == problem.StartInDoubt.Code || f.kind.Code == problem.CommitsUnflushed.Code || f.kind.Code == problem.StartLosesData.Code {
		return verify.CheckOwnStorage
	}
	return verify.CheckLikeHolder
}

func (f *finding) waived(d *cluster.Definition, node string, now time.Time) bool {
	return slices.ContainsFunc([]string{f.subject, f.marked(), f.markedOfOld()}, func(object string) bool { return d.Waived(f.check(), node, object, now) })
}

// marked returns the object of a waiver for this finding alone.
func (f *finding) marked() string {
	code := f.kind.Code
	switch code { // it is the same fault before a move and after it
	case problem.PortBlockedOnHolder.Code:
		code = problem.PortBlocked.Code
	case problem.NotReviewed.Code, problem.ConfigDiffers.Code:
		code = problem.StandbyDiffers.Code
	}
	return f.subject + "@" + cmp.Or(f.mark, markOf(strings.TrimSpace(code+" "+f.aspect)))
}

// markedOfOld returns the object that release 4f6b9466 has offered.
func (f *finding) markedOfOld() string {
	code := f.kind.Code
	if code == problem.CommitsUnflushed.Code || code == problem.StartInDoubt.Code {
		code += " " + f.fault
	}
	return f.subject + "@" + cmp.Or(f.oldMark, f.mark, markOf(code))
}

func markOf(text string) string { return fmt.Sprintf("%.4x", sha256.Sum256([]byte(text))) }

// markOfLack tells what a standby lacks from other faults of the same subject, whichever node is the holder.
func markOfLack(fault, holder string) string {
	words := strings.FieldsFunc(fault, func(r rune) bool { return strings.ContainsRune(" ,;:.'", r) })
	return markOf(strings.Join(slices.DeleteFunc(words, func(word string) bool { return word == holder }), " "))
}

// object returns the name under which a verification finds the waiver, if there is one.
func (f *finding) object(d *cluster.Definition) string {
	for _, object := range []string{f.marked(), f.markedOfOld()} {
		if d != nil && slices.ContainsFunc(d.Waivers, func(w cluster.Waiver) bool { return w.Object == object }) {
			return object
		}
	}
	return f.subject
}

// set replaces a fact. A finding that was there before keeps its time.
func (e *Evidence) set(k key, f fact) {
	raised := e.View().Concerns.From(e.Name(), source)
	e.mu.Lock()
	defer e.mu.Unlock()
	f.seen = time.Now()
	old := e.facts[k]
	for i := range f.findings {
		x := &f.findings[i]
		if x.since = f.seen; !x.alarms() {
			continue
		}
		if old == nil { // an earlier daemon may have waited already
			x.lasted = slices.ContainsFunc(raised, func(c concern.Concern) bool { return c.Code == x.kind.Code && c.Group == k.group })
		} else if at := slices.IndexFunc(old.findings, x.same); at >= 0 {
			x.since, x.lasted = old.findings[at].since, old.findings[at].lasted
		}
		x.lasted = x.lasted || f.seen.Sub(x.since) >= x.patience
	}
	e.facts[k] = &f
}

// fail records a look that gave no result. What was seen before stays, and grows old. expected means that another
// problem names the cause.
func (e *Evidence) fail(k key, why string, expected bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	var f fact
	if old := e.facts[k]; old != nil {
		f = *old
	}
	if f.unchecked = []string{why}; expected {
		f.failing = time.Time{}
	} else if f.failing.IsZero() {
		f.failing = time.Now()
	}
	e.facts[k] = &f
}

func (e *Evidence) forget(k key) {
	e.mu.Lock()
	defer e.mu.Unlock()
	delete(e.facts, k)
}

// keepOnly drops the facts of a kind about the groups for which keep is false.
func (e *Evidence) keepOnly(kind api.FactKind, keep func(group string) bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	maps.DeleteFunc(e.facts, func(k key, _ *fact) bool { return k.kind == kind && !keep(k.group) })
}

// unsettled reports whether a fact has a fault that is younger than the limit. Somebody is then probably at work.
func (e *Evidence) unsettled(k key, limit time.Duration) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	f := e.facts[k]
	return f != nil && slices.ContainsFunc(f.findings, func(x finding) bool {
		return x.alarms() && x.kind != problem.NotReviewed && time.Since(x.since) < limit
	})
}

// concerns returns one concern for each code, in the variant of its first finding.
func (f *fact) concerns(view *state.State, group, node string, now time.Time) (list []concern.Concern) {
	byCode := map[string][]finding{}
	for _, x := range f.findings {
		if x.alarms() && x.lasted && !x.waived(view.Definition, node, now) {
			byCode[x.kind.Code] = append(byCode[x.kind.Code], x)
		}
	}
	for _, found := range byCode {
		var why []string
		for _, x := range found[:min(len(found), named)] {
			why = append(why, x.String())
		}
		if len(found) > named {
			why = append(why, fmt.Sprintf("and %d more", len(found)-named))
		}
		first := found[0]
		list = append(list, concern.Of(first.kind.About(group).In(group).On(node).Because(strings.Join(why, "; ")).
			With("holder", f.holder).With("program", first.program).
			With("subject", first.subject).With("waiver", first.waiver()).With("former", first.former)))
	}
	return list
}

// waiver names no node, because the same difference shows on the other node after a move.
func (f *finding) waiver() string {
	return fmt.Sprintf("clmgr add waiver %s CHECK=%s OBJECT=%s REASON='it is meant so'", f.name(f.marked()), f.check(), executor.ShellWord(f.marked()))
}

var notInName = regexp.MustCompile(`^[^A-Za-z]+|[^A-Za-z0-9]+`)

// name returns a name for an object that deals with the finding. It differs for each key.
func (f *finding) name(key string) string {
	words := strings.Trim(notInName.ReplaceAllString(filepath.Base(f.subject), "_"), "_")
	if words == "" {
		words = "file"
	}
	return fmt.Sprintf("%.20s_%.2x", words, sha256.Sum256([]byte(key)))
}

// shown returns a fact in the form of the API.
func (f *fact) shown(k key, d *cluster.Definition, node string, now time.Time) api.Fact {
	out := api.Fact{Kind: k.kind, Group: k.group, Node: node, State: api.FactHolds, Text: f.text, Unchecked: few(f.unchecked)}
	for _, x := range f.findings {
		switch {
		case x.kind == nil:
			out.Notes = append(out.Notes, x.String())
		case x.accepted:
			out.Notes = append(out.Notes, x.String()+" (accepted)")
		case x.waived(d, node, now):
			out.Notes = append(out.Notes, x.String()+" (waived)")
		case x.kind == problem.NotReviewed:
			out.Notes = append(out.Notes, x.String()+" (not reviewed)")
		default:
			out.State, out.Faults = api.FactFails, append(out.Faults, x.String())
		}
	}
	if out.Faults, out.Notes = few(out.Faults), few(out.Notes); f.text == "" {
		out.State = api.FactUnknown
	} else {
		out.AgeSeconds = time.Since(f.seen).Seconds()
	}
	return out
}

func few(list []string) []string {
	if len(list) <= maxShown {
		return list
	}
	return append(list[:maxShown:maxShown], fmt.Sprintf("and %d more", len(list)-maxShown))
}
