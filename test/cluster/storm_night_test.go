package cluster

import (
	"context"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// The night operator asks question 6. It knows nothing of the story: it reads clmgr status, repairs what is named there,
// and types what is advised. It knows only which machines are gone for good, as anybody does who has seen the fire.

const (
	mostCommands = 5
	// glance is the time between two looks at the screen.
	glance = 3 * time.Second
	// typingLimit is when the operator stops waiting for a command. A forced configuration listens for the longest lease.
	typingLimit = 2 * time.Minute
)

// The places in storm.repairs of what the operator does on advice.
const witnessStop, detachment = -1, -2

// A shift is the operator's work until all is well, or as well as it can be.
type shift struct {
	*storm
	gone     []string
	commands []string
	allowed  int
	at       string // the node whose screen is read
	offered  string // the command at the last look
}

// nightShift lets the operator work. The gone machines cannot be repaired.
func (s *storm) nightShift(gone []string) {
	w := &shift{storm: s, gone: gone, allowed: mostCommands}
	s.ledger.say("STORY: the night operator begins; gone for good: %v", gone)
	defer s.happened()
	defer s.facts.hold(unmanaged, "")() // question 3 rests meanwhile
	for idle := time.Now(); ; s.pass(glance) {
		sc, anybody := w.look()
		switch {
		case !anybody:
			w.repairMachines()
		case w.repairNamed(&sc):
			s.pass(leeway)
			idle = time.Now()
		case w.typeAdvised(&sc):
			idle = time.Now()
		case w.offered == "" && w.isContent(&sc):
			return
		}
		if time.Since(idle) > s.limit()+2*standbyFaultShows {
			s.find(deadEnd, "", "nothing leads on after %q. %s", w.commands, &sc)
			s.pass(stormStep)
			return
		}
	}
}

// look reads the screen. If that does not know the cluster's state, the next look is on another node.
func (w *shift) look() (sc screen, anybody bool) {
	living := slices.DeleteFunc(slices.Clone(w.names), func(n string) bool { return w.machines[n].agent() == nil })
	if len(living) == 0 {
		return sc, false
	}
	if !slices.Contains(living, w.at) {
		w.at = living[w.random(len(living))]
	}
	if sc = w.screenOf(w.at); sc.blind && w.advised(&sc) == nil {
		w.at = living[(slices.Index(living, w.at)+1)%len(living)]
	}
	for _, e := range sc.entries {
		if strings.Contains(e.Root.Advice, "its own clmgr status") && slices.Contains(living, e.Root.Object) && w.advised(&sc) == nil {
			w.at = e.Root.Object
		}
	}
	return sc, true
}

func (w *shift) isForGood(place int) bool {
	return slices.ContainsFunc(w.defects[place], func(f fact) bool { return f.defect == staysOff && slices.Contains(w.gone, f.node) })
}

// repairMachines needs no screen, because there is none.
func (w *shift) repairMachines() {
	for place := range w.repairs {
		if !w.isForGood(place) && slices.ContainsFunc(w.defects[place], func(f fact) bool { return f.defect == staysOff || f.defect == hungDisk }) {
			w.repair(place)
		}
	}
}

func (w *shift) repairNamed(sc *screen) (repaired bool) {
	if sc.blind && strings.Contains(sc.String(), "detach the device") && len(w.gone) > 0 && w.facts.has(repositoryDisk, wasReverted) && w.repairs[detachment] == nil {
		w.ledger.say("the operator detaches the repository disk, because %s", sc)
		m := w.machines[sc.node]
		m.trouble.Store(&diskTrouble{what: "detached", err: errBlind})
		w.repairs[detachment] = func() { m.trouble.Store(nil) }
		return true
	}
	for i := range sc.entries {
		for _, place := range slices.DeleteFunc(w.namedTroubles(sc, &sc.entries[i]), w.isForGood) {
			w.ledger.say("the operator repairs %v, because %s shows: %s", w.defects[place], sc.node, textOf(&sc.entries[i]))
			repaired, w.offered = w.repair(place), ""
		}
	}
	return repaired
}

// isContent reports whether all services run, and each alarm names what is gone for good.
func (w *shift) isContent(sc *screen) bool {
	return w.allServed() && !sc.blind && !slices.ContainsFunc(sc.entries, func(e health.Entry) bool {
		return e.Severity != api.SeverityInfo && !slices.ContainsFunc(w.gone, func(n string) bool { return strings.Contains(textOf(&e), n) })
	})
}

// advised returns the first problem whose command changes something, and whose condition holds.
func (w *shift) advised(sc *screen) *api.Problem {
	for i := range sc.entries {
		for _, p := range sc.entries[i].Remedies() {
			if token := "clmgr add token " + p.Object; strings.Contains(p.Advice, token) { // it is the second choice there
				p.Command = token
			}
			if acts(p.Command) && w.conditionHolds(sc, p) && (p.Severity != api.SeverityInfo || !w.isContent(sc)) {
				return p
			}
		}
	}
	return nil
}

var (
	onlyShows = regexp.MustCompile(`^(netstat|clmgr (-v )?(status|check|explain|query|view|verify|compare|help))\b`)
	nodeName  = regexp.MustCompile(`\bn\d\b`)
	joinToken = regexp.MustCompile(`TOKEN=holdfast\S+`)
)

func acts(command string) bool { return command != "" && !onlyShows.MatchString(command) }

// conditionHolds checks what the advice asks its reader to be sure of.
func (w *shift) conditionHolds(sc *screen, p *api.Problem) bool {
	allGone := func(nodes []string) bool {
		return !slices.ContainsFunc(nodes, func(n string) bool { return !slices.Contains(w.gone, n) })
	}
	named := nodeName.FindAllString(p.Command, -1)
	switch words := strings.Fields(p.Command); words[1] + " " + words[2] {
	case "confirm node_down":
		return allGone(named)
	case "confirm quorum_lost":
		return len(named) > 0 && allGone(named)
	case "confirm data_loss": // the other nodes may have the newer data, and may return
		return !slices.ContainsFunc(w.setup.servingNodes(), func(n string) bool {
			return n != named[0] && !slices.Contains(w.gone, n) && sc.status.Node(n).State != api.NodeNormal
		})
	case "join cluster": // it needs a token from another node
		return false
	case "add token":
		return !sc.blind && w.isOutside(named[0])
	}
	return !p.Risky || p.Code != problem.NoQuorum.Code || allGone(sc.status.Cluster.Quorum.Unheard)
}

func (s *storm) isOutside(node string) bool {
	a := s.machines[node].agent()
	return a != nil && a.Status().Cluster.State == api.ClusterNotConfigured
}

// typeAdvised types a command that two looks in a row have offered, because nobody types within a moment.
func (w *shift) typeAdvised(sc *screen) bool {
	p, before := w.advised(sc), w.offered
	if w.offered = ""; p == nil {
		return false
	}
	if p.Command != before {
		w.offered = p.Command
		return false
	}
	w.ledger.say("%s", sc)
	if w.commands = append(w.commands, p.Command); len(w.commands) > w.allowed {
		w.find(deadEnd, "", "%d commands were not enough: %q. %s", w.allowed, w.commands, sc)
		w.pass(stormStep)
	}
	w.noteReports()
	w.obey(sc, p)
	w.followed[p.Code] = true
	w.pass(glance)
	return true
}

// obey carries out one piece of advice, and tells the other questions what the operator has given up.
func (w *shift) obey(sc *screen, p *api.Problem) {
	args, named := strings.Fields(p.Command)[1:], nodeName.FindAllString(p.Command, -1)
	switch args[0] + " " + args[1] {
	case "stop " + health.WitnessUnit(&sc.status):
		witness := w.names[len(w.names)-1]
		w.gone = append(w.gone, witness)
		w.lasts(witnessStop, func() func() { return w.keepOff(witness) })
		return
	case "confirm quorum_lost":
		w.facts.note(wasForced, "")
		w.beforeRestore(w.names)
		args = append(args, "CONFIRM="+strings.NewReplacer("DEAD=", "", "LOST=", "").Replace(strings.Join(args[2:], ",")))
		if strings.Contains(p.Advice, "FENCE=no") && (w.fenceProvesNothing() || w.facts.anywhere(wasReverted, wasCold)) {
			args = append(args, "FENCE=no")
		}
	case "confirm data_loss":
		w.manyRestored, w.rowsReported = true, true
		w.db.do(func() { w.rowsAtRestore = w.db.written })
		args = append(args, "CONFIRM="+named[0])
	case "format repository":
		if strings.Contains(p.Advice, "OVERWRITE=yes") { // the rig has no other device
			args = append(args, "OVERWRITE=yes")
		}
	case "discard copy":
		w.giveUpCopy(named[0])
		args = append(args, "CONFIRM="+named[0])
	case "add token":
		if w.allServed() { // each machine that returns needs its own token and its own start
			w.allowed += 2
		}
		w.typeOn(named[0], p, "join", "cluster", joinToken.FindString(w.typeOn(sc.node, p, args...)))
		delete(w.facts, fact{empty, named[0]})
		return
	}
	w.typeOn(sc.node, p, append([]string{"-o", "json"}, args...)...)
}

// typeOn returns the command's output. The command may fail, because a trouble may still be hidden. It must not be
// refused, nor stop a service or a machine of which the advice says nothing.
func (w *shift) typeOn(node string, p *api.Problem, args ...string) string {
	a, done, began, served := w.machines[node].agent(), make(chan typed, 1), time.Now(), map[string]string{}
	if a == nil {
		return ""
	}
	_, announced, _ := strings.Cut(p.Advice, "this interrupts")
	sick := func(node string) bool { return w.facts.has(node, opMonitor, hungDisk, fullDisk) } // that stops groups by itself
	shown := a.Status().Concerns
	for _, g := range w.setup.groups() {
		at := w.server(g)
		retried := slices.ContainsFunc(shown, func(c api.Problem) bool { // the screen says that the node repeats its stop by itself
			return c.Code == problem.StopUnconfirmed.Code && c.Group == g && c.Node == at
		})
		if at != "" && !strings.Contains(announced, g) && !sick(at) && !sick(w.holder()) && !retried {
			served[g] = at
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), typingLimit)
	defer cancel()
	var planned *plan
	if q, ok := health.AdvisedRequest(p.Command); ok && len(q.Applications) == 0 {
		planned = planOf(a, q)
	}
	w.plan = nil
	go func() { done <- w.clmgr(ctx, a, args...) }()
	w.passUntil(2*typingLimit, func() bool {
		for _, g := range slices.Sorted(maps.Keys(served)) {
			if w.rig.holder(g) != served[g] {
				w.find(deadEnd, g, "%s has stopped %s, and the advice was only: %s", p.Command, g, p.Advice)
				delete(served, g)
			}
		}
		return len(done) > 0 && time.Since(began) >= glance
	})
	if len(done) == 0 {
		w.t.Fatalf("%s has not returned, long after it was interrupted", p.Command)
	}
	result := <-done
	w.ledger.say("the operator types on %s: %s: exit status %d %s", node, p.Command, result.status, strings.Join(strings.Fields(result.errors), " "))
	if result.wasRefused() {
		w.find(deadEnd, "", "%s advises %s, which is refused: %s", node, p.Command, strings.Join(strings.Fields(result.errors), " "))
	}
	if result.status == 0 {
		w.answered(planned, false)
	}
	failsByItself := func(n string) bool { return w.facts.has(n, opMonitor) && w.facts.has(n, opStop) } // while a command waits for its monitors
	_, harm, _ := strings.Cut(p.Advice, "this resets")
	for _, n := range w.names {
		if w.machines[n].diedSince(began) && !strings.Contains(harm, n) && !w.facts.has(n, hungDisk, cutOff, lossy) && !failsByItself(n) {
			w.find(deadEnd, "", "%s has reset %s, and the advice was only: %s", p.Command, n, p.Advice)
		}
	}
	return result.out + result.errors
}

func (m *machine) diedSince(t time.Time) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.died.After(t)
}

// wasRefused tells a refusal from a command that was accepted, and has not reached its goal.
func (t typed) wasRefused() bool {
	var e session.ErrorOutput
	if at := strings.Index(t.errors, "{"); at < 0 || json.Unmarshal([]byte(t.errors[at:]), &e) != nil {
		return t.status != 0
	}
	return slices.Contains([]api.Code{api.CodeRefused, api.CodeInvalid, api.CodeMissing, api.CodeNotFound, api.CodeUnavailable, api.CodeInternal}, api.Code(e.Code))
}

// goneForGood chooses the machines that never return, in every second story. One node that can serve is left.
func (s *storm) goneForGood(seed uint64) []string {
	off := slices.DeleteFunc(slices.Clone(s.names), func(n string) bool { return !s.facts.has(n, staysOff) })
	if seed%2 == 0 || !slices.ContainsFunc(s.setup.servingNodes(), func(n string) bool { return !s.facts.has(n, staysOff, empty) }) {
		return nil
	}
	return off
}
