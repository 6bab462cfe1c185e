package cluster

import (
	"fmt"
	"maps"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// A storm plays one story on a rig. Only the story's own goroutine uses it.
type storm struct {
	*rig
	setup *setup
	facts facts

	repairs      map[int]func() // of the steps that last, by their place in the story
	defects      map[int][]fact // likewise
	afterRepairs []func()       // what the operator can finish only when the cluster is back
	ends         map[fact]func()
	costly       []*trouble
	backups      map[string]machineImage
	lastHolder   string
	turnGiven    time.Time            // while a machine is patched
	apiBack      time.Time            // when the platform's API was last repaired
	suspects     map[string]bool      // the nodes that the cluster has not seen to be rid of the first group
	sickSince    map[string]time.Time // when a node's monitor began to fail, or its daemon started since
	handStarts   map[string]time.Time // since when a node could have ended an instance that was started by hand
	crashed      time.Time            // when the application last did
	lieUnchecked time.Time            // until when the cluster may still believe the fence device
	lastRestore  time.Time
	addresses    int
	// startedBesideHang is when a daemon last started while another one ran on a disk that hangs.
	startedBesideHang time.Time
	lastHang          time.Time // of a state disk
	diskFreed         time.Time // when a full one last got space

	changes       int
	promises      []*promise
	rowLosses     chan rowLoss
	rowsGone      map[string]int // by node: a row that a restore has taken from the primary, and that this node still had
	rowsAtRestore int            // the last row that was written before the last restore
	manyRestored  bool           // there was more than one restore of a member
	rowsReported  bool
	glimpses      map[string][]glimpse
	hearings      map[string]hearing
	orders        []*ordered
	outages       map[string]*downtime
	settled       bool // the last step was given time to end
	over          bool // a finding has ended the story
	foretold      forecast
	plan          *plan // of the newest command, until it has come true

	result
}

// A result is what came of a story.
type result struct {
	found     *finding // the first, or nil
	evidence  []string
	excused   map[string]bool
	followed  map[string]bool // the codes of the problems whose command the operator has typed
	lasted    time.Duration
	plansHeld int // that were compared with what happened
}

// stormBegins is a day on which eras follow the clock. Fake time begins in 2000.
var stormBegins = time.Date(2027, 1, 4, 9, 0, 0, 0, time.UTC)

// longestPlay is in real time. A story takes seconds.
const longestPlay = 5 * time.Minute

// goroutinesLeft returns the stacks of the goroutines that still live in fake time. It leaves out those that wait for
// a request which raft has dropped: raft does not answer what is still in its queues when it shuts down, and its futures
// cannot be cancelled. A real daemon's process ends then.
func goroutinesLeft() []string {
	all := make([]byte, 8<<20)
	stacks := strings.Split(string(all[:runtime.Stack(all, true)]), "\n\n")
	return slices.DeleteFunc(stacks, func(stack string) bool {
		return !strings.Contains(stack, "synctest bubble") || strings.Contains(stack, "consensus.(*Node).settle.func") ||
			strings.Contains(stack, "raft.(*deferError).Error") && strings.Contains(stack, "consensus.(*Node).await.func")
	})
}

// play never fails the test, so that a story can be played again while it is shrunk.
func play(t *testing.T, st story) (res result) {
	stuck := time.AfterFunc(longestPlay, func() {
		debug.SetTraceback("all")
		panic(fmt.Sprintf("fake time hardly advances, because daemons spin or wait for a mutex. To repeat it: make storm STORY=%s", st))
	})
	defer stuck.Stop()
	defer func() { // synctest panics if goroutines stay blocked for ever
		why := recover()
		if why == nil || res.found != nil {
			return
		}
		if left := goroutinesLeft(); len(left) > 0 || fmt.Sprintf("%T", why) != "runtime.synctestDeadlockError" {
			res.found, res.evidence = &finding{text: fmt.Sprint(why)}, left
		}
	}()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(stormBegins))
		quiet := &quietTest{TB: t}
		s := &storm{rig: newRig(quiet, st.setup.options(st.seed)), setup: st.setup, facts: facts{}, repairs: map[int]func(){}, ends: map[fact]func(){},
			defects: map[int][]fact{}, rowsGone: map[string]int{}, suspects: map[string]bool{}, sickSince: map[string]time.Time{},
			handStarts: map[string]time.Time{}, glimpses: map[string][]glimpse{}, hearings: map[string]hearing{},
			backups: map[string]machineImage{}, rowLosses: make(chan rowLoss, 100), outages: map[string]*downtime{},
			excused: map[string]bool{}, followed: map[string]bool{}}
		done := make(chan struct{})
		go func() { // a fatal error ends only this goroutine
			defer close(done)
			s.tell(st)
		}()
		<-done
		s.lasted = time.Since(s.ledger.began)
		if problems := quiet.problems(); len(problems) > 0 && !s.over {
			s.found, s.evidence = &finding{text: problems[0]}, s.screens()
		}
		if s.found != nil {
			_, journal := s.ledger.verdict()
			s.evidence = append(tail(journal, 100), s.evidence...)
		}
		s.unblock()
		s.close()
		res = s.result
	})
	return res
}

