package cluster

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
)

// These tests check "All is well" as docs/reference/all-is-well.md defines it, on two nodes and a repository volume.

var oneGroup = options{nodes: 2, groups: []string{"g1 n1 n2"}}

func (r *rig) verdictOf(node string) health.Verdict {
	return health.Judge(new(r.machines[node].agent().Status()))
}

func (r *rig) awaitAllWell() {
	r.t.Helper()
	r.await(time.Minute, `all nodes say "All is well"`, func() bool {
		return !slices.ContainsFunc(r.names, func(n string) bool { v := r.verdictOf(n); return !v.AllIsWell() })
	})
}

// awaitProblem waits until the node shows the problem as an alarm, and returns it.
func (r *rig) awaitProblem(node, code string) (found api.Problem) {
	r.t.Helper()
	r.await(time.Minute, node+" shows "+code, func() bool {
		v := r.verdictOf(node)
		k := slices.IndexFunc(v.Alarms(), func(p api.Problem) bool { return p.Code == code })
		if k >= 0 {
			found = v.Problems[k]
		}
		return k >= 0
	})
	return found
}

func TestAllIsNotWellDuringMaintenance(t *testing.T) {
	inBubble(t, oneGroup, func(r *rig) {
		r.awaitAllWell()
		r.do(api.Request{Op: api.OpStop, Nodes: []string{"n1"}, Manage: api.ManageMove})
		for _, n := range r.names {
			if p := r.awaitProblem(n, "no_takeover"); p.Command != "clmgr online node n1" {
				t.Errorf("%s: %+v", n, p)
			}
			if s := r.machines[n].agent().Status().Cluster.Quorum.Sentence; strings.Contains(s, "is survived") {
				t.Errorf("%s says that %s", n, s)
			}
		}
		r.do(api.Request{Op: api.OpStart, Nodes: []string{"n1"}})
		r.awaitAllWell()
	})
}

func TestPlannedMoveIsShownAsProgress(t *testing.T) {
	inBubble(t, oneGroup, func(r *rig) {
		r.awaitAllWell()
		r.snag(&snag{delay: 200 * time.Millisecond}, 0)
		r.do(api.Request{Op: api.OpMove, Groups: []string{"g1"}, Node: "n2"})
		moving := false
		for range 2000 {
			v := r.verdictOf("n1")
			serves := strings.Contains(v.Headline, "1 of 1 groups")
			inProgress := strings.HasPrefix(v.Headline, "In progress")
			if serves && v.Severity != api.SeverityOK && !inProgress || !serves && (v.Severity != api.SeverityWarning || !inProgress) {
				r.fatal("%s", v.Headline)
			}
			moving = moving || inProgress
			time.Sleep(5 * time.Millisecond)
		}
		if !moving || r.holder("g1") != "n2" {
			t.Errorf("the move was shown: %v; g1 is on %q", moving, r.holder("g1"))
		}
		r.awaitAllWell()
	})
}

func TestStandbyWithFailedStartDoesNotCount(t *testing.T) {
	inBubble(t, oneGroup, func(r *rig) {
		r.awaitAllWell()
		repair := r.snag(&snag{node: "n2", op: "start", resource: "g1_app", err: errors.New("licence expired")}, 0)
		r.snag(&snag{node: "n1", op: "start", resource: "g1_app", delay: 3 * time.Second}, 1)
		r.do(api.Request{Op: api.OpMove, Groups: []string{"g1"}, Node: "n2"})
		if p := r.awaitProblem("n2", "group_recovering"); p.Severity != api.SeverityError {
			t.Errorf("between two starts: %+v", p)
		}
		if p := r.awaitProblem("n1", "no_takeover"); !strings.HasSuffix(p.Why, "licence expired") || p.Command != "clmgr clear resource_group g1" {
			t.Errorf("%+v", p)
		}
		repair()
		r.do(api.Request{Op: api.OpClear, Groups: []string{"g1"}})
		r.awaitAllWell()
	})
}

func TestIsolatedNodeWithDiskLeaseReportsUnknown(t *testing.T) {
	inBubble(t, options{nodes: 2, groups: []string{"g1 n1 n2", "g2 n2 n1"}}, func(r *rig) {
		r.awaitAllWell()
		r.lan.Cut("n1", "n2")
		time.Sleep(45 * time.Second)
		winner := r.leader()
		alone := r.others(winner)[0]
		st := r.machines[alone].agent().Status()
		if st.Severity != api.SeverityUnknown || st.Problems[0].Code != "cut_off" || st.Node(winner).State != api.Unknown {
			t.Errorf("%s is %s: %+v", alone, st.Severity, st.Problems)
		}
		for _, g := range st.Groups {
			if g.On(alone).State != api.GroupOffline || g.On(winner).State != api.Unknown {
				t.Errorf("%s shows %s as %+v", alone, g.Name, g.Instances)
			}
		}
		r.lan.Heal()
		r.recover(time.Minute)
		r.awaitAllWell()
	})
}

