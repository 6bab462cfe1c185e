package promotable

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/executor"
	"github.com/holdfast-ha/holdfast/pkg/executor/promotable/postgres"
	"github.com/holdfast-ha/holdfast/pkg/executor/promotable/standin"
	"github.com/holdfast-ha/holdfast/pkg/executor/replica"
	"github.com/holdfast-ha/holdfast/pkg/state/copies"
)

const (
	tick = 200 * time.Millisecond // between looks at processes
	// askOften and askRarely are the pauses between queries while a standby is joining or in doubt, and otherwise.
	askOften  = 500 * time.Millisecond
	askRarely = 10 * time.Second
	// monitorRarely is the pause between the agent's monitors while nothing changes.
	monitorRarely = 2 * time.Minute
	// stallLimit is how long a silent node may hold up writes. wal_sender_timeout applies to all other nodes.
	stallLimit = time.Second
	// faultsToFail is how many of the agent's monitors must fail in a row.
	faultsToFail = 3
)

// A watch is what the holder knows of the other copies. It lasts for one promotion, and one daemon.
type watch struct {
	mu     sync.Mutex
	scores map[string]string
	marks  map[string]mark
	seen   postgres.Replication // the last answer
	raised []postgres.Limit     // in that answer
	full   bool                 // the last query found no free connection
	faults int
	last   error // of the agent's monitor

	interrupted int
	cancel      context.CancelFunc // ends the running monitor
}

// A mark is a position from which on the primary confirms only writes that a standby has.
type mark struct {
	sender int
	at     postgres.LSN
}

func (w *watch) reset() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.scores, w.marks, w.seen, w.raised, w.full, w.faults, w.last = nil, nil, postgres.Replication{}, nil, false, 0, nil
}

func (w *watch) score(node string) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.scores[node]
}

func (w *watch) setScore(node, score string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.scores == nil {
		w.scores, w.marks = map[string]string{}, map[string]mark{}
	}
	w.scores[node] = score
	delete(w.marks, node)
}

func (w *watch) fault() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.faults < faultsToFail {
		return nil
	}
	return w.last
}

// interrupt ends the running monitor, which may be waiting for the log, and allows none until resume is called.
func (w *watch) interrupt() (resume func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.interrupted++; w.cancel != nil {
		w.cancel()
	}
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.interrupted--
	}
}

// monitor runs the agent's monitor on the primary. The caller has the turn.
func (a app) monitor(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	w := &a.watch
	w.mu.Lock()
	if w.cancel = cancel; w.interrupted > 0 {
		cancel()
	}
	w.mu.Unlock()
	c := &action{app: a, name: "monitor"}
	exit, err := c.run(ctx)
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case exit == exitPromoted:
		w.faults, err = 0, nil
	case ctx.Err() != nil, c.waiting: // not the server's fault
	case exit > 0, errors.Is(err, standin.ErrUnknown):
		w.faults, w.last = w.faults+1, err
	case err == nil:
		err = errors.New("the agent's monitor reports a standby")
	}
	return err
}

// A leader runs the agent's monitor whenever the primary's standbys have changed.
type leader struct {
	app
	asked, monitored time.Time
	judged           string    // the state that the last successful monitor began with
	due              bool      // the last query or monitor failed
	altered, noticed time.Time // the last ALTER SYSTEM, and when it was seen
	senders          []postgres.Sender
	stalls           map[int]stall // by sender
}

// A stall is a standby that lacks WAL, and has not reported progress.
type stall struct {
	at    postgres.LSN
	since time.Time
}

