package voter

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
	"github.com/holdfast-ha/holdfast/pkg/quorum/peer"
	"github.com/holdfast-ha/holdfast/pkg/quorum/repository"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// The repository voter's process. Each node of a cluster with a repository volume runs one alongside its agent. It
// waits until it may claim the volume, and then runs the voter until the claim ends. It serves only the other voters,
// decides nothing and touches no resource.

// Options configure the process. Device, DeviceSize, Network, Clock and Exit are replaced by tests.
type Options struct {
	Node   *config.Node
	Device string // path of the volume
	UUID   string // assigned by formatting, from the definition
	Params lease.Params
	Logger *slog.Logger

	// Orders supplies one order per line: "handover NODE" gives the voter to a node, and "hurry" is Proc.Hurry. End of
	// input means that the agent is gone. The voter then keeps running for OrphanLimit, so that an agent that restarts
	// at once finds nothing changed, and then gives up its claim.
	Orders io.Reader
	// Report receives each change as a JSON Report, one per line.
	Report io.Writer

	Open    func(repository.Options) (*repository.Volume, error)
	Network *peer.Config // its Dial and Listen are used, if set
	Clock   lease.Clock
	Exit    func(reason string)
}

// Needs lists the voter's dependencies on the rest of the daemon.
type Needs struct {
	// Epoch reads the cluster's epoch, and Friends the addresses of its members, from the node's files.
	Epoch   func(dir string) (uint64, error)
	Friends func(dir string) (map[string][]string, error)
	// Source returns the address from which a node calls another.
	Source func(d *cluster.Definition, node, address string) netip.Addr
	// Remember reports what a log knows of a server's starts; log is nil while it is not open.
	Remember func(from string, question []byte, view *state.State, log *consensus.Voter) ([]byte, error)
	// Continues reports whether a leader's snapshot follows from what is committed in the voter's log. KeepLost leaves
	// that for the daemon to report, if it does not.
	Continues func(view *state.State, log *consensus.Voter, snapshot []byte) bool
	KeepLost  func(dir string, view *state.State, log *consensus.Voter) error
	// Standing builds the answer to a node that is about to force its configuration, from the last entry of the voter's
	// log.
	Standing func(index, term uint64) any
}

// A Report is the process's description of its state.
type Report struct {
	State string `json:"state"`          // waiting, running, ended
	Host  string `json:"host,omitempty"` // the voter's host according to the volume; "" if none
	Text  string `json:"text,omitempty"`
	Cause string `json:"cause,omitempty"` // the code of Text, if it has one
	// Older says how the volume has shown an older state than this node has seen, if it has. A voter may still run.
	Older string `json:"older,omitempty"`
}

// because returns the report with an error as its text.
func (r Report) because(err error) Report {
	r.Text, r.Cause = err.Error(), problem.CodeOf(err)
	if errors.Is(err, repository.ErrFailed) {
		r.Older = r.Text
	}
	return r
}

// The values of Report.State.
const (
	Waiting = "waiting"
	Running = "running"
	Ended   = "ended" // Text says why; the last report
)

const (
	OrphanLimit       = 5 * time.Second
	checkCertificates = time.Second            // between checks of the certificates that the agent trusts
	hostInterval      = 500 * time.Millisecond // between checks of the current host, while waiting
)

