// Package events runs the administrator's commands around events, and writes hacmp.out.
//
// What happens elsewhere, or has happened already (node_down), is told to each node by the log: its pre- and post-commands run there
// one after another, in the order of the history. Work on a group (rg_move_acquire, start_server) has its commands around it, on the
// node that does the work, and after those of all that the node heard before.
//
// Why this cannot make two nodes hold one group, nor keep a node from letting go in time:
//
//   - No command decides anything. The only thing that it can do to the cluster is to let an acquisition fail, or to let a report come later;
//     both only delay a start.
//   - The lease does not wait, and nothing starts. From L_soft on (hurry) no pre-, post- or recovery command begins, the one under way is killed, and
//     the release goes on in that moment without waiting for its end: what remains until L_hard is the resources' alone. The deadman
//     knows nothing of commands. An acquisition that waited for a command then fails instead of going on.
//   - "Released" is said only when no command of the group's own events is left: they carry the group's name, are recorded before they are executed
//     as all actions are, and what cannot be killed makes the release a failed one. The last look at the resources comes after them.
//   - Commands of the cluster's events and notify commands belong to no group, and nothing of what keeps the cluster safe waits for them.
package events

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
	"github.com/holdfast-ha/holdfast/pkg/util/logfile"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
	"github.com/holdfast-ha/holdfast/pkg/util/redact"
)

// errHurry is returned when the node stops waiting for a command.
var errHurry = errors.New("this node does not wait for commands, because its lease is running out")

// Scope returns the scope of the commands around a group's events or, if group is empty, around the cluster's.
func Scope(group string) executor.Scope {
	return executor.Scope{Group: group, Kind: "event", Name: "commands"}
}

const (
	maxLane      = 256 // events that wait for their commands
	oldestEvent  = 5 * time.Minute
	killPatience = 2*executor.DefaultKillWait + time.Second // wait for a killed command before the release counts as failed
)

// Scripts runs commands around events on one node. It is safe for concurrent use. Its methods do not block, but those
// of a Work do.
type Scripts struct {
	*member.Member
	formerMark    string // the mark file's content when the daemon started
	cluster, node string
	run           func(context.Context, executor.Command) executor.Outcome
	unfinished    func(executor.Scope) error // fails if a command of the scope may still be running
	out           io.WriteCloser
	now           func() time.Time
	log           *slog.Logger
	mark          string // the file that records the newest event handled
	boot          string
	met           func(failed bool)

	taken uint64 // newest event of the history; loop goroutine only
	begun bool   // loop goroutine only
	// Whether the node is starting its cluster services (node_up), and when a group last started or stopped here
	// meanwhile. Accessed only from the loop goroutine.
	rising bool
	quiet  time.Time
	failed []*failedCommand      // loop goroutine only
	sites  map[string]*siteEvent // loop goroutine only

	mu    sync.Mutex
	lanes map[string]*lane
	left  map[string][]<-chan struct{} // abandoned commands, by group; each is closed when it exits
	wg    sync.WaitGroup
}

// Needs lists this package's dependencies on the rest of the daemon.
type Needs struct {
	Cluster          string // the cluster's name
	Boot             string // identifies this boot
	StateDir, LogDir string
	Run              func(context.Context, executor.Command) executor.Outcome
	Unfinished       func(executor.Scope) error // fails if a command of the scope may still be running
	Ran              func(failed bool)          // counts the commands run
}

// New opens hacmp.out.
func New(own *member.Member, needs Needs) (*Scripts, error) {
	f, err := logfile.Open(filepath.Join(needs.LogDir, "log", "hacmp.out"), hacmpOutLimit, hacmpOutKeep)
	if err != nil {
		return nil, err
	}
	out := &logfile.Queue{To: f, Gap: logfile.PlainGap, Patience: hacmpOutPatience,
		Failed: func(err error) { own.Log().Warn("cannot write hacmp.out", "error", err) }}
	d := &Scripts{Member: own, cluster: needs.Cluster, node: own.Name(), run: needs.Run, out: out, now: own.Wall, log: own.Log(), boot: needs.Boot,
		mark: filepath.Join(needs.StateDir, "events.mark"), unfinished: needs.Unfinished, met: needs.Ran}
	d.loadMark()
	d.loadFailed()
	member.Serve(own, methodClear, d.serveClear)
	return d, nil
}

// Start starts checking the conditions of user-defined events.
func (d *Scripts) Start() { d.Go(d.keepUserEvents) }