func TestStandbyWithoutDeadmanIsReportedOnAllNodes(t *testing.T) {
	inBubble(t, options{groups: []string{"g1 n1 n2"}}, func(r *rig) {
		r.awaitAllWell()
		began := time.Now()
		replaced := make(chan struct{})
		go func() {
			defer close(replaced)
			r.machines["n2"].replaceDeadman(20 * time.Second)
		}()
		r.awaitProblem("n3", "no_takeover")
		if took := time.Since(began); took > 3*time.Second {
			t.Errorf("another node knew it only after %v", took)
		}
		<-replaced
		r.recover(time.Minute)
		r.awaitAllWell()
	})
}

// watchRestarts kills each daemon in turn, and passes on every status of every node until the cluster has recovered.
func (r *rig) watchRestarts(look func(node string, st *api.Status)) {
	for _, victim := range slices.Concat(r.names, r.names) {
		r.awaitAllWell()
		r.machines[victim].kill9()
		r.machines[victim].startAgent()
		for range 1200 {
			for _, node := range r.names {
				if a := r.machines[node].agent(); a != nil {
					look(node, new(a.Status()))
				}
			}
			time.Sleep(10 * time.Millisecond)
		}
	}
	r.awaitAllWell()
}

func TestRestartedDaemonSaysUnknownUntilItHasTheLog(t *testing.T) {
	o := oneGroup
	o.forgetful = true
	inBubble(t, o, func(r *rig) {
		version, unknown := r.status().Cluster.DefinitionVersion, 0
		r.watchRestarts(func(node string, st *api.Status) {
			if st.Cluster.DefinitionVersion >= version {
				return
			}
			unknown++
			if st.Nodes == nil || st.Groups == nil {
				t.Error("the status has null in place of a list")
			}
			if v := health.Judge(st); v.Severity != api.SeverityUnknown || st.Cluster.State != api.ClusterNotConfigured && !st.Cluster.Stale() {
				r.fatal("%s has version %d of %d, and says: %s", node, st.Cluster.DefinitionVersion, version, v.Headline)
			}
		})
		if unknown == 0 {
			t.Error("no daemon was seen without the log")
		}
	})
}

func TestStandbyWithoutDeadmanIsNotTakenForCutOff(t *testing.T) {
	inBubble(t, oneGroup, func(r *rig) {
		r.awaitAllWell()
		go r.machines["n2"].replaceDeadman(300 * time.Millisecond)
		for range 60 {
			time.Sleep(50 * time.Millisecond)
			if v := r.verdictOf("n1"); !v.AllIsWell() {
				r.fatal("during a restart: %s", v.Headline)
			}
		}
		r.machines["n2"].dead.Close() // an orderly stop, which also stops the watchdog
		for range 6 {
			time.Sleep(5 * time.Second)
			for _, n := range r.names {
				v := r.verdictOf(n)
				if a := v.Alarms(); len(a) == 0 || !strings.Contains(a[0].What+a[0].Why, "cannot reach the deadman") {
					t.Errorf("on %s: %s", n, v.Headline)
				}
			}
		}
	})
}

func TestAllIsNotWellWhileOneNodeLacksTheVolume(t *testing.T) {
	inBubble(t, oneGroup, func(r *rig) {
		r.awaitAllWell()
		host := r.host()
		other := r.others(host)[0]
		r.machines[other].blind.Store(true)
		for _, n := range r.names {
			if p := r.awaitProblem(n, "quorum_risk"); !strings.HasPrefix(p.What, "if "+host+" fails, the cluster stops, because "+other) {
				t.Errorf("%s: %+v", n, p)
			}
			if v := r.verdictOf(n); len(v.Alarms()) != 1 {
				t.Errorf("%s: %+v", n, v.Alarms())
			}
		}
		r.machines[other].blind.Store(false)
		r.awaitAllWell()
		for range 300 {
			time.Sleep(time.Second)
			for _, p := range r.verdictOf(host).Problems {
				if p.Code != "verification_failed" { // these machines have no interfaces
					r.fatal("a false alarm: %+v", p)
				}
			}
		}
	})
}

func TestUnmanagedGroupDoesNotRunAfterItsNodeWasOff(t *testing.T) {
	inBubble(t, oneGroup, func(r *rig) {
		r.awaitAllWell()
		r.do(api.Request{Op: api.OpStop, Nodes: r.names, Manage: api.ManageUnmanage})
		r.awaitProblem("n2", "group_unmanaged")
		time.Sleep(5 * time.Second)
		starts := r.ledger.starts("g1")
		for _, happens := range []func(){r.machines["n1"].crash, r.machines["n1"].boot} {
			happens()
			time.Sleep(30 * time.Second)
			r.awaitProblem("n2", "group_not_running")
			if st := r.machines["n2"].agent().Status(); health.Count(&st).Online != 0 || r.ledger.starts("g1") != starts {
				t.Errorf("%+v", st.Groups[0])
			}
		}
		r.do(api.Request{Op: api.OpStart, Nodes: r.names})
		r.awaitAllWell()
	})
}
