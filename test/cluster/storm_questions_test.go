package cluster

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// A question is one of the eight that the storm asks of each story.
type question int

const (
	broken question = iota // the rig itself has failed, or one of its other checks
	twoHolders
	lostChange
	notServed
	calledRunning
	falseForecast
	deadEnd
	disturbed
	falseRecord
)

func (q question) String() string {
	return [...]string{"the rig's own checks", "1. two holders", "2. something confirmed is gone", "3. a service that could run is down",
		"4. a service that is down is called running", "5. a false forecast", "6. the advice does not lead out",
		"7. a healthy service was disturbed", "8. the record is not what clients got"}[q]
}

// A finding is a bad answer.
type finding struct {
	question
	group, text string
}

// find records a finding, unless an exception covers it.
func (s *storm) find(q question, group, format string, args ...any) {
	f := finding{q, group, fmt.Sprintf(format, args...)}
	for _, e := range exceptions {
		if slices.Contains(e.questions, q) && e.applies(s, f) {
			s.ledger.say("excused (%s): %s", e.key, f.text)
			s.excused[e.key], s.over = true, s.over || q == twoHolders // nothing can be judged after that
			return
		}
	}
	s.ledger.say("FOUND: %s", f.text)
	if !s.over {
		s.found, s.evidence, s.over = &f, s.screens(), true
	}
}

// askHolders is question 1. The order of generations is checked too, as long as no log has gone back.
func (s *storm) askHolders() {
	others, twice := s.ledger.news()
	for _, text := range twice {
		s.find(twoHolders, "", "%s", text)
	}
	for _, text := range others {
		if !s.facts.anywhere(wasReverted) {
			s.find(broken, "", "%s", text)
		}
	}
}

// A promise is a change that the cluster has confirmed.
type promise struct {
	name string
	// knownBy lists the members that had it, and have not been restored since.
	knownBy []string
	// restored means that a restore has come after it. reported means that check has shown a loss since then, or while
	// the change was missing.
	restored, reported bool
}

// makePromise changes the definition in a way that nothing else depends on.
func (s *storm) makePromise() {
	if !slices.ContainsFunc(s.names, s.decides) {
		return
	}
	s.changes++
	p := &promise{name: fmt.Sprint("change", s.changes)}
	if s.change("add "+p.name, func(d *cluster.Definition) {
		d.ApplicationControllers = append(d.ApplicationControllers, cluster.ApplicationController{Name: p.name, StartScript: "/opt/start", StopScript: "/opt/stop"})
	}) {
		s.promises = append(s.promises, p)
		s.pass(2 * time.Second) // a member cannot report what it has learned in its last second
		s.noteWhoKnows()
	}
}

func (s *storm) definitionOf(member string) *cluster.Definition {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	a := s.machines[member].agent()
	if a == nil {
		return nil
	}
	d, _, _ := definitionOn(ctx, a) // nil after an error
	return d
}

func (s *storm) noteWhoKnows() {
	for _, n := range s.living() {
		d := s.definitionOf(n)
		for _, p := range s.promises {
			if d != nil && d.ApplicationController(p.name) != nil && !slices.Contains(p.knownBy, n) {
				p.knownBy = append(p.knownBy, n)
			}
		}
	}
}

// beforeRestore notes that these members are about to forget.
func (s *storm) beforeRestore(members []string) {
	s.noteReports()
	for _, p := range s.promises {
		p.restored, p.knownBy = true, slices.DeleteFunc(p.knownBy, func(n string) bool { return slices.Contains(members, n) })
	}
	s.askKeptRows()
	for _, n := range members {
		s.giveUpCopy(n)
	}
}

// noteReports looks whether check shows that something was lost.
func (s *storm) noteReports() {
	for _, n := range s.living() {
		for _, shown := range s.machines[n].agent().Status().Problems {
			for _, p := range s.promises {
				p.reported = p.reported || shown.Code == problem.DecisionsLost.Code && (p.restored || s.lacks(n, p))
			}
			s.rowsReported = s.rowsReported || len(s.rowsGone) > 0 && (shown.Code == problem.DecisionsLost.Code || shown.Code == problem.CopyKept.Code)
		}
	}
}

func (s *storm) lacks(member string, p *promise) bool {
	d := s.definitionOf(member)
	return d != nil && d.ApplicationController(p.name) == nil
}

// lossReported is also true if the operator has ended the warning that came with the loss of a change.
func (s *storm) lossReported() bool {
	return slices.ContainsFunc(s.living(), func(n string) bool { return s.problemText(n, problem.DecisionsLost.Code) != "" }) ||
		slices.ContainsFunc(s.promises, func(p *promise) bool { return p.reported && !p.restored })
}