// A lane runs functions one at a time, in order.
type lane struct {
	queue []func()
	busy  bool
	tail  chan struct{} // closed when everything queued so far has finished
}

// put queues f on a lane. It reports whether there was room.
func (d *Scripts) put(name string, f func()) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.lanes == nil {
		d.lanes = map[string]*lane{}
	}
	l := d.lanes[name]
	if l == nil {
		l = &lane{}
		d.lanes[name] = l
	}
	if len(l.queue) >= maxLane {
		return false
	}
	done := make(chan struct{})
	l.tail = done
	l.queue = append(l.queue, func() { defer close(done); f() })
	if !l.busy {
		l.busy = true
		d.wg.Go(func() { d.drain(l) })
	}
	return true
}

func (d *Scripts) drain(l *lane) {
	for {
		d.mu.Lock()
		if len(l.queue) == 0 {
			l.busy = false
			d.mu.Unlock()
			return
		}
		f := l.queue[0]
		l.queue = l.queue[1:]
		d.mu.Unlock()
		f()
	}
}

const clusterLane = "" // notify commands have a lane for each event

// before returns a channel that is closed when the commands of all cluster events handled so far have finished, or nil
// if there are none.
func (d *Scripts) before() <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	if l := d.lanes[clusterLane]; l != nil && (l.busy || len(l.queue) > 0) {
		return l.tail
	}
	return nil
}

// Take queues the commands for new events in the history. The loop calls it before it starts any work based on the same
// view. known means that the log knows this boot.
func (d *Scripts) Take(ctx context.Context, view *state.State, known bool) {
	if d == nil {
		return // an incomplete member, in a test
	}
	last := view.LastEvent()
	if !d.begun {
		// A restarted daemon finds its boot in the log before it has replayed the events that were handled already.
		if handled, _ := d.markOfThisBoot(); !known || last < handled && !d.Shared.CaughtUp {
			return
		}
		d.begun, d.taken = true, d.readMark(view)
		d.rising, d.quiet = d.risen(view), d.now()
		for _, e := range view.Events(0) {
			if e.ID <= d.taken {
				d.followSites(view.Definition, e)
			}
		}
	}
	d.reconcileNodeUp(view)
	d.repeatFailed(ctx, view)
	if last == d.taken {
		d.completeSites(view)
		return
	}
	if last < d.taken { // another cluster's history
		d.taken = last
	}
	now := d.now()
	marked := d.Save("events", func() { d.writeMark(last) })
	for _, e := range view.Events(d.taken + 1) {
		d.taken = e.ID
		if e.Name == state.EventNodeUp && e.Node == d.node {
			d.rising, d.quiet = true, now
		}
		d.followSites(view.Definition, e)
		k := cluster.FindEvent(e.Name)
		if k == nil || k.Kind != cluster.EventOfCluster || view.Definition == nil || now.Sub(e.At) > oldestEvent {
			continue
		}
		o := occurrenceOf(view.Definition, e)
		if own := view.Definition.UserEventOf(e.Name, e.Sentence); own != nil {
			o.resource = own.Name
			if own.RunOn == cluster.RunOnAll || e.Node == d.node {
				o.own = own
			}
		}
		commands := view.Definition.EventCommands(e.Name) != nil || o.own != nil
		run := func() {
			if commands {
				<-marked
			}
			d.happened(ctx, o)
		}
		if !d.put(clusterLane, run) {
			d.log.Error("the commands of an event are skipped, because too many events are waiting", "event", e.Name, "id", e.ID)
		}
	}
}

// loadMark loads an earlier daemon's mark for readMark, because the loop must not read files.
func (d *Scripts) loadMark() {
	b, _ := os.ReadFile(d.mark) // without it the mark is this boot's first event
	d.formerMark = strings.TrimSpace(string(b))
}

func (d *Scripts) markOfThisBoot() (event uint64, ok bool) {
	boot, id, _ := strings.Cut(d.formerMark, " ")
	if n, err := strconv.ParseUint(id, 10, 64); err == nil && boot == d.boot {
		return n, true
	}
	return 0, false
}

// readMark returns the newest event whose commands an earlier daemon of this boot started. If there is none, it returns
// the event that introduced this boot; earlier events are in the past.
func (d *Scripts) readMark(view *state.State) uint64 {
	if n, ok := d.markOfThisBoot(); ok && n <= view.LastEvent() {
		return n
	}
	mark := view.LastEvent()
	for _, e := range view.Events(0) {
		if e.Name == state.EventNodeBoot && e.Node == d.node {
			mark = e.ID
		}
	}
	return mark
}