// Run runs until the context is done, the claim ends, the voter is handed over, or the agent is gone.
func Run(ctx context.Context, o Options, needs Needs) (err error) {
	// The agent that restarts the process must be able to report why it exits.
	reportEnd := func(r Report) {
		r.State = Ended
		if b, err := json.Marshal(r); err == nil && o.Report != nil {
			_, _ = o.Report.Write(append(b, '\n'))
		}
	}
	defer func() {
		if err != nil {
			reportEnd(Report{}.because(err))
		}
	}()
	if exit := o.Exit; exit != nil {
		o.Exit = func(why string) { reportEnd(Report{Text: why}); exit(why) }
	}
	if o.Open == nil {
		o.Open = repository.Open
	}
	if o.Clock == nil {
		o.Clock = deadman.BootClock{}
	}
	id, err := identity.Load(filepath.Join(o.Node.StateDir, "identity"))
	if err != nil {
		return err
	}
	vol, err := o.Open(repository.Options{Path: o.Device, Cluster: id.ClusterUUID, Node: id.Node, Authority: id,
		Dir: filepath.Join(o.Node.StateDir, "repository"), Role: repository.RoleVoter, Lab: o.Node.Deadman.Backend == config.BackendLab})
	if err != nil {
		return err
	}
	defer vol.Close()
	if err := vol.Is(o.UUID); err != nil {
		return err
	}
	pid := filepath.Join(o.Node.RunDir, "voter.pid")
	if err := durable.Write(pid, fmt.Appendln(nil, os.Getpid()), 0o644); err != nil {
		return fmt.Errorf("store the process's number: %w", err)
	}
	p := &voterProcess{Options: o, needs: needs, id: id, vol: vol, log: o.Logger.With("component", "voter", "node", id.Node)}
	ctx, p.cancel = context.WithCancelCause(ctx)
	defer p.cancel(nil)
	go p.takeOrders(ctx)
	go p.followAgent(ctx)
	return p.run(ctx)
}

type voterProcess struct {
	Options
	needs     Needs
	id        *identity.Identity
	vol       *repository.Volume
	log       *slog.Logger
	cancel    context.CancelCauseFunc
	successor atomic.Pointer[string] // the node that the voter is handed to
	ends      atomic.Pointer[voterEnds]
}

// voterEnds holds the voter's ends of the links, and its identity on them.
type voterEnds struct {
	own   *identity.Identity
	links *peer.Peer
}

// followAgent tracks the CAs that the agent trusts and keeps in the node's files, and closes connections whose
// certificates have become invalid. The old CA is forgotten only some seconds after the new one starts signing; by then
// the voter presents a certificate from the new one.
func (p *voterProcess) followAgent(ctx context.Context) {
	for {
		if err := p.id.LookAgain(); err != nil {
			p.log.Warn("this node's identity cannot be read; trying again", "error", err)
		}
		if e := p.ends.Load(); e != nil {
			number := e.own.Number()
			if err := e.own.FollowNode(p.id); err != nil {
				p.log.Error("cannot make the voter a certificate of the new CA; trying again", "error", err)
			}
			if e.own.Number() != number {
				_ = e.links.Renewed(ctx) // fails only if the context is done
			}
			e.links.CheckCertificates()
		}
		if sleep.For(ctx, checkCertificates) != nil {
			return
		}
	}
}

var (
	errHandedOver = errors.New("the repository voter is handed over")
	errOrphaned   = errors.New("the agent is gone")
)

// takeOrders reads the agent's orders.
func (p *voterProcess) takeOrders(ctx context.Context) {
	if p.Orders == nil {
		return
	}
	lines := bufio.NewScanner(p.Orders)
	for lines.Scan() {
		if lines.Text() == "hurry" {
			p.vol.Hurry()
		}
		if node, ok := strings.CutPrefix(lines.Text(), "handover "); ok {
			p.successor.Store(&node)
			p.cancel(errHandedOver)
			return
		}
	}
	select {
	case <-ctx.Done():
	case <-time.After(OrphanLimit):
		p.cancel(errOrphaned)
	}
}

func (p *voterProcess) report(r Report) {
	b, err := json.Marshal(r)
	if err == nil && p.Report != nil {
		_, _ = p.Report.Write(append(b, '\n')) // an agent that is gone reads nothing
	}
}

