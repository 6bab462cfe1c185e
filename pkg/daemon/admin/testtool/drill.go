// Package testtool carries out this node's part of a cluster test: it kills the test's target, or reports a network as
// lost. Package cspoc delivers the request, after authorising the caller.
package testtool

import (
	"context"
	"encoding/json"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/admin/cspoc"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// pause is the delay between a node's answer and its going down, so that the answer arrives.
const pause = time.Second

// Drill carries out cluster tests on this node.
type Drill struct {
	*member.Member
	needs  Needs
	trying sync.Mutex // held during a trial of disks
}

// Needs lists this package's dependencies on the rest of the daemon.
type Needs struct {
	Instance        string // identifies this run of the daemon
	Backend, Device string // the deadman's, from the node file
	Runner          *executor.Runner
	Disks           executor.DiskTrier // nil if this system cannot take disks
	// CSPOC undoes a test's requests, through Operator, if the test's client disappears.
	CSPOC *cspoc.Operations

	Operator   Operator
	Watchdog   Watchdog
	Board      Board
	Inspection Inspection
	Networks   Networks
}

// Operator has the leader carry out a request.
type Operator interface {
	Do(ctx context.Context, who api.Caller, r api.Request) (api.Reply, error)
}

// Watchdog is the daemon's side of the deadman.
type Watchdog interface {
	// Seen returns what the deadman reported last; ok is false if it cannot be reached.
	Seen() (i deadman.Info, s deadman.Status, warnings []string, ok bool)
	// Reset resets this node. Call it only from the loop.
	Reset(reason string)
}

// Board shows the status of the cluster.
type Board interface{ Status() api.Status }

// Inspection measures this node.
type Inspection interface {
	Measure(context.Context) api.NodeMeasures
}

// Networks reports this node's networks to the cluster.
type Networks interface {
	// Pretend reports a network as lost until the given time. Call it only from the loop.
	Pretend(network string, until lease.Instant)
}

// New returns a Drill for this node.
func New(own *member.Member, needs Needs) *Drill {
	d := &Drill{Member: own, needs: needs}
	member.Serve(own, rpcTrialStep, d.serveStep)
	member.Serve(own, rpcTrialKeys, d.serveKeys)
	return d
}

// Do does one action on this node.
func (d *Drill) Do(ctx context.Context, who api.Caller, t *api.NodeTest) api.RemoteResult {
	if d.View().Definition == nil {
		return cspoc.Refused("this node has not received the definition yet")
	}
	switch t.Action {
	case api.TestLook:
		return answer(d.deadmanReport())
	case api.TestMeasure:
		return answer(d.needs.Inspection.Measure(ctx))
	case api.TestDisks:
		return d.tryDisks(ctx, cluster.SplitList(t.Object))
	case api.TestKillDaemon:
		d.Log().Warn("this daemon ends itself with signal 9, for a test", "by", who.String())
		time.AfterFunc(pause, func() { _ = syscall.Kill(os.Getpid(), syscall.SIGKILL) })
		return cspoc.Done("the daemon ends itself in %v", pause)
	case api.TestKillApplication:
		return d.killApplication(ctx, t.Object)
	case api.TestNetworkDown, api.TestNetworkUp:
		if d.View().Definition.Network(t.Object) == nil {
			return cspoc.Refused("there is no network %s", api.Printable(t.Object))
		}
		var until lease.Instant
		if t.Action == api.TestNetworkDown {
			until = d.Now().Add(time.Duration(t.Seconds) * time.Second)
		}
		d.OnLoop(func() { d.needs.Networks.Pretend(t.Object, until) })
		return cspoc.Done("")
	case api.TestReset:
		return d.testReset(who, t.WithGroups)
	case api.TestGuard:
		d.needs.CSPOC.Guard(d.needs.Operator.Do, who, t)
		return cspoc.Done("")
	}
	return cspoc.Refused("this node does not know the test %s", t.Action)
}

// answer builds the result of a read-only test.
func answer(v any) api.RemoteResult {
	b, err := json.Marshal(v)
	if err != nil {
		return cspoc.Refused("%v", err)
	}
	return api.RemoteResult{State: api.RemoteDone, Output: b}
}

// killApplication kills all processes of an application that is online here. The cluster is not notified, because the
// test is whether it notices.
func (d *Drill) killApplication(ctx context.Context, name string) api.RemoteResult {
	view := d.View()
	for i := range view.Definition.ResourceGroups {
		g := &view.Definition.ResourceGroups[i]
		if !slices.Contains(g.Applications, name) {
			continue
		}
		if view.Shown(g.Name, d.Name()).State != state.Online {
			return cspoc.Refused("group %s is not online here, so there is nothing to kill", g.Name)
		}
		s := executor.ScopeOf(executor.Resource{Kind: executor.KindOf(view.Definition.ApplicationController(name)), Name: name, Group: g.Name})
		if alive, err := d.needs.Runner.Alive(s); err != nil || !alive {
			return cspoc.Refused("the cluster does not know a process of application %s, because a service manager runs it, or because it runs elsewhere", name)
		}
		ctx, cancel := context.WithTimeout(ctx, cspoc.TestLimit/2)
		defer cancel()
		if err := d.needs.Runner.EndScope(ctx, s, 0, 0); err != nil {
			return api.RemoteResult{State: api.RemoteFailed, Exit: -1, Detail: err.Error()}
		}
		return cspoc.Done("all processes of application %s were killed", name)
	}
	return cspoc.Refused("no group has the application %s", api.Printable(name))
}

// testReset asks the deadman for a reset, unless that would cost more than this node.
func (d *Drill) testReset(who api.Caller, withGroups bool) api.RemoteResult {
	r := d.deadmanReport()
	q := d.needs.Board.Status().Cluster.Quorum
	switch {
	case !r.CanReset:
		return cspoc.Refused("the deadman cannot reset the node: %s", strings.Join(r.Against, "; "))
	case q.Alive-1 < q.Needed:
		return cspoc.Refused("%d of %d votes would be left and %d are needed: the cluster would stop", q.Alive-1, q.Voters, q.Needed)
	}
	if held := d.heldHere(d.View()); !withGroups && len(held) > 0 {
		return cspoc.Refused("%s is on this node; move it away first", strings.Join(held, ", "))
	}
	time.AfterFunc(pause, func() { d.OnLoop(func() { d.resetNow("a test asked for by "+who.String(), withGroups) }) })
	return cspoc.Done("the deadman resets the node in %v", pause)
}

func (d *Drill) resetNow(reason string, withGroups bool) {
	if held := d.heldHere(d.View()); !withGroups && len(held) > 0 {
		d.Log().Warn("the test does not reset this node, because groups have moved here", "groups", held)
		return
	}
	d.needs.Watchdog.Reset(reason)
}

// heldHere lists the groups that this node holds or may hold, including UNMANAGED ones.
func (d *Drill) heldHere(view *state.State) []string {
	var out []string
	for _, g := range view.GroupNames() {
		if view.Instance(g, d.Name()).Held {
			out = append(out, g)
		}
	}
	return out
}

// deadmanReport returns everything that can be learned about the deadman without a reset.
func (d *Drill) deadmanReport() api.DeadmanReport {
	r := api.DeadmanReport{Node: d.Name(), Daemon: d.needs.Instance, Backend: d.needs.Backend, Device: d.needs.Device}
	i, s, warnings, ok := d.needs.Watchdog.Seen()
	if !ok {
		r.Against = []string{"the daemon cannot reach its deadman, so this node cannot run groups"}
		return r
	}
	p := d.Params()
	r.Connected, r.Class, r.Mode, r.Armed = true, string(i.Class), string(i.Mode), i.Armed
	r.Watchdog, r.Counted = i.Device.Seconds(), i.Watchdog.Seconds()
	r.Bound = lease.Armed{Watchdog: i.Watchdog, MaxAge: p.MaxAge, Residue: p.Residue + i.Slack.Of(i.Watchdog), Margin: p.Margin}.Expiry().Seconds()
	r.Margin, r.Worst = s.Margin.Seconds(), s.MinMargin.Seconds()
	r.Pets, r.Late, r.Refused = s.Pets, s.Late, s.Refused
	r.CanReset = i.Mode == lease.ModeReset
	if !r.CanReset {
		r.Against = append(r.Against, "its mode is e, so it raises an event but does not reset the node")
	}
	if i.Class != lease.Independent {
		r.Against = append(r.Against, "it has the class process, so nothing resets the node if the deadman itself hangs")
	}
	more := append(slices.Clone(i.Warnings), warnings...)
	slices.Sort(more)
	r.Against = append(r.Against, slices.Compact(more)...)
	return r
}