// Lead watches the primary's standbys until ctx ends.
func (x *Applications) Lead(ctx context.Context, r executor.Resource) {
	l := &leader{app: x.app(r)}
	l.watch.reset()
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	for {
		if v := l.view(); l.shouldAsk(v) {
			if l.ask(ctx, v); !l.due { // a slow disk must not hold up the work on a lost standby
				l.recordCheckpoint(ctx, v) // whatever serves is the group's data, also after a restore by hand
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

func (l *leader) shouldAsk(v replica.View) bool {
	since := time.Since(l.asked)
	gone := func(s postgres.Sender) bool { return syscall.Kill(s.PID, 0) != nil }
	if since >= askRarely || slices.ContainsFunc(l.senders, gone) {
		return true
	}
	if at := l.dir.Altered(); !at.Equal(l.altered) { // a reload is likely to follow
		l.altered, l.noticed = at, time.Now()
	}
	return since >= askOften && (l.due || time.Since(l.noticed) < askRarely || slices.ContainsFunc(v.Nodes, func(n string) bool { return l.unsettled(v, n) }))
}

// unsettled reports whether a node is expected to connect, to catch up, or to be gone.
func (l *leader) unsettled(v replica.View, node string) bool {
	own := postgres.Replication{Senders: l.senders}.SendersOf(node)
	switch {
	case node == v.Self:
		return false
	case !slices.Contains(v.Alive, node):
		return len(own) > 0
	case len(own) == 0:
		return v.Copies != nil && v.Copies.Standbys[node].State == copies.Running
	}
	return len(own) > 1 || own[0].State != "streaming"
}

func (l *leader) ask(ctx context.Context, v replica.View) {
	l.asked, l.senders, l.due = time.Now(), nil, true
	if s, err := l.look(ctx); err != nil || s.Role != postgres.Primary || !s.Ready {
		l.judged = ""
		return
	}
	release, err := l.take(ctx)
	if err != nil {
		return
	}
	defer release()
	s, err := l.look(ctx) // a demotion may have had the turn
	if err != nil || s.Role != postgres.Primary {
		return
	}
	server := l.server()
	seen, err := server.Replication(ctx)
	if err != nil { // the application's monitor reports it
		return
	}
	l.watch.mu.Lock()
	l.watch.seen, l.watch.raised = seen, server.RaisedIn(seen.Limits)
	l.watch.mu.Unlock()
	l.senders = seen.Senders
	if v.Copies.IsCurrent(v.Self) {
		_ = l.announceDatabase(v) // an adopted primary had no promotion; the next query tries again
	}
	l.dropStalled(v, seen)
	if l.synchronous() && seen.Names != seen.FileNames { // the agent was killed before its reload, and does not repeat it
		_ = syscall.Kill(s.PID, syscall.SIGHUP)
	}
	state := fingerprint(v, seen)
	if state == l.judged && time.Since(l.monitored) < l.monitorEvery() {
		l.due = false
		return
	}
	if err := l.monitor(ctx); err != nil {
		if l.judged = ""; !errors.Is(err, context.Canceled) {
			l.log.Warn("the agent's monitor failed on the primary", "application", l.r.Name, "cause", err.Error())
		}
		return
	}
	l.judged, l.monitored, l.asked = state, time.Now(), time.Time{} // the monitor may have changed the state
}

// monitorEvery is short if the agent has checks that the query does not make.
func (l *leader) monitorEvery() time.Duration {
	if p := l.r.App.Params; p["monitor_sql"] != "" || p["maxlag"] != "" {
		return askRarely
	}
	return monitorRarely
}

// fingerprint is the same for two states in which the agent's monitor does the same.
func fingerprint(v replica.View, r postgres.Replication) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%q", r.Names)
	for _, n := range v.Nodes {
		fmt.Fprint(&b, " ", n)
		for _, s := range r.SendersOf(n) {
			fmt.Fprint(&b, " ", s.PID, s.State, s.Sync)
		}
	}
	return b.String()
}

// dropStalled ends the connection of a standby that holds up writes, if the cluster does not hear its node either, or
// if the node has connected anew. A silent node that still follows keeps its connection: the primary may be the one that
// is cut off from the log, and could not go on alone.
func (l *leader) dropStalled(v replica.View, r postgres.Replication) {
	stalls := map[int]stall{}
	for _, n := range v.Nodes {
		own := r.SendersOf(n)
		for _, s := range own {
			if s.Flushed >= r.Flushed || slices.Contains(v.Alive, n) && len(own) == 1 {
				continue
			}
			st, known := l.stalls[s.PID]
			if !known || st.at != s.Flushed {
				st = stall{s.Flushed, time.Now()}
			}
			if stalls[s.PID] = st; time.Since(st.since) >= stallLimit && l.dir.Runs(s.PID) {
				l.log.Warn("ending the connection of a standby that does not answer", "application", l.r.Name, "node", n)
				_ = syscall.Kill(s.PID, syscall.SIGTERM)
			}
		}
	}
	l.stalls = stalls
}

// Peer calls a copy current if the agent has scored it, it has replayed what the primary had written, and, in
// synchronous mode, the primary has waited for it since.
func (x *Applications) Peer(ctx context.Context, r executor.Resource, node string) replica.Progress {
	a := x.app(r)
	w := &a.watch
	w.mu.Lock()
	score, m, seen := w.scores[node], w.marks[node], w.seen
	w.mu.Unlock()
	if score == "" || negative(score) {
		return replica.Progress{Sentence: a.unscored(seen, node)}
	}
	s := a.server()
	seen, sender, err := a.following(ctx, s, node)
	if err == nil && m.sender != sender.PID {
		m, err = a.mark(ctx, s, node, sender)
		if err == nil {
			seen, sender, err = a.following(ctx, s, node)
		}
	}
	if err != nil {
		return replica.Progress{Sentence: err.Error()}
	}
	// A standby on another timeline reports positions too, but is sent nothing and replays nothing.
	if reached := min(sender.Sent, sender.Flushed, sender.Replayed); m.sender != sender.PID || reached < m.at {
		return replica.Progress{Sentence: toGo(seen.Flushed, reached)}
	}
	if a.ownMethod() {
		if err := a.callMethod(ctx, "caught-up", node); err != nil {
			return replica.Progress{Sentence: err.Error()}
		}
	}
	return replica.Progress{Current: true}
}

// following returns the node's only connection, if it streams and, in synchronous mode, is the one that the primary
// waits for now and after a reload.
func (a app) following(ctx context.Context, s postgres.Server, node string) (postgres.Replication, postgres.Sender, error) {
	seen, err := s.Replication(ctx)
	if err != nil {
		return seen, postgres.Sender{}, err
	}
	own := seen.SendersOf(node)
	if len(own) != 1 || own[0].State != "streaming" || a.synchronous() && !waitsFor(seen, own[0]) {
		return seen, postgres.Sender{}, errors.New(a.unscored(seen, node))
	}
	return seen, own[0], nil
}

// waitsFor accepts only the setting that pgsql writes. With a list, another standby could take this one's place unnoticed.
func waitsFor(r postgres.Replication, s postgres.Sender) bool {
	return s.Sync == "sync" && r.Names == r.FileNames && strings.EqualFold(strings.Trim(r.Names, `"`), s.Name)
}

// mark finds the position that a standby must reach.
//
// pg_stat_replication calls a standby synchronous as soon as its sender has read the setting. But commits wait only once
// the checkpointer has read it too, which a busy one puts off. It has when it completes a new checkpoint.
func (a app) mark(ctx context.Context, s postgres.Server, node string, sender postgres.Sender) (mark, error) {
	score := a.watch.score(node)
	if a.synchronous() {
		if err := s.Checkpoint(ctx); err != nil {
			return mark{}, err
		}
	}
	seen, err := s.Replication(ctx)
	if err != nil {
		return mark{}, err
	}
	m := mark{sender.PID, seen.Flushed}
	a.watch.mu.Lock()
	defer a.watch.mu.Unlock()
	if ctx.Err() != nil || score == "" || negative(score) || a.watch.scores[node] != score {
		return mark{}, errors.New("its state has just changed")
	}
	a.watch.marks[node] = m
	return m, nil
}

// unscored says why the primary does not count on a node.
func (a app) unscored(r postgres.Replication, node string) string {
	own := r.SendersOf(node)
	switch {
	case len(own) == 0:
		return "it is not connected to the primary"
	case own[0].State != "streaming":
		return toGo(r.Flushed, own[0].Flushed)
	case a.synchronous() && r.Names != "" && !strings.EqualFold(strings.Trim(r.Names, `"`), node):
		return "it follows, but the primary waits only for " + strings.Trim(r.Names, `"`)
	case a.synchronous():
		return "it follows, but the primary does not wait for it yet"
	}
	return "it follows, but the agent does not allow its promotion"
}

func toGo(primary, standby postgres.LSN) string {
	if standby == 0 {
		return "it is connecting to the primary"
	}
	const megabyte = 1 << 20
	return fmt.Sprintf("%d MB of WAL to go", (primary-min(primary, standby))/megabyte+1)
}