func (p *voterProcess) run(ctx context.Context) error {
	claim, err := p.claim(ctx)
	if err != nil {
		if ctx.Err() != nil {
			return nil
		}
		return err
	}
	store := &givenStore{Voter: claim, successor: &p.successor}
	fsm := member.NewMachine(func() {}, func(why string) { p.Exit(why) })
	limits := func() lease.Limits { return limitsOf(p.Params, fsm.View(), p.id.Node) }
	links, err := p.openLinks(fsm, limits)
	if err != nil {
		return errors.Join(err, store.Close())
	}
	defer links.Close()
	var open atomic.Pointer[consensus.Voter]
	links.Handle("remember", func(_ context.Context, from string, body []byte) ([]byte, error) {
		return p.needs.Remember(from, body, fsm.View(), open.Load())
	})
	parted := make(chan struct{})
	cfg := consensus.Config{ID: p.vol.ServerID(), ClusterID: p.id.ClusterUUID, Params: p.Params, FSM: fsm, Clock: p.Clock, Logger: p.log,
		Exit: p.Exit, StoreTimeout: p.vol.Timings().IO + 500*time.Millisecond,
		Limits: limits, RoundTrip: func(server string) time.Duration { return links.RoundTrip(member.NodeOf(server)) },
		Dial: func(ctx context.Context, server string) (net.Conn, error) {
			return links.Dial(ctx, member.NodeOf(server), peer.ProtoRaft)
		},
		Listener: links.Listener(peer.ProtoRaft),
		IsHost:   func(server string) bool { return claim.Watched() && member.NodeOf(server) == p.id.Node },
		Continues: func(snapshot []byte) bool {
			v := open.Load()
			return v == nil || p.needs.Continues(fsm.View(), v, snapshot)
		},
		OnParted: func() { close(parted) },
		Ask: func(context.Context, string, consensus.ConfirmRequest) (consensus.ConfirmReply, error) {
			return consensus.ConfirmReply{}, errors.New("the repository voter asks nobody")
		},
	}
	voter, err := consensus.OpenVoter(cfg, store)
	if err != nil {
		return errors.Join(err, store.Close())
	}
	open.Store(voter)
	links.Handle("confirm", func(_ context.Context, _ string, body []byte) ([]byte, error) {
		var req consensus.ConfirmRequest
		if err := json.Unmarshal(body, &req); err != nil {
			return nil, errors.New("cannot read the confirmation request")
		}
		return json.Marshal(voter.Confirm(req))
	})
	links.Handle("standing", func(context.Context, string, []byte) ([]byte, error) {
		index, term, err := voter.LastEntry()
		if err != nil {
			return nil, err
		}
		return json.Marshal(p.needs.Standing(index, term))
	})
	p.log.Info("the repository voter runs here", "ballot", claim.Ballot())
	p.report(Report{State: Running, Host: p.id.Node})
	select {
	case err := <-claim.Older():
		p.report(Report{State: Running, Host: p.id.Node, Older: err.Error()})
	case <-ctx.Done():
	case <-parted:
	case <-claim.Done():
	}
	select {
	case <-ctx.Done():
		p.log.Info("the repository voter ends", "why", context.Cause(ctx))
		return voter.Close()
	case <-parted:
		if err := p.needs.KeepLost(p.Node.StateDir, fsm.View(), voter); err != nil {
			p.log.Error("cannot keep the decisions that only the repository volume knows", "error", err)
		}
		p.log.Warn("the repository voter empties its log, and takes the cluster's")
		return voter.Close()
	case <-claim.Done():
		// The claim is lost, so requests in progress must not be answered, and there is nothing left to give up.
		p.Exit(fmt.Sprintf("the repository voter ends: %v", claim.Err()))
		_ = voter.Close() // reached only in tests, where Exit returns
		return claim.Err()
	}
}

// limitsOf returns the waits of the voter on a node. The process outlives changes of the tolerance, and its log may
// still be older than the timings with which it was started, so the longer waits apply.
func limitsOf(started lease.Params, view *state.State, node string) lease.Limits {
	limits := started.Limits()
	if view.Definition != nil {
		if logged := state.Timings(view, node).Limits(); logged.Answer > limits.Answer {
			return logged
		}
	}
	return limits
}

