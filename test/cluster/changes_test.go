package cluster

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
)

var changeHistories = flag.Int("cluster.changes", 9, "TestChangeHistories: how many histories of changes are judged")

// TestChangeHistories has administrators on all machines concurrently change the definition (live and staged), sync,
// undo, move, suspend and resume groups, and read. Meanwhile machines crash, are cut off or stopped, and agents are
// killed. porcupine checks each history.
//
// The model is a single copy of the definition and of the staged changes, each with its version, that answers requests
// in sequence. An acknowledged change applies from then on, for everybody, exactly once. A change that was refused or
// reported as not done never applies. A change with an unknown outcome may do either.
func TestChangeHistories(t *testing.T) {
	const each = 3
	if testing.Short() {
		*changeHistories = min(*changeHistories, 6)
	}
	found := map[string]int{}
	judged := 0
	missing := func() string {
		wanted := []string{"set done", "set conflict", "stage done", "stage conflict", "sync done", "undo done", "move done",
			"suspend done", "resume done", "confirmed reads", "older reads", "asked again"}
		if !testing.Short() { // these need a fault at the right moment, which a few histories can miss
			wanted = append(wanted, "set unknown", "move unknown", "nothing was done")
		}
		return unreached(found, wanted...)
	}
	enough := uint64(*changeHistories+each-1) / each
	for s := uint64(1); s <= enough || s <= 10*enough && missing() != ""; s++ { // rare outcomes may need more histories
		if *seed != 0 {
			s = *seed
		}
		o := options{seed: s, fence: s%3 == 0, snapshots: s%2 == 0, groups: []string{"g1 n1 n2 n3", "g2 n2 n3 n1"}}
		switch {
		case s%4 == 2:
			o.profile = "fast"
		case s%4 == 3:
			o.nodes = 2 // with the volume
			o.groups = []string{"g1 n1 n2", "g2 n2 n1"}
		}
		t.Run(fmt.Sprintf("seed %d", s), func(t *testing.T) {
			inBubble(t, o, func(r *rig) {
				for i := range each {
					h := newChangeHistory(r, i)
					h.run(25 * time.Second)
					h.judge()
					judged++
					for k, n := range h.counts {
						found[k] += n
					}
				}
			})
		})
		if *seed != 0 {
			return
		}
	}
	t.Logf("%d histories; in all: %v", judged, found)
	if k := missing(); k != "" && !t.Failed() {
		t.Errorf("no history had %q: the test does not reach it", k)
	}
}

// A changeOp is one call by an administrator, and a changeAnswer is its outcome.
type changeOp struct {
	kind   string // set, stage, sync, undo, read; move, readMoves; suspend, resume, readSuspended
	base   uint64 // for set and stage, the versions it was based on; sync and undo use only the second
	staged uint64
	text   string // for set and stage; for move, who asked
}

type changeAnswer struct {
	end string // done, already, conflict (another one came first), refused, unknown
	defined
	moves     string
	suspended bool
}

// defined is the model's whole view of the definition.
type defined struct {
	version, stagedVersion uint64
	text, staged           string // staged is empty if nothing is staged
}

// A changeHistory records the requests made on one cluster, their answers, and their times.
type changeHistory struct {
	r      *rig
	no     int
	began  defined
	since  uint64 // the last event before it
	mu     sync.Mutex
	ops    map[string][]porcupine.Operation // by subject
	counts map[string]int
	serial int
	stop   chan struct{}
	done   sync.WaitGroup
	// moved lists who asked for each move, from the events, in the log's order.
	moved []string
}

func newChangeHistory(r *rig, no int) *changeHistory {
	return &changeHistory{r: r, no: no, ops: map[string][]porcupine.Operation{}, counts: map[string]int{}, stop: make(chan struct{})}
}

func (h *changeHistory) count(what string) {
	h.mu.Lock()
	h.counts[what]++
	h.mu.Unlock()
}

func (h *changeHistory) next() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.serial++
	return h.serial
}