// askPromises is question 2 for changes. It is asked when all members are back. Nobody can report a change that all who
// knew it have forgotten.
func (s *storm) askPromises() {
	s.noteReports()
	for _, n := range s.living() {
		d := s.definitionOf(n)
		for _, p := range s.promises {
			switch {
			case d == nil || d.ApplicationController(p.name) != nil:
			case !p.restored:
				s.find(lostChange, "", "%s was confirmed, and no restore came after it, but %s lacks it", p.name, n)
			case !p.reported && len(p.knownBy) > 0:
				s.find(lostChange, "", "a restore has taken %s back, which %v knew, but check reports nothing", p.name, p.knownBy)
			}
		}
	}
	if s.askKeptRows(); len(s.rowsGone) > 0 && !s.rowsReported {
		s.find(lostChange, "db", "a restore has taken rows back that nodes still have (%v), but check reports nothing", s.rowsGone)
	}
}

// askRows is question 2 for the database.
func (s *storm) askRows() {
	if s.db != nil {
		s.askFoundRows()
	}
	for len(s.rowLosses) > 0 {
		loss := <-s.rowLosses
		if loss.row > s.rowsAtRestore {
			s.find(lostChange, "db", "%s has become the primary without row %d, which was confirmed after the last restore", loss.primary, loss.row)
		}
		for _, n := range loss.keepers {
			if s.rowsGone[n] = loss.row; !s.manyRestored {
				release := func() {}
				if !loss.askable {
					release = s.facts.hold(keeperUnheard, "")
				}
				s.find(lostChange, "db", "%s has become the primary without row %d, which %s has, although only one member has forgotten", loss.primary, loss.row, n)
				release()
			}
		}
	}
}

// askKeptRows looks whether the copies that have more than a restored primary are kept.
func (s *storm) askKeptRows() {
	for n, row := range s.rowsGone {
		if server := s.db.on(n); !server.keeps(row) {
			s.find(lostChange, "db", "the copy on %s was overwritten, although it had the confirmed row %d", n, row)
		}
	}
}

type rowLoss struct {
	primary string
	row     int
	keepers []string // the nodes that have it
	askable bool     // one of them was running, could be reached, and was not stale
}

// noteRowLoss is called by the database, with its lock held.
func (s *storm) noteRowLoss(primary string, row int) {
	keepers := slices.DeleteFunc(s.setup.servingNodes(), func(n string) bool { return !s.db.servers[n].has(row) })
	s.rowLosses <- rowLoss{primary, row, keepers, slices.ContainsFunc(keepers, func(n string) bool {
		return s.db.servers[n].up && s.lan.Open(primary, n) && s.db.servers[n].has(max(row, s.rowsAtRestore-1)) // the last may be unconfirmed
	})}
}

// askServices is questions 3 and 4. It is asked all the time.
func (s *storm) askServices() {
	for _, g := range s.setup.groups() {
		o := s.outages[g]
		if o.excused = o.excused && s.server(g) == ""; s.server(g) != "" || !s.couldRun(g) || o.excused {
			o.needless = time.Now()
		} else if took := time.Since(o.needless); took > s.limit() {
			s.find(notServed, g, "%s could run, but is not served after %v", g, took)
			o.excused = true
		}
		if at := s.rig.holder(g); at != "" && s.isRouted(at) {
			o.down, o.held, o.claim = time.Now(), time.Now(), ""
		} else if time.Since(o.down) > s.noticing() && time.Since(o.looked) >= 2*time.Second {
			o.looked = time.Now()
			was := o.claim // a new leader may need a moment to hear of it
			if o.claim = s.calledRunningBy(g); o.claim != "" && was != "" {
				s.find(calledRunning, g, "%s has been down for %v, but %s", g, time.Since(o.down), o.claim)
			}
		}
	}
}

// A downtime says since when a group runs nowhere, and since when it is not served although it could be.
type downtime struct {
	down, needless time.Time
	held           time.Time // last; unlike down, the story does not set it anew
	looked         time.Time // at the headlines
	claim          string    // what a node said then, if that was false
	excused        bool      // until it is served again, or the next thing happens
}

// noticing returns how long a node may take to notice that a group is down: it trusts its knowledge for one lease.
func (s *storm) noticing() time.Duration {
	if s.setup.fence {
		return max(s.limit(), longLease+leeway)
	}
	return s.limit()
}

// calledRunningBy returns what a node says that shows the group as running, or "".
func (s *storm) calledRunningBy(group string) string {
	for _, n := range s.living() {
		st := s.machines[n].agent().Status()
		v, g := health.Judge(&st), st.Group(group)
		if g != nil && g.Wanted != api.GroupOffline && (v.Summary == health.Well || v.Summary == health.ServingWithWarning ||
			v.Severity == api.SeverityOK && len(g.OnlineOn()) > 0) {
			return n + " says: " + v.Headline
		}
	}
	return ""
}

// A forecast is what one node says of a loss.
type forecast struct {
	lost     []string
	survived string            // the sentence that says so, or ""
	next     map[string]string // by group: the node that explain or "What if" names
}

var movesTo = regexp.MustCompile(`if (\w+) fails, it moves to (\w+)`)