// claim waits for its turn, and meanwhile reports which node runs the voter.
func (p *voterProcess) claim(ctx context.Context) (*repository.Voter, error) {
	p.report(Report{State: Waiting})
	looking, stop := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		p.watchHost(looking)
	}()
	defer func() { stop(); <-done }()
	return p.vol.Claim(ctx)
}

func (p *voterProcess) watchHost(ctx context.Context) {
	var last Report
	var beat uint64
	var since time.Time
	for {
		r := Report{State: Waiting}
		h, err := p.vol.Host()
		switch {
		case err != nil:
			r = r.because(err)
		case h.Beat != beat:
			beat, since = h.Beat, time.Now()
			r.Host = h.Node
		case time.Since(since) < p.vol.Timings().Host:
			r.Host = h.Node
		}
		if err == nil && (!h.Running || h.Released) {
			r.Host = ""
		}
		if r != last {
			last = r
			p.report(r)
		}
		if sleep.For(ctx, hostInterval) != nil {
			return
		}
	}
}

// openLinks creates the voter's end of the links, with its own identity: it acts as the repository voter, wherever it
// runs.
func (p *voterProcess) openLinks(fsm *member.Machine, limits func() lease.Limits) (*peer.Peer, error) {
	own, err := p.id.As(p.vol.ServerID(), p.vol.ServerID())
	if err != nil {
		return nil, err
	}
	friends, err := p.needs.Friends(p.Node.StateDir)
	if err != nil {
		p.log.Warn("cannot read the list of members; the voter learns it from the log", "error", err)
	}
	epoch, err := p.needs.Epoch(p.Node.StateDir)
	if err != nil {
		return nil, err
	}
	port := fmt.Sprint(p.Node.Port)
	cfg := peer.Config{Identity: own, Logger: p.log, Epoch: epoch, Limits: limits, Members: func(node string) ([]string, bool) {
		if d := fsm.View().Definition; d != nil {
			n := d.Node(node)
			if n == nil {
				return nil, false
			}
			return member.DialAddresses(d, n, port), true
		}
		addrs, ok := friends[node]
		return addrs, ok
	}, Floor: func(node string) uint64 { return fsm.View().CertFloor(node) },
		Source: func(address string) netip.Addr { return p.needs.Source(fsm.View().Definition, p.Node.Name, address) }}
	if p.Network != nil {
		cfg.Dial, cfg.Listen = p.Network.Dial, p.Network.Listen
	}
	// While a volume is being replaced, a node runs two voters, and the second takes the second port.
	for _, port := range Ports(p.Node) {
		var links *peer.Peer
		cfg.ListenAddrs = voterAddrs(p.Node, port)
		if links, err = peer.New(cfg); err == nil {
			p.ends.Store(&voterEnds{own, links})
			return links, nil
		}
		if !errors.Is(err, syscall.EADDRINUSE) {
			return nil, err
		}
	}
	return nil, err
}

// Ports returns the ports of repository voters, which are the same on all nodes.
func Ports(n *config.Node) []string {
	return []string{fmt.Sprint(n.VoterPort), fmt.Sprint(n.VoterPort + 1)}
}

// voterAddrs returns where a voter on this node listens: on the agent's addresses, with its own port.
func voterAddrs(n *config.Node, port string) []string {
	if len(n.Listen) == 0 {
		return []string{net.JoinHostPort("", port)}
	}
	var out []string
	for _, a := range n.Listen {
		out = append(out, net.JoinHostPort(member.PlainAddress(a), port))
	}
	return out
}

// givenStore hands the claim to the successor node, if there is one.
type givenStore struct {
	*repository.Voter
	successor *atomic.Pointer[string]
}

func (s *givenStore) Close() error {
	if to := s.successor.Load(); to != nil {
		return s.HandOver(*to)
	}
	return s.Voter.Close()
}
