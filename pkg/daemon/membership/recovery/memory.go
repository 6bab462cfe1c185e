package recovery

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
	"github.com/holdfast-ha/holdfast/pkg/quorum/peer"
)

// Any start may be that of a restored snapshot (attack A10). Package era keeps that safe, but decisions are lost if such
// members elect a leader among themselves. So a starting member asks every other one, and the repository voter, how far
// its log goes (ahead.go), and what that log says of this server's starts. Each start draws a new value, which goes
// into the store's record first and then into the log, so a store whose value is older than the log's was restored.
//
// No message of the log is read or sent, and no round confirmed, before each other member has answered, or could not be
// reached for as long as an election takes to begin, or did not answer within rememberOne; one that leads knows all
// that is committed, and is enough. A member whose log is not open yet is asked again. Nobody waits for another's log to
// be up to date, so after a power cut of all nodes each can answer as soon as its log is open.

// isLost reports whether this node no longer belongs to the cluster.
func (y *memory) isLost() bool {
	y.mu.Lock()
	defer y.mu.Unlock()
	return y.lost != nil
}

// memory is the record that this member's store keeps of its starts.
type memory struct {
	mu       sync.Mutex
	id       *consensus.Identity // nil for a new store, which has promised nothing
	boot     consensus.Boot      // of this start
	accepted bool                // it was seen in the log
	asked    map[string]bool     // members that have answered
	ahead    map[string]lead     // those of them that have more of the log
	restored bool                // the store was found to be older than it should be
	proven   bool                // by a fact, and not only by the length of its log
	disowned bool                // the log has heard what that means for the copies here
	lost     error               // this node no longer belongs to the cluster
	cleared  chan struct{}       // closed once all reachable members have been asked

	// Accessed only from the loop goroutine:
	seen   string // the start that the log had in the last pass
	rivals int    // how often another start of this server has replaced this one there
}

// maxRivals is more than the late messages of earlier daemons explain.
const maxRivals = 3

// Timings of the query.
const (
	rememberAtStart = 200 * time.Millisecond // for all answers, before the log opens: an agent must be back before its lease runs out
	rememberOne     = time.Second
	rememberAgain   = 20 * time.Millisecond // before asking a member again that cannot answer yet
)

type rememberRequest struct {
	Server string `json:"server"`
}

type rememberReply struct {
	Boot    string `json:"boot,omitempty"` // in bootValue's format; empty if unknown
	Leading bool   `json:"leading,omitempty"`
	// NotYet means that the log is not open yet.
	NotYet bool    `json:"not_yet,omitempty"`
	Log    *logEnd `json:"log,omitempty"`
}

var errNotYet = errors.New("its log is not open yet")

// bootValue encodes a server's start for the log. It includes the server's id, because a node that rejoins starts
// afresh.
func bootValue(server string, b consensus.Boot) string {
	return server + " " + strconv.FormatUint(b.Number, 10) + " " + b.Random
}

// loggedBoot decodes a bootValue. It returns the zero Boot if there is no value, or if it belongs to another server.
func loggedBoot(server, value string) (consensus.Boot, error) {
	f := strings.Fields(value)
	if value == "" || len(f) == 3 && f[0] != server {
		return consensus.Boot{}, nil
	}
	if len(f) != 3 {
		return consensus.Boot{}, fmt.Errorf("cannot read the boot %q of server %s", value, server)
	}
	n, err := strconv.ParseUint(f[1], 10, 64)
	if err != nil {
		return consensus.Boot{}, fmt.Errorf("cannot read the boot %q of server %s", value, server)
	}
	return consensus.Boot{Number: n, Random: f[2]}, nil
}

// loadMemory reads the store's record before the store is opened.
func (rec *Recovery) loadMemory() error {
	rec.memory.asked, rec.memory.ahead, rec.memory.cleared = map[string]bool{}, map[string]lead{}, make(chan struct{})
	id, err := consensus.LoadIdentity(rec.raftDir())
	switch {
	case errors.Is(err, consensus.ErrNoIdentity):
		return nil // opening the store determines whether it must have one
	case err != nil:
		return err
	}
	rec.memory.id = id
	return nil
}

func (rec *Recovery) raftDir() string { return filepath.Join(rec.needs.StateDir, "raft") }

// AskMemories queries the other members concurrently, before the log is opened. It returns after a short time, because
// an agent must be back before its lease runs out. The queries continue, and no log traffic is exchanged until they are
// answered (MayTalk).
func (rec *Recovery) AskMemories() error {
	if rec.memory.id == nil {
		close(rec.memory.cleared)
		return nil
	}
	others := rec.needs.Daemon.Others()
	answers := make(chan bool, len(others)) // each is true if it came from a leader
	for _, node := range others {
		rec.Go(func(context.Context) { answers <- rec.askUntilKnown(node) })
	}
	rec.Go(func(context.Context) {
		defer close(rec.memory.cleared)
		for range others {
			if <-answers {
				return
			}
		}
	})
	select {
	case <-rec.memory.cleared:
	case <-time.After(rememberAtStart):
	}
	rec.memory.mu.Lock()
	defer rec.memory.mu.Unlock()
	return rec.memory.lost
}