// tell lets the story happen, calls the night operator, and then repairs what is left.
func (s *storm) tell(st story) {
	s.prepare()
	s.settled = true
	for i, step := range st.steps {
		check := s.leftAlone(step)
		s.happen(i, step)
		if s.settled = step.next == 0; !s.settled {
			s.pass(step.next)
			continue
		}
		s.settleDown(step)
		check()
		s.makePromise()
	}
	s.lasts(len(st.steps), s.askForecast)
	s.nightShift(s.goneForGood(st.seed))
	s.ledger.say("STORY: everything is repaired")
	for _, place := range slices.Backward(slices.Sorted(maps.Keys(s.repairs))) {
		s.repair(place)
	}
	s.finish()
	s.askPromises()
	s.askRecord()
}

// prepare leaves a cluster that has moved its first group, and has been changed, since the snapshots.
func (s *storm) prepare() {
	s.setup.form(s.rig)
	if s.db != nil {
		s.db.do(func() { s.db.promises, s.db.onLoss = true, s.noteRowLoss })
	}
	for _, g := range s.setup.groups() {
		s.outages[g] = &downtime{down: time.Now(), needless: time.Now()}
	}
	s.pass(2 * time.Second)
	s.backUp()
	to := s.standby()
	troubleByKey("move").begin(s)
	if !s.passUntil(time.Minute, func() bool { return s.holder() == to && s.allServed() && (s.db == nil || len(s.current()) == 2) }) {
		s.t.Fatalf("the first move to %s has not ended", to)
	}
	s.makePromise()
}

func (s *storm) happen(place int, st step) {
	s.ledger.say("STORY: %s (the holder is %s, the standby %s)", st.words(), s.holder(), s.standby())
	s.happened()
	if time.Now().Before(s.lieUnchecked) {
		s.facts.note(lieWasHidden, "")
	}
	if st.trouble == nil {
		for i := range place {
			if s.repair(i) {
				break
			}
		}
		s.pass(leeway)
		s.resume()
	} else {
		if st.trouble.costs > 0 && !slices.Contains(s.costly, st.trouble) {
			s.costly = append(s.costly, st.trouble)
		}
		s.lasts(place, func() func() { return st.trouble.begin(s) })
	}
	s.happened()
}

// lasts begins a trouble, and notes its repair and the defects that it has left.
func (s *storm) lasts(place int, begin func() (repair func())) {
	before := maps.Clone(s.facts)
	if repair := begin(); repair != nil {
		s.repairs[place] = repair
		s.defects[place] = slices.DeleteFunc(slices.Collect(maps.Keys(s.facts)), func(f fact) bool { return s.facts[f] <= before[f] })
	}
}