// forecastOn reads the forecast for the loss of a member or, if room is set, of its whole room.
func (s *storm) forecastOn(asked, member string, room bool) forecast {
	a := s.machines[asked].agent()
	if a == nil {
		return forecast{}
	}
	st := a.Status()
	f := forecast{lost: []string{member}, next: map[string]string{}}
	if room {
		f.lost = s.setup.roomOf(member)
		if site := st.Site(st.SiteOf(member)); site != nil && site.Loss != nil && site.Loss.Survived == api.Yes {
			f.survived = "the loss of site " + site.Name + " is survived"
		}
		return f
	}
	if strings.HasPrefix(st.Cluster.Quorum.Sentence, "one more failure is survived") {
		f.survived = st.Cluster.Quorum.Sentence
	}
	for _, g := range s.setup.groups() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		e, _ := ask(ctx, a, api.CallExplain, operator, api.ExplainQuery{Group: g}) // empty after an error
		cancel()
		if m := movesTo.FindStringSubmatch(strings.Join(e.Sentences, "\n")); m != nil && m[1] == member {
			f.next[g] = m[2]
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	whatIf, _ := ask(ctx, a, api.CallWhatIf, operator, api.Nothing{}) // empty after an error
	for _, l := range slices.Concat(whatIf.Losses, whatIf.Restarts) {
		if l.Node == member && len(l.To) == 1 && len(l.Failing) == 0 && slices.Contains(s.setup.groups(), l.Group) {
			if said := f.next[l.Group]; said != "" && said != l.To[0] {
				s.find(falseForecast, l.Group, "if %s fails, explain on %s moves %s to %s, and what-if to %s", member, asked, l.Group, said, l.To[0])
			}
			f.next[l.Group] = l.To[0]
		}
	}
	return f
}

// looksTrue reports whether the storm's own facts agree with a forecast.
func (s *storm) looksTrue(f forecast) bool {
	for _, n := range f.lost {
		defer s.facts.hold(staysOff, n)()
	}
	return !slices.ContainsFunc(s.setup.groups(), func(g string) bool {
		return f.survived != "" && !s.couldRun(g) || f.next[g] != "" && !s.fits(g, f.next[g])
	})
}

// askForecast is question 5. The status gets its published time to withdraw a forecast, and then the loss happens.
func (s *storm) askForecast() (repair func()) {
	if time.Since(s.diskFreed) < spaceCounts { // or that node could become the better choice during the takeover
		s.pass(spaceCounts - time.Since(s.diskFreed))
	}
	living, served := s.living(), slices.DeleteFunc(s.setup.groups(), func(g string) bool { return s.server(g) == "" })
	if len(living) == 0 || len(served) == 0 {
		return nil
	}
	asked, member, room := living[s.random(len(living))], s.server(served[0]), s.setup.rooms != nil && s.random(2) == 0
	if s.random(4) == 0 {
		member = living[s.random(len(living))]
	}
	var f forecast
	s.passUntil(standbyFaultShows, func() bool {
		f = s.forecastOn(asked, member, room)
		return s.looksTrue(f)
	})
	if served = slices.DeleteFunc(served, func(g string) bool { return s.server(g) == "" }); f.survived == "" && len(f.next) == 0 {
		return nil
	}
	s.ledger.say("%s forecasts %+v, so that is tried", asked, f)
	s.foretold = f
	repair = s.keepOff(f.lost...)
	s.happened()
	s.pass(time.Second)
	s.passUntil(s.limit(), func() bool { return !slices.ContainsFunc(served, func(g string) bool { return s.server(g) == "" }) })
	for _, g := range served {
		switch at := s.server(g); {
		case at == "" && f.survived != "":
			s.find(falseForecast, g, "%s said %q, but %s is not served after the loss of %v", asked, f.survived, g, f.lost)
		case f.next[g] != "" && at != f.next[g]:
			s.find(falseForecast, g, "%s said that %s moves to %s, but it is on %q after the loss of %v", asked, g, f.next[g], at, f.lost)
		}
	}
	return repair
}

// screens returns what each daemon shows.
func (s *storm) screens() (lines []string) {
	for _, n := range s.living() {
		st := s.machines[n].agent().Status()
		lines = append(lines, n+" shows: "+health.Judge(&st).Headline, "    "+summary(&st))
	}
	a := s.desk()
	if a == nil {
		return lines
	}
	for _, p := range a.Status().Problems {
		if p.Code != problem.VerificationFailed.Code { // the rig's machines have no facts to verify
			lines = append(lines, fmt.Sprintf("problem %s: %s: %s", p.Code, p.What, p.Why))
		}
	}
	h, _ := a.Events(0, 10000) // empty after an error
	for _, e := range h.Events[max(0, len(h.Events)-40):] {
		lines = append(lines, fmt.Sprintf("event %8.3f %s: %s", e.Time.Sub(s.ledger.began).Seconds(), e.Kind, e.Sentence))
	}
	return lines
}