// patience returns for how long an unreachable member is asked again. That is as long as no election could start anyway,
// because after a power cut of all nodes it is back a moment later. After a boot the repository voter also gets the time
// to find a host, because only it knows more if all nodes were restored. A daemon that has only restarted may have a
// lease to renew, and does not wait for a volume that may have failed.
func (rec *Recovery) patience(node string) time.Duration {
	patience := rememberAtStart + rec.Params().RaftHeartbeat
	if log := rec.log.Load(); member.IsRepository(node) && (log == nil || (*log).Booted()) {
		patience += 2 * rec.Params().HostTimeout
	}
	return patience
}

// askUntilKnown asks one member until it has an answer or cannot be asked.
func (rec *Recovery) askUntilKnown(node string) (leads bool) {
	begun := time.Now()
	for {
		ctx, cancel := context.WithTimeout(context.Background(), lease.Allow(rememberOne, 2, rec.RoundTrip(node)))
		leads, err := rec.askMemory(ctx, node)
		cancel()
		switch {
		case err == nil:
			return leads
		case errors.Is(err, peer.ErrClosed) || rec.memory.isLost():
			return false
		case !errors.Is(err, errNotYet) && time.Since(begun) >= rec.patience(node):
			rec.Log().Debug("cannot ask a member what the log knows about this store; asking again before this node talks to it", "member", node, "error", err)
			return false
		}
		<-time.After(rememberAgain)
	}
}

// Begin draws the value for this start once the log is open, and enables answers to the other members.
func (rec *Recovery) Begin(log Log) error {
	rec.memory.mu.Lock()
	defer rec.memory.mu.Unlock()
	fresh := rec.memory.id == nil
	id := log.Identity()
	boot, err := id.Propose()
	if err != nil {
		return err
	}
	rec.memory.boot = boot
	if !fresh {
		rec.memory.id = id
	}
	rec.endAtStart = log.EndAtOpen()
	if err := id.Restored(); err != nil {
		rec.noteRestored(err, true)
	}
	rec.log.Store(&log)
	close(rec.opened)
	return nil
}

// askMemory asks one member. A nil error means that it has answered, now or earlier, and that its answer is no reason
// to stay out of the log.
func (rec *Recovery) askMemory(ctx context.Context, node string) (leads bool, err error) {
	rec.memory.mu.Lock()
	done, lost := rec.memory.id == nil || rec.memory.asked[node], rec.memory.lost
	rec.memory.mu.Unlock()
	if lost != nil || done {
		return false, lost
	}
	r, err := rec.remember(ctx, node)
	if other, ok := errors.AsType[*peer.EpochError](err); ok && other.Epoch < other.Own {
		return false, nil // left behind by a forced configuration, so it has no say and no connection to this node
	} else if ok {
		return false, outdated{Epoch: other.Epoch, Own: other.Own, Node: node}
	}
	if errors.Is(err, peer.ErrUnknownMethod) { // it is just starting, and knows nothing that could count against us
		rec.Log().Warn("a member cannot answer what the log knows about this store", "member", node, "error", err)
	} else if err != nil {
		return false, fmt.Errorf("cannot ask node %s what the log knows about this store: %w", node, err)
	}
	logged, err := loggedBoot(rec.needs.RaftID, r.Boot)
	if err != nil {
		return false, fmt.Errorf("node %s: %w", node, err)
	}
	rec.memory.mu.Lock()
	defer rec.memory.mu.Unlock()
	if rec.memory.asked[node] || rec.memory.accepted {
		rec.memory.asked[node] = true
		return r.Leading, nil
	}
	if err := rec.memory.id.Matches(logged); err != nil {
		rec.noteRestored(fmt.Errorf("node %s has newer data of this node than the disk of this node: %w", node, err), true)
	}
	rec.memory.asked[node] = true
	if r.Log != nil {
		rec.follow(node, *r.Log)
	}
	return r.Leading, nil
}

// remember sends the question to one member.
func (rec *Recovery) remember(ctx context.Context, node string) (r rememberReply, err error) {
	body, err := json.Marshal(rememberRequest{Server: rec.needs.RaftID})
	if err != nil {
		return r, err
	}
	out, err := rec.needs.Links.Call(ctx, node, rpcRemember, body)
	switch {
	case err != nil:
		return r, err
	case json.Unmarshal(out, &r) != nil:
		return r, errors.New("cannot read its answer")
	case r.NotYet:
		return r, errNotYet
	}
	return r, nil
}