// writeMark is called before the commands run, so that a command that was running when the daemon crashed is not run
// again.
func (d *Scripts) writeMark(event uint64) {
	if err := durable.Replace(d.mark, fmt.Appendf(nil, "%s %d\n", d.boot, event)); err != nil {
		d.log.Warn("cannot store which event's commands ran last", "error", err)
	}
}

// An occurrence is one event as it happens on this node.
type occurrence struct {
	name, node, group, resource, sentence string
	id                                    uint64 // in the history; 0 for this node's own work
	commands                              cluster.EventCommands
	own                                   *cluster.UserEvent // the event whose recovery program runs here, or nil
	site                                  []string           // more variables for its commands

	began   time.Time
	actions []string // for the summary
}

func occurrenceOf(d *cluster.Definition, e state.Event) occurrence {
	o := occurrence{name: e.Name, node: e.Node, group: e.Group, sentence: e.Sentence, id: e.ID, site: siteVariables(d, e)}
	if c := d.EventCommands(e.Name); c != nil {
		o.commands = *c
	}
	return o
}

// words returns the text that follows the event's name in hacmp.out.
func (o *occurrence) words() string {
	return strings.Join(strings.Fields(strings.Join([]string{o.name, o.node, o.group, o.resource}, " ")), " ")
}

// happened runs the commands of a cluster event.
func (d *Scripts) happened(ctx context.Context, o occurrence) {
	if ctx.Err() != nil {
		return // the daemon is stopping
	}
	d.begin(ctx, &o)
	for _, c := range o.commands.Pre {
		d.clusterCommand(ctx, &o, "pre", c, nil)
	}
	failed := d.runOwn(ctx, &o)
	for _, c := range o.commands.Post {
		d.clusterCommand(ctx, &o, "post", c, failed)
	}
	d.end(ctx, &o, failed)
}

// runOwn runs the program of a user-defined event.
func (d *Scripts) runOwn(ctx context.Context, o *occurrence) error {
	if o.own == nil || o.own.Recovery == "" {
		return nil
	}
	around := o.commands.Timeout
	o.commands.Timeout = o.own.Timeout
	defer func() { o.commands.Timeout = around }()
	return d.command(ctx, o, "recovery", o.own.Recovery, nil, 0)
}

func (d *Scripts) begin(ctx context.Context, o *occurrence) {
	o.began = d.now()
	d.write(preamble(o) + stamp(o.began) + " EVENT START: " + o.words() + "\n")
	d.tell(ctx, *o, "start", nil)
}

func (d *Scripts) end(ctx context.Context, o *occurrence, failed error) {
	now := d.now()
	line := " EVENT COMPLETED: " + o.words() + " 0"
	if failed != nil {
		line = " EVENT FAILED: 1: " + o.words() + " 1 # " + redact.Bounded(phrase.OneLine(failed.Error()), maxLine)
	}
	d.write(stamp(now) + line + "\n" + eventSummary(o, now))
	d.tell(ctx, *o, "complete", failed)
}

// tell runs the notify command without waiting for it.
func (d *Scripts) tell(ctx context.Context, o occurrence, phase string, failed error) {
	if o.commands.Notify == "" {
		return
	}
	if !d.put(o.name, func() { _ = d.command(ctx, &o, phase, o.commands.Notify, failed, 0) }) {
		d.log.Error("a notify command is skipped, because too many of this event are waiting", "event", o.name, "command", o.commands.Notify)
	}
}