// happened gives the cluster its published time anew.
func (s *storm) happened() {
	for _, o := range s.outages {
		o.needless, o.down, o.excused = time.Now(), time.Now(), false
	}
}

func (s *storm) repair(place int) bool {
	repair := s.repairs[place]
	if delete(s.repairs, place); repair != nil {
		repair()
	}
	return repair != nil
}

// settleDown waits until the step's consequences are over.
func (s *storm) settleDown(st step) {
	wait := shortLease + leeway
	if st.trouble != nil {
		wait = max(wait, st.trouble.unfolds)
	}
	s.pass(wait)
	s.passUntil(s.limit()+time.Second, s.allServed)
}

func (s *storm) allServed() bool {
	return !slices.ContainsFunc(s.setup.groups(), func(g string) bool { return s.server(g) == "" })
}

// finish gives the members time to meet again, and the operator the last word. Everything must run then.
func (s *storm) finish() {
	s.patient(func() {
		s.pass(shortLease + leeway)
		s.passUntil(s.limit(), s.allAgree)
		for _, f := range s.afterRepairs {
			f()
		}
		s.nightShift(nil)
	})
	s.passUntil(2*s.limit(), func() bool { return s.allServed() && s.allAgree() })
	s.pass(shortLease) // for the report of a member that has just returned
	s.passUntil(s.limit()+time.Second, s.allServed)
}

// patient runs f without a limit for outages.
func (s *storm) patient(f func()) {
	defer s.happened()
	defer s.facts.hold(unmanaged, "")()
	f()
}

// allAgree reports whether all members follow one leader, and have the same definition.
func (s *storm) allAgree() bool {
	seen := map[string]bool{}
	for _, n := range s.names {
		a := s.machines[n].agent()
		if a == nil {
			return false
		}
		c := a.Status().Cluster
		if seen[fmt.Sprint(c.Leader, c.Term, c.DefinitionVersion)] = true; !c.Quorum.Have && !s.facts.has(n, empty) {
			return false
		}
	}
	return len(seen) == 1 || s.facts.anywhere(empty)
}

// stormStep is the time between two looks at the world.
const stormStep = 250 * time.Millisecond

func (s *storm) pass(d time.Duration) { s.passUntil(d, func() bool { return false }) }

// passUntil lets time pass, and asks the questions that always apply. A finding ends the story.
func (s *storm) passUntil(limit time.Duration, done func() bool) bool {
	for end := time.Now().Add(limit); !done(); {
		if !time.Now().Before(end) {
			return false
		}
		time.Sleep(min(stormStep, time.Until(end)))
		s.tend()
		s.follow()
		s.askHolders()
		s.askRows()
		s.askData()
		s.askByHand()
		s.askServices()
		s.glimpse()
		s.askOrders()
		s.askPlan()
		if s.over {
			runtime.Goexit()
		}
	}
	return true
}

// unblock ends the faults in which a goroutine would wait beyond the end of the story.
func (s *storm) unblock() {
	for f, end := range s.ends {
		if s.facts[f] > 0 {
			end()
		}
	}
}

// A quietTest collects what the rig would fail the test for.
type quietTest struct {
	testing.TB
	mu    sync.Mutex
	lines []string
}

func (q *quietTest) Errorf(format string, args ...any) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.lines = append(q.lines, fmt.Sprintf(format, args...))
}

func (q *quietTest) Error(args ...any) { q.Errorf("%s", fmt.Sprint(args...)) }
func (q *quietTest) Fatal(args ...any) { q.Fatalf("%s", fmt.Sprint(args...)) }

func (q *quietTest) Fatalf(format string, args ...any) {
	q.Errorf(format, args...)
	runtime.Goexit()
}

func (q *quietTest) Logf(format string, args ...any) {
	if *verbose {
		q.TB.Logf(format, args...)
	}
}

func (q *quietTest) problems() []string {
	q.mu.Lock()
	defer q.mu.Unlock()
	return slices.Clone(q.lines)
}