// MayTalk is called before any log message is exchanged with a member.
func (rec *Recovery) MayTalk(node string) error {
	ctx, cancel := context.WithTimeout(context.Background(), lease.Allow(rememberOne, 2, rec.RoundTrip(node)))
	defer cancel()
	select {
	case <-rec.memory.cleared:
	case <-ctx.Done():
		return errors.New("other members have not answered yet what the log knows about this store")
	}
	_, err := rec.askMemory(ctx, node)
	return err
}

// HasAsked is like MayTalk, for callers that cannot wait. The query runs in the background.
func (rec *Recovery) HasAsked(node string) bool {
	select {
	case <-rec.memory.cleared:
	default:
		return false
	}
	rec.memory.mu.Lock()
	defer rec.memory.mu.Unlock()
	return rec.memory.lost == nil && (rec.memory.id == nil || rec.memory.asked[node])
}

// ServeRemember answers another member's query, even before the log is open.
func (rec *Recovery) ServeRemember(_ context.Context, from string, body []byte) ([]byte, error) {
	log := rec.log.Load()
	if log == nil {
		return AnswerMemory(from, body, nil, nil, false)
	}
	led := rec.Term()
	return AnswerMemory(from, body, rec.View(), *log, led != nil && led.Ready())
}

// AnswerMemory reports what a log knows of a server's starts, from both its state and its unapplied entries. log is nil
// while it is not open.
func AnswerMemory(from string, body []byte, view *state.State, log Entries, leads bool) ([]byte, error) {
	var req rememberRequest
	if err := json.Unmarshal(body, &req); err != nil {
		return nil, errors.New("cannot read the question")
	}
	if log == nil {
		return json.Marshal(rememberReply{NotYet: true})
	}
	r := rememberReply{Leading: leads, Log: &logEnd{Votes: log.Voter(), Present: view.Node(from).Alive(), Aged: log.Aged()}}
	if n := view.Node(from); n != nil {
		r.Boot = n.Random
	}
	newest, err := loggedBoot(req.Server, r.Boot)
	if err != nil {
		return nil, err
	}
	err = log.Tail(func(_, _ uint64, data []byte) {
		c, err := state.DecodeCommand(data)
		if err != nil {
			return
		}
		if r.Log.Present = presentAfter(c, from, r.Log.Present); c.BootRandom == nil || c.BootRandom.Node != from {
			return
		}
		if b, err := loggedBoot(req.Server, c.BootRandom.Value); err == nil && b.Number > newest.Number {
			newest, r.Boot = b, c.BootRandom.Value
		}
	})
	if err == nil {
		r.Log.Index, r.Log.Term, err = log.LastEntry()
	}
	if err != nil { // the log was truncated while it was being read
		r = rememberReply{NotYet: true}
	}
	return json.Marshal(r)
}

// reconcileMemory commits this start's value to the log, and records when it has arrived.
func (rec *Recovery) reconcileMemory(view *state.State, introduced bool) {
	n := view.Node(rec.Name())
	if n == nil || !introduced {
		return
	}
	rec.memory.mu.Lock()
	boot, accepted := rec.memory.boot, rec.memory.accepted
	value := bootValue(rec.needs.RaftID, boot)
	rec.memory.accepted = accepted || n.Random == value
	rec.memory.mu.Unlock()
	if n.Random != rec.memory.seen && rec.memory.seen == value {
		rec.memory.rivals++
	}
	rec.memory.seen = n.Random
	switch {
	case rec.memory.rivals >= maxRivals:
		rec.needs.Daemon.Fail(fmt.Errorf("a copy of this machine takes part in the cluster under the same name. Switch one of them off, and then "+
			"start the daemon of the other: %w", consensus.ErrAmnesia))
	case n.Random != value:
		rec.Once("random", &state.Command{BootRandom: &state.BootRandom{Node: rec.Name(), Value: value}})
	case !accepted:
		rec.Go(func(context.Context) {
			// This waits for the disk, so do it outside the lock, which the loop also takes.
			if err := (*rec.log.Load()).Identity().Accept(boot); err != nil {
				rec.Log().Warn("cannot store that the log knows this start of the store", "error", err) // the proposed value is enough
			}
		})
	}
}

// Listener returns a listener that holds back each log connection until its member has been asked.
func (rec *Recovery) Listener(l net.Listener) net.Listener { return askedListener{l, rec} }

// askedListener holds back each log connection until its member has been asked.
type askedListener struct {
	net.Listener
	m *Recovery
}

func (l askedListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	node := peer.PeerOf(c)
	return &askedConn{Conn: c, ask: sync.OnceValue(func() error { return l.m.MayTalk(node) })}, nil
}

type askedConn struct {
	net.Conn
	ask func() error
}

func (c *askedConn) Read(b []byte) (int, error) {
	if err := c.ask(); err != nil {
		return 0, errors.Join(err, c.Close())
	}
	return c.Conn.Read(b)
}