// command runs one command until it exits or times out.
func (d *Scripts) command(ctx context.Context, o *occurrence, phase, path string, failed error, try int) error {
	group := o.group
	notify := phase == "start" || phase == "complete"
	if notify || o.id != 0 {
		group = ""
	}
	timeout := o.commands.Timeout
	if timeout <= 0 {
		timeout = cluster.DefaultEventTimeout
	}
	c := executor.Command{Scope: Scope(group), Op: phase, Path: path, Args: []string{o.name, phase},
		Env: d.environment(o, phase, failed, try), Timeout: timeout, OutputLimit: maxCommandOutput}
	if o.name == state.EventConfigTooLong { // its own command would raise it again, and so on
		c.Warn = func(executor.Command, time.Duration) {}
	}
	out := d.run(ctx, c)
	d.met(out.Err != nil)
	lines := fmt.Sprintf(":%s[%s] %s\n", o.name, phase, path)
	for line := range strings.Lines(out.Output) {
		lines += ":" + o.name + "[" + phase + "] " + phrase.OneLine(strings.TrimRight(line, "\n")) + "\n"
	}
	word := "rc=" + strconv.Itoa(out.Exit)
	status := word
	if out.Err != nil {
		status += " # " + redact.Bounded(phrase.OneLine(out.Err.Error()), maxLine)
		d.log.Warn("a command of an event failed", "event", o.name, "phase", phase, "command", path, "error", out.Err)
	}
	d.write(lines + ":" + o.name + "[" + phase + "] " + path + " " + status + "\n")
	if !notify {
		o.actions = append(o.actions, action(commandWords[phase], o.object(), filepath.Base(path)+" "+word))
	}
	return out.Err
}

const (
	maxCommandOutput = 8 << 10 // how much of a command's output goes into hacmp.out
	maxLine          = 400     // maximum length of a sentence there
)

var commandWords = map[string]string{"pre": "Pre-event command", "post": "Post-event command", "recovery": "Recovery command"}

// environment returns a command's environment variables. Their names are a public interface (docs/tasks/events.md).
func (d *Scripts) environment(o *occurrence, phase string, failed error, try int) []string {
	status := "0"
	if failed != nil {
		status = "1"
	}
	env := []string{"HOLDFAST_CLUSTER=" + d.cluster, "HOLDFAST_NODE=" + d.node, "HOLDFAST_EVENT=" + o.name, "HOLDFAST_PHASE=" + phase,
		"HOLDFAST_EVENT_NODE=" + o.node, "HOLDFAST_GROUP=" + o.group, "HOLDFAST_RESOURCE=" + o.resource, "HOLDFAST_STATUS=" + status,
		"HOLDFAST_SENTENCE=" + phrase.OneLine(o.sentence), "LOCALNODENAME=" + d.node, "GROUPNAME=" + o.group}
	env = append(env, o.site...)
	if o.id != 0 {
		env = append(env, "HOLDFAST_EVENT_ID="+strconv.FormatUint(o.id, 10))
	}
	if try > 0 {
		env = append(env, "HOLDFAST_TRY="+strconv.Itoa(try))
	}
	return env
}

// siteVariables names the site of an event's node, and the addresses that its group has there.
func siteVariables(d *cluster.Definition, e state.Event) []string {
	site := d.SiteOf(e.Node)
	if site == "" {
		return nil
	}
	var addresses []string
	if g := d.Group(e.Group); g != nil {
		for _, label := range d.ServiceIPsOn(g, e.Node) {
			addresses = append(addresses, d.ServiceIP(label).Address)
		}
	}
	return []string{"HOLDFAST_SITE=" + site, "HOLDFAST_ADDRESSES=" + strings.Join(addresses, " ")}
}

// A Work runs the events of one job on a group. A nil Work runs no commands and writes nothing.
type Work struct {
	d       *Scripts
	life    context.Context // the daemon's: notify commands outlive the work
	group   string
	def     *cluster.Definition
	first   <-chan struct{} // closed when the commands of earlier events have finished
	hurried chan struct{}
	once    sync.Once
}

// Group prepares the events of a job on a group. Call it only from the loop goroutine.
func (d *Scripts) Group(ctx context.Context, def *cluster.Definition, group string) *Work {
	if d == nil || def == nil {
		return nil
	}
	return &Work{d: d, life: ctx, group: group, def: def, first: d.before(), hurried: make(chan struct{})}
}

// Hurry stops all waiting for commands. It is idempotent and safe for concurrent use.
func (r *Work) Hurry() {
	if r != nil {
		r.once.Do(func() { close(r.hurried) })
	}
}

func (r *Work) hurries() bool {
	select {
	case <-r.hurried:
		return true
	default:
		return false
	}
}

// Around runs work as the named event, between its commands. After a failure it runs the recovery command and retries:
// everything if again is true, otherwise only the part before work.
func (r *Work) Around(ctx context.Context, name, resource string, again bool, work func() error) error {
	if r == nil {
		return work()
	}
	o := occurrence{name: name, node: r.d.node, group: r.group, resource: resource}
	if c := r.def.EventCommands(name); c != nil {
		o.commands = *c
	}
	r.wait(ctx, r.first)
	r.d.begin(r.life, &o)
	err := r.try(ctx, &o, again, work)
	for _, c := range o.commands.Post {
		_ = r.command(ctx, &o, "post", c, err, 0)
	}
	r.d.end(r.life, &o, err)
	return err
}

