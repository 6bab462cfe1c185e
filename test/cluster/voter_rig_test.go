package cluster

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/daemon"
	"github.com/holdfast-ha/holdfast/pkg/daemon/membership/repodisk/voter"
	"github.com/holdfast-ha/holdfast/pkg/quorum/peer"
	"github.com/holdfast-ha/holdfast/pkg/quorum/repository"
)

// This file gives the rig a repository volume: the real voters and volume code on an in-memory disk. A voter's process
// is a goroutine here, which dies with its agent's process.

// voterProc is one run of a voter.
type voterProc struct {
	cancel  context.CancelFunc
	orders  io.WriteCloser
	reports chan voter.Report
	pen     chan struct{} // held to write or close reports; the store may still report after everything has stopped
	over    bool          // reports is closed
	ctx     context.Context
	done    chan struct{}
	dead    atomic.Bool // its writes no longer reach the disk
	once    sync.Once
}

func (v *voterProc) Reports() <-chan voter.Report { return v.reports }
func (v *voterProc) HandOver(node string)         { _, _ = io.WriteString(v.orders, "handover "+node+"\n") }
func (v *voterProc) Hurry()                       { _, _ = io.WriteString(v.orders, "hurry\n") }

func (v *voterProc) Stop(limit time.Duration) {
	v.cancel()
	v.once.Do(func() { v.orders.Close() })
	select {
	case <-v.done:
	case <-time.After(limit):
		v.kill()
	}
}

// kill stops the voter as SIGKILL would.
func (v *voterProc) kill() {
	v.dead.Store(true)
	v.cancel()
	v.once.Do(func() { v.orders.Close() })
}

// Write receives the voter's reports.
func (v *voterProc) Write(b []byte) (int, error) {
	v.pen <- struct{}{}
	defer func() { <-v.pen }()
	for line := range bytes.Lines(b) {
		var r voter.Report
		if err := json.Unmarshal(line, &r); err == nil && !v.dead.Load() && !v.over {
			select {
			case v.reports <- r: // even while it is being stopped, because only its exit counts
			default:
				select {
				case v.reports <- r:
				case <-v.ctx.Done():
				}
			}
		}
	}
	return len(b), nil
}

func (p *process) startVoter(_ context.Context, o voter.Options) (voter.Proc, error) {
	if p.ended.Load() {
		return nil, errEnded
	}
	orders, out := io.Pipe()
	v := &voterProc{orders: out, reports: make(chan voter.Report, 64), pen: make(chan struct{}, 1), done: make(chan struct{})}
	v.ctx, v.cancel = context.WithCancel(context.Background())
	o.Orders, o.Report, o.Clock = orders, v, p.m.clock
	o.Network = &peer.Config{Dial: p.dial, Listen: p.listen}
	o.Exit = func(reason string) {
		p.m.r.ledger.say("the voter of %s exits: %s", p.m.name, reason)
		v.kill()
	}
	o.Open = func(ro repository.Options) (*repository.Volume, error) {
		disk := p.m.r.diskAt(ro.Path)
		h := disk.Open()
		h.Before = func(write bool, _ int64, _ int) error {
			if v.dead.Load() || p.ended.Load() {
				return errEnded
			}
			p.m.voterIO.add(write)
			if err := p.m.diskFault(write, ro.Path); err != nil {
				return err
			}
			return p.m.r.reachable(ro.Path)
		}
		ro.Device, ro.Size = h, disk.Size()
		return repository.Open(ro)
	}
	p.mu.Lock()
	p.voters = append(p.voters, v)
	p.mu.Unlock()
	go func() {
		defer close(v.done)
		defer func() {
			v.pen <- struct{}{}
			v.over = true
			close(v.reports)
			<-v.pen
		}()
		if err := daemon.RunVoter(v.ctx, o); err != nil && !v.dead.Load() {
			p.m.r.ledger.say("the voter of %s ends: %v", p.m.name, err)
		}
		v.once.Do(func() { v.orders.Close() })
	}()
	return v, nil
}

// openVolume opens the agent's own path to the volume. The path fails when the process dies, or when the test removes
// it.
func (p *process) openVolume(o repository.Options) (*repository.Volume, error) {
	if p.ended.Load() {
		return nil, errEnded
	}
	disk := p.m.r.diskAt(o.Path)
	h := disk.Open()
	h.Before = func(write bool, off int64, _ int) error {
		if p.ended.Load() {
			return errEnded
		}
		if write && o.Role == repository.RoleKeeper && p.m.r.headersLocked.Load() {
			return errors.New("the disk takes no header")
		}
		if err := p.m.r.reachable(o.Path); err != nil {
			return err
		}
		p.m.agentIO.add(write)
		if err := p.m.diskFault(write, o.Path); err != nil {
			return err
		}
		if p.m.blind.Load() || p.m.mute.Load() && off >= mailFrom && off < mailEnd {
			return errBlind
		}
		return nil
	}
	o.Device, o.Size = h, disk.Size()
	return repository.Open(o)
}

// The position of the mailboxes on a volume for four nodes, which is the capacity of the smallest volume.
const (
	mailFrom = (1 + 4*4) * repository.BlockSize
	mailEnd  = mailFrom + 4*4*repository.BlockSize
)

var errBlind = errors.New("this node's agent does not reach the disk")

func (r *rig) formatVolume(o repository.FormatOptions) (repository.UUID, error) {
	r.formats.Add(1)
	if r.slowFormat > 0 {
		time.Sleep(r.slowFormat)
	}
	disk := r.diskAt(o.Path)
	o.Device, o.Size, o.Lab = disk.Open(), disk.Size(), true
	return repository.Format(o)
}

// allVote reports whether both nodes and the repository vote and answer.
func (r *rig) allVote() bool {
	q := r.status().Cluster.Quorum
	return q.Have && q.Voters == 3 && q.Alive == 3
}

// incarnation returns the number of a node's latest boot, or 0 if it is not known.
func (r *rig) incarnation(node string) uint64 {
	s := r.status()
	if n := s.Node(node); n != nil {
		return n.Incarnation
	}
	return 0
}

// host returns the machine that reports that it runs the repository voter.
func (r *rig) host() string {
	for _, n := range r.names {
		if a := r.machines[n].agent(); a != nil {
			if s := a.Status(); s.Cluster.Repository != nil && s.Cluster.Repository.Host == n {
				return n
			}
		}
	}
	return ""
}