func (h *changeHistory) add(client int, op changeOp, call time.Time, out changeAnswer) {
	about := "definition"
	switch op.kind {
	case "move", "readMoves":
		about = "g1"
	case "suspend", "resume", "readSuspended":
		about = "g2"
	}
	end := time.Now().UnixNano()
	if out.end == "unknown" {
		end = 1 << 62
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ops[about] = append(h.ops[about], porcupine.Operation{ClientId: client, Input: op, Call: call.UnixNano(), Output: out, Return: end})
}

// run injects a storm of faults while clients work, and then reads the final state.
func (h *changeHistory) run(d time.Duration) {
	r := h.r
	time.Sleep(10 * time.Second) // let operations left over from the previous storm settle
	h.began = h.look()
	h.since = r.eventsSeen()
	begin := time.Now()
	for i := range 2 * len(r.names) {
		c := &changeClient{h: h, id: i, node: r.names[i%len(r.names)], hasty: i == 0, rng: rand.New(rand.NewPCG(r.options.seed, uint64(i+100*h.no)))}
		h.done.Go(c.run)
	}
	for end := begin.Add(d); time.Now().Before(end); {
		h.fault()
		time.Sleep(time.Duration(r.random(6000)) * time.Millisecond)
		r.reconcile()
		if r.random(2) == 0 {
			r.lan.Heal()
		}
	}
	close(h.stop)
	r.recoverSuspended(90 * time.Second)
	h.done.Wait()
	time.Sleep(10 * time.Second)
	r.await(30*time.Second, "the last reads are confirmed", func() bool {
		c := &changeClient{h: h, id: 99, node: r.leader(), rng: rand.New(rand.NewPCG(1, 1))}
		return c.node != "" && c.read(true) && c.readGroups()
	})
	h.moved = r.movesSince(h.since)
	r.await(90*time.Second, "both groups are served again", func() bool {
		r.reconcile()
		reply, err := r.try(api.Request{Op: api.OpResume, Groups: []string{"g2"}})
		return err == nil && reply.Refused == "" && r.holder("g1") != "" && r.holder("g2") != ""
	})
}

// look reads the current state while no request is in progress.
func (h *changeHistory) look() defined {
	var d defined
	h.r.await(30*time.Second, "the first look is confirmed", func() bool {
		a := h.r.anyAgent()
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		var err error
		if err = a.Confirm(ctx); err == nil {
			d, err = definedAt(a)
		}
		return err == nil
	})
	return d
}

func (h *changeHistory) fault() {
	r := h.r
	v := r.names[r.random(len(r.names))]
	l := r.leader()
	if l != "" && r.random(3) > 0 {
		v = l
	}
	o := r.others(v)[r.random(len(r.names)-1)]
	switch r.random(7) {
	case 0:
		r.ledger.say("fault: crash %s", v)
		r.machines[v].crash()
	case 1:
		r.ledger.say("fault: isolate %s", v)
		r.lan.Isolate(v)
	case 2:
		r.ledger.say("fault: cut %s -> %s", v, o)
		r.lan.CutOneWay(v, o)
	case 3:
		r.ledger.say("fault: cut %s and %s", v, o)
		r.lan.Cut(v, o)
	case 4:
		r.machines[v].kill9()
		time.Sleep(time.Duration(r.random(1500)) * time.Millisecond)
		r.reconcile()
	case 5:
		r.machines[v].freeze(r.random(2) == 0)
		time.Sleep(time.Duration(r.random(4000)) * time.Millisecond)
		r.machines[v].thaw()
	case 6:
		r.lan.SetLoss(float64(r.random(30))/100, r.options.seed)
		time.Sleep(time.Duration(r.random(4000)) * time.Millisecond)
		r.lan.SetLoss(0, 1)
	}
}

// recoverSuspended ends all faults and waits until there is a leader and every machine is up.
func (r *rig) recoverSuspended(limit time.Duration) {
	r.t.Helper()
	for _, n := range r.names {
		r.machines[n].thaw()
	}
	r.lan.Heal()
	r.await(limit, "all machines are there again", func() bool {
		r.reconcile()
		r.reviveNodes()
		return r.leader() != "" && r.allUp()
	})
}

func (r *rig) eventsSeen() uint64 {
	list, err := r.anyAgent().Events(0, 1)
	must(r.t, err)
	return list.Next
}

const movedBy = ": asked by "

// movesSince returns the users who moved g1, in the log's order.
func (r *rig) movesSince(since uint64) []string {
	list, err := movesOf(r.anyAgent(), since)
	must(r.t, err)
	return list
}

func movesOf(a *daemon.Agent, since uint64) ([]string, error) {
	list, err := a.Events(since, 0)
	if err == nil && list.Lost {
		err = errors.New("the history does not go back that far")
	}
	var out []string
	for _, e := range list.Events {
		if i := strings.Index(e.Sentence, movedBy); e.Group == "g1" && e.Kind == state.EventExternalStateChange && i >= 0 {
			out = append(out, firstWord(e.Sentence[i+len(movedBy):]))
		}
	}
	return out, err
}

func firstWord(s string) string {
	word, _, _ := strings.Cut(s, " ")
	return word
}

// definedAt returns a consistent view of one agent's definition and staged changes.
func definedAt(a *daemon.Agent) (defined, error) {
	for {
		live, err1 := ask(context.Background(), a, api.CallDefinition, operator, api.DefinitionQuery{})
		staged, err2 := ask(context.Background(), a, api.CallDefinition, operator, api.DefinitionQuery{Staged: "yes"})
		if err := errors.Join(err1, err2); err != nil {
			return defined{}, err
		}
		if live.Version != staged.Version || live.StagedVersion != staged.StagedVersion {
			continue // a change came in between
		}
		d := defined{version: live.Version, stagedVersion: live.StagedVersion, text: live.YAML}
		if staged.Staged {
			d.staged = staged.YAML
		}
		return d, nil
	}
}

// A changeClient is an administrator who uses clmgr on a machine. It retries and gives up as clmgr does.
type changeClient struct {
	h     *changeHistory
	id    int
	node  string
	rng   *rand.Rand
	hasty bool // does not retry
}

func (c *changeClient) run() {
	for !c.over() {
		time.Sleep(time.Duration(1+c.rng.IntN(700)) * time.Millisecond)
		switch c.rng.IntN(12) {
		case 0, 1, 2:
			c.edit(false)
		case 3, 4:
			c.edit(true)
		case 5:
			c.staged("sync")
		case 6:
			c.staged("undo")
		case 7:
			c.read(true)
		case 8:
			c.read(false)
		case 9:
			c.move()
		case 10:
			c.suspend()
		case 11:
			c.readGroups()
		}
	}
}

func (c *changeClient) over() bool {
	select {
	case <-c.h.stop:
		return true
	default:
		return false
	}
}

// call calls the current agent, and gives up when that agent dies.
func (c *changeClient) call(limit time.Duration, f func(context.Context, *daemon.Agent) error) error {
	p := c.h.r.machines[c.node].process()
	if p == nil {
		return errEnded
	}
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	got := make(chan error, 1)
	go func() { got <- f(ctx, p.agent) }()
	select {
	case err := <-got:
		if p.ended.Load() {
			return errEnded // a killed daemon's answer reaches nobody
		}
		return err
	case <-p.ctx.Done():
		return errEnded
	case <-ctx.Done():
		return errEnded
	}
}

// write sends a change as clmgr does, retrying with the same id while that may help. The outcome unknown means that it
// may have been done.
func (c *changeClient) write(f func(context.Context, *daemon.Agent) (api.Reply, error)) (r api.Reply, end string) {
	unknown := false
	patience := time.Duration(c.rng.IntN(8)) * time.Second
	if c.hasty {
		patience = 0
	}
	for began := time.Now(); ; {
		var reply api.Reply
		err := c.call(15*time.Second, func(ctx context.Context, a *daemon.Agent) error {
			got, err := f(ctx, a)
			if err == nil {
				reply = got
			}
			return err
		})
		switch code := api.CodeOf(err); {
		case err == nil && reply.Refused != "":
			return reply, refusal(reply.Refused)
		case err == nil && reply.Already:
			return reply, "already"
		case err == nil:
			return reply, "done"
		case errors.Is(err, errEnded), code == api.CodeUncertain:
			unknown = true
		case code == api.CodeUnavailable, code == api.CodeNotConfigured: // a real daemon opens its socket only once it takes part
			if !unknown && time.Since(began) >= patience {
				c.h.count("nothing was done")
				return reply, "none"
			}
		case code == api.CodeConflict:
			return reply, "conflict"
		default:
			if unknown {
				c.h.r.ledger.say("a retry whose first outcome is unknown gets: %v", err)
			}
			reply.Refused = err.Error()
			return reply, "refused"
		}
		if time.Since(began) >= patience || c.over() {
			if unknown {
				return reply, "unknown"
			}
			return reply, "none"
		}
		c.h.count("asked again")
		time.Sleep(250 * time.Millisecond)
	}
}

// refusal distinguishes a change that came too late from an invalid one.
func refusal(why string) string {
	for _, late := range []string{"in the meantime", "changes are staged since", "nothing is staged", "meanwhile"} {
		if strings.Contains(why, late) {
			return "conflict"
		}
	}
	return "refused"
}

func (c *changeClient) name(serial int) api.Caller {
	return api.Caller{User: fmt.Sprintf("c%d-%d-%d", c.h.no, c.id, serial), Role: api.RoleAdmin}
}

func requestID(who api.Caller) string { return "history-of-changes-" + who.User }

// edit changes something, live or staged.
func (c *changeClient) edit(stage bool) {
	serial := c.h.next()
	now, err := c.local()
	if err != nil {
		return
	}
	from := now.text
	if stage && now.staged != "" {
		from = now.staged
	}
	text, err := c.changed(from, serial)
	if err != nil {
		c.h.r.t.Errorf("change the definition: %v", err)
		return
	}
	kind := "set"
	if stage {
		kind = "stage"
	}
	who, call := c.name(serial), time.Now()
	reply, end := c.write(func(ctx context.Context, a *daemon.Agent) (api.Reply, error) {
		return ask(ctx, a, api.CallSetDefinition, who, api.DefinitionChange{ID: requestID(who), YAML: text, BaseVersion: now.version, Stage: stage, StagedVersion: now.stagedVersion})
	})
	c.ended(changeOp{kind: kind, base: now.version, staged: now.stagedVersion, text: text}, call, reply, end)
}

func (c *changeClient) ended(op changeOp, call time.Time, r api.Reply, end string) {
	c.h.count(op.kind + " " + end)
	if end != "none" && end != "refused" { // reported as not done; the reads detect it if that is false
		c.h.add(c.id, op, call, changeAnswer{end: end, version: r.DefinitionVersion})
	}
}

// changed makes a typical administrator's change: to an attribute, to an address, or by adding or removing a resource
// group.
func (c *changeClient) changed(text string, serial int) (string, error) {
	d, err := config.DecodeCluster("test.yaml", []byte(text))
	if err != nil {
		return "", err
	}
	extra := slices.IndexFunc(d.ResourceGroups, func(g cluster.ResourceGroup) bool { return strings.HasPrefix(g.Name, "x") })
	switch k := c.rng.IntN(4); {
	case k == 0 && extra < 0:
		d.ResourceGroups = append(d.ResourceGroups, cluster.ResourceGroup{Name: fmt.Sprintf("x%d", serial), Nodes: slices.Clone(c.h.r.names)})
	case k == 0:
		d.ResourceGroups = slices.Delete(d.ResourceGroups, extra, extra+1) // refused if it is online by now
	case k == 1 && len(d.ServiceIPs) < 8:
		d.ServiceIPs = append(d.ServiceIPs, cluster.ServiceIP{Name: fmt.Sprintf("ip%d_%d", c.h.no, serial), Address: fmt.Sprintf("10.1.0.%d", 120+len(d.ServiceIPs)), Network: "net1"})
	case k == 1:
		d.ServiceIPs = d.ServiceIPs[:len(c.h.r.options.groups)]
	default:
		d.ResourceGroups[1].Priority = 1 + (d.ResourceGroups[1].Priority+serial)%9
	}
	d.Defaults()
	b, err := config.EncodeCluster(d)
	return string(b), err
}

// staged syncs or undoes the staged changes that this machine knows of.
func (c *changeClient) staged(kind string) {
	serial := c.h.next()
	now, err := c.local()
	if err != nil || now.staged == "" && c.rng.IntN(4) > 0 {
		return
	}
	who, call := c.name(serial), time.Now()
	reply, end := c.write(func(ctx context.Context, a *daemon.Agent) (api.Reply, error) {
		r := api.StagedRequest{ID: requestID(who), Version: now.stagedVersion}
		if kind == "sync" {
			return ask(ctx, a, api.CallSync, who, r)
		}
		return ask(ctx, a, api.CallUndo, who, r)
	})
	c.ended(changeOp{kind: kind, staged: now.stagedVersion}, call, reply, end)
}

func (c *changeClient) local() (d defined, err error) {
	err = c.call(time.Second, func(_ context.Context, a *daemon.Agent) (err error) {
		d, err = definedAt(a)
		return err
	})
	return d, err
}

// read reads the definition. An unconfirmed read may be stale, and reflect any earlier moment of the history.
func (c *changeClient) read(confirmed bool) bool {
	time.Sleep(time.Millisecond) // so that fake time advances
	call := time.Now()
	var d defined
	err := c.call(10*time.Second, func(ctx context.Context, a *daemon.Agent) error {
		if confirmed {
			if err := a.Confirm(ctx); err != nil {
				return err
			}
		}
		var err error
		d, err = definedAt(a)
		return err
	})
	if err != nil || d.version < c.h.began.version || d.stagedVersion < c.h.began.stagedVersion { // a daemon that has just started
		return false
	}
	if confirmed {
		c.h.count("confirmed reads")
	} else {
		c.h.count("older reads")
		call = time.Unix(0, 0)
	}
	c.h.add(c.id, changeOp{kind: "read"}, call, changeAnswer{end: "done", defined: d})
	return true
}

// move moves g1 somewhere.
func (c *changeClient) move() {
	who, call := c.name(c.h.next()), time.Now()
	to := c.h.r.names[c.rng.IntN(len(c.h.r.names))]
	reply, end := c.write(func(ctx context.Context, a *daemon.Agent) (api.Reply, error) {
		return ask(ctx, a, api.CallRequest, who, api.Request{ID: requestID(who), Op: api.OpMove, Groups: []string{"g1"}, Node: to})
	})
	c.ended(changeOp{kind: "move", text: who.User}, call, reply, end)
}

// suspend suspends or resumes g2.
func (c *changeClient) suspend() {
	who, call := c.name(c.h.next()), time.Now()
	kind, op := "suspend", api.OpSuspend
	if c.rng.IntN(2) == 0 {
		kind, op = "resume", api.OpResume
	}
	reply, end := c.write(func(ctx context.Context, a *daemon.Agent) (api.Reply, error) {
		return ask(ctx, a, api.CallRequest, who, api.Request{ID: requestID(who), Op: op, Groups: []string{"g2"}})
	})
	c.ended(changeOp{kind: kind}, call, reply, end)
}

// readGroups makes a confirmed read of who moved g1 and whether g2 is suspended.
func (c *changeClient) readGroups() bool {
	time.Sleep(time.Millisecond) // fake time advances only during waits: order this after all finished calls
	call := time.Now()
	var moves []string
	var suspended bool
	err := c.call(10*time.Second, func(ctx context.Context, a *daemon.Agent) error {
		if err := a.Confirm(ctx); err != nil {
			return err
		}
		st, err := ask(context.Background(), a, api.CallState, operator, api.Nothing{})
		if err != nil {
			return err
		}
		s, err := state.Decode(st.Encoded)
		if err != nil {
			return err
		}
		suspended = s.Group("g2").Suspended
		moves, err = movesOf(a, c.h.since)
		return err
	})
	if err != nil {
		return false
	}
	c.h.count("confirmed reads")
	c.h.add(c.id, changeOp{kind: "readMoves"}, call, changeAnswer{end: "done", moves: strings.Join(moves, " ")})
	c.h.add(c.id, changeOp{kind: "readSuspended"}, call, changeAnswer{end: "done", suspended: suspended})
	return true
}

// judge checks each part of the history.
func (h *changeHistory) judge() {
	h.r.t.Helper()
	h.settleMoves()
	for _, about := range slices.Sorted(maps.Keys(h.ops)) {
		if path, bad := judgeChanges(h.ops[about], h.began, fmt.Sprintf("%d-%d-%s", h.r.options.seed, h.no, about)); bad != "" {
			for _, o := range h.ops[about] {
				h.r.t.Logf("%d: %s from %s to %s", o.ClientId, describeChange(o.Input, o.Output), time.Unix(0, o.Call).Format("05.000"), time.Unix(0, o.Return).Format("05.000"))
			}
			h.r.fatal("seed %d: the history %d of %s is %s: no single copy could have answered so (%s)", h.r.options.seed, h.no, about, bad, path)
		}
	}
}

func judgeChanges(ops []porcupine.Operation, began defined, name string) (path, bad string) {
	model := changeModel(began)
	result, info := porcupine.CheckOperationsVerbose(model, ops, 0)
	if result == porcupine.Ok {
		return "", ""
	}
	path = fmt.Sprintf("%s/change-history-%s.html", os.TempDir(), name)
	if err := porcupine.VisualizePath(model, info, path); err != nil {
		path = err.Error()
	}
	return path, string(result)
}

// settleMoves resolves moves from the final event history. A move with an unknown outcome that left no event was not
// done. An acknowledged move that left no event found the group already at its target (two clients asked for the same
// move at once).
func (h *changeHistory) settleMoves() {
	ops := h.ops["g1"][:0]
	for _, o := range h.ops["g1"] {
		op, out := o.Input.(changeOp), o.Output.(changeAnswer)
		if op.kind == "move" && !slices.Contains(h.moved, op.text) {
			if out.end == "unknown" {
				continue
			}
			out.end = "already"
		}
		o.Output = out
		ops = append(ops, o)
	}
	h.ops["g1"] = ops
}

// changeModel is a small, independent model of a definition, its staged changes, and two groups.
func changeModel(began defined) porcupine.Model {
	type model struct {
		defined
		moves     string
		suspended bool
	}
	return porcupine.Model{
		Init: func() any { return model{defined: began} },
		Step: func(before, input, output any) (bool, any) {
			s, op, out := before.(model), input.(changeOp), output.(changeAnswer)
			unknown := out.end == "unknown"
			can := false // whether the change is accepted
			next := s
			switch op.kind {
			case "read":
				return out.defined == s.defined, s
			case "readMoves":
				return out.moves == s.moves, s
			case "readSuspended":
				return out.suspended == s.suspended, s
			case "move":
				if out.end != "already" {
					next.moves = strings.TrimSpace(s.moves + " " + op.text)
				}
				return out.end != "conflict", next
			case "suspend", "resume":
				next.suspended = op.kind == "suspend"
				return out.end != "already" || next.suspended == s.suspended, next
			case "set":
				if out.end == "already" {
					return op.base == s.version && op.text == s.text, s
				}
				can = op.base == s.version && s.staged == ""
				next.version, next.text = s.version+1, op.text
			case "stage":
				if out.end == "already" {
					return op.staged == s.stagedVersion && (op.text == s.staged || s.staged == "" && op.text == s.text), s
				}
				can = op.base == s.version && op.staged == s.stagedVersion
				next.stagedVersion, next.staged = s.stagedVersion+1, op.text
			case "sync", "undo":
				if out.end == "already" {
					return s.staged == "", s
				}
				can = op.staged == s.stagedVersion && s.staged != ""
				next.stagedVersion, next.staged = s.stagedVersion+1, ""
				if op.kind == "sync" {
					next.version, next.text = s.version+1, s.staged
				}
			}
			switch {
			case out.end == "done" && op.kind == "set" && out.version != next.version, out.end == "done" && out.version < next.version:
				return false, s // it reports that another version is active
			case unknown && !can:
				return true, s // an unknown operation that was not done is ordered last
			case out.end == "conflict":
				return !can, s
			}
			return can, next
		},
		DescribeOperation: describeChange,
	}
}

func describeChange(input, output any) string {
	op, out := input.(changeOp), output.(changeAnswer)
	short := func(d string) string {
		if d == "" {
			return "-"
		}
		sum := uint32(0)
		for _, b := range []byte(d) {
			sum = sum*31 + uint32(b)
		}
		return fmt.Sprintf("%08x", sum)
	}
	switch op.kind {
	case "read":
		return fmt.Sprintf("read -> version %d %s, staged %d %s", out.version, short(out.text), out.stagedVersion, short(out.staged))
	case "readMoves":
		return "read -> moved by " + out.moves
	case "readSuspended":
		return fmt.Sprintf("read -> suspended %v", out.suspended)
	case "move":
		return "move " + op.text + " -> " + out.end
	}
	return fmt.Sprintf("%s from %d/%d %s -> %s", op.kind, op.base, op.staged, short(op.text), out.end)
}