func (r *Work) try(ctx context.Context, o *occurrence, again bool, work func() error) error {
	limit := 0
	if o.commands.Recovery != "" {
		limit = max(o.commands.RecoveryLimit, 1)
	}
	ready := false
	for try := 1; ; try++ {
		var err error
		retry := true
		if !ready {
			err = r.pre(ctx, o)
		}
		if err == nil && !releasing(o.name) && r.hurries() {
			return errHurry // nothing may start now, least of all because a wait was skipped
		}
		if err == nil {
			ready = true
			err, retry = work(), again
			o.actions = append(o.actions, workLines(o, err)...)
		}
		if err == nil || !retry || try > limit || ctx.Err() != nil || r.hurries() {
			return err
		}
		if bad := r.command(ctx, o, "recovery", o.commands.Recovery, err, try); bad != nil {
			return fmt.Errorf("%w; its recovery command %s failed, too: %w", err, o.commands.Recovery, bad)
		}
	}
}

// releasing reports whether the event is part of a release.
func releasing(event string) bool {
	return event == "rg_move_release" || event == "stop_server" || event == "release_vg_fs" || event == "release_service_addr"
}

// pre runs the pre-commands. An error means that the event must not continue.
func (r *Work) pre(ctx context.Context, o *occurrence) error {
	for _, c := range o.commands.Pre {
		if err := r.command(ctx, o, "pre", c, nil, 0); err != nil && o.commands.FailOnError && !errors.Is(err, errHurry) {
			return fmt.Errorf("pre-command of %s: %w", o.name, err)
		}
	}
	return nil
}

// command runs a command of the group, and stops waiting for it when the lease runs out.
func (r *Work) command(ctx context.Context, o *occurrence, phase, path string, failed error, try int) error {
	if r.hurries() {
		r.d.write(":" + o.name + "[" + phase + "] " + path + " # not run: " + errHurry.Error() + "\n")
		return errHurry
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	beside := *o // an abandoned command writes to its own copy
	beside.actions = nil
	var err error
	done := make(chan struct{})
	r.d.wg.Go(func() {
		defer close(done)
		err = r.d.command(ctx, &beside, phase, path, failed, try)
	})
	select {
	case <-done:
		o.actions = append(o.actions, beside.actions...)
		return err
	case <-r.hurried:
		cancel(errHurry)
		r.d.leave(r.group, done)
		return errHurry
	}
}

// leave records a group's command that was told to stop and is no longer waited for.
func (d *Scripts) leave(group string, done <-chan struct{}) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.left == nil {
		d.left = map[string][]<-chan struct{}{}
	}
	d.left[group] = append(d.left[group], done)
}

// wait waits until the channel is closed, the lease runs out, or the context is done.
func (r *Work) wait(ctx context.Context, c <-chan struct{}) {
	if c == nil {
		return
	}
	select {
	case <-c:
	case <-r.hurried:
	case <-ctx.Done():
	}
}

// Ended waits briefly for all commands of the group to exit. It returns an error if one remains, since its effects are
// unknown.
func (d *Scripts) Ended(group string) error {
	if d == nil {
		return nil
	}
	d.mu.Lock()
	left := d.left[group]
	delete(d.left, group)
	d.mu.Unlock()
	limit := time.NewTimer(killPatience)
	defer limit.Stop()
	for i, done := range left {
		select {
		case <-done:
		case <-limit.C:
			for _, rest := range left[i:] {
				d.leave(group, rest)
			}
			return fmt.Errorf("a command of group %s is still running", group)
		}
	}
	return d.unfinished(Scope(group))
}

// Close waits for the commands, whose context has been cancelled.
func (d *Scripts) Close() {
	d.wg.Wait()
	_ = d.out.Close()
}

// hacmp.out is rotated to hacmp.out.1, and so on up to 7, as in PowerHA.
const (
	hacmpOutLimit = 8 << 20
	hacmpOutKeep  = 7
	// hacmpOutPatience is how long an event waits for one of its lines to be written.
	hacmpOutPatience = 100 * time.Millisecond
)

func (d *Scripts) write(text string) {
	if _, err := io.WriteString(d.out, text); err != nil {
		d.log.Warn("cannot write hacmp.out", "error", err)
	}
}
