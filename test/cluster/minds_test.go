package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// Operators send one conflicting command after another about groups and nodes while the hands are slow. The last
// command for each asks for the group or the services to be online. It is sent only once, and the cluster ends up as
// requested. (Package executortest does the same with only the core, far more often.)
func TestOperatorsChangeTheirMinds(t *testing.T) {
	seeds := uint64(12)
	if testing.Short() { // under the race detector one of them takes ten seconds
		seeds = 3
	}
	for seed := range seeds {
		o := options{seed: 2000 + seed}
		if seed%3 == 1 {
			o.nodes = 2
		}
		inBubble(t, o, func(r *rig) {
			r.ledger.edited = true
			for range 6 {
				r.snag(&snag{op: []string{"start", "stop"}[r.random(2)], delay: time.Duration(r.random(4000)) * time.Millisecond}, 2)
				node := r.names[r.random(len(r.names))]
				stopped := r.random(3) == 0
				if stopped {
					r.insists(api.Request{Op: api.OpStop, Nodes: []string{node}, Manage: []string{api.ManageOffline, api.ManageMove, api.ManageUnmanage}[r.random(3)]})
				}
				for range 1 + r.random(8) {
					g := []string{"g1", "g2", "g3"}[r.random(len(r.options.groups))]
					q := api.Request{Op: []api.Op{api.OpOffline, api.OpOffline, api.OpOnline, api.OpMove, api.OpSuspend, api.OpUnmanage, api.OpResume, api.OpManage}[r.random(8)], Groups: []string{g}}
					if q.Op == api.OpMove {
						q.Node = r.names[r.random(len(r.names))]
					}
					_, _ = r.try(q) // it may be refused
					if r.random(4) == 0 {
						_, _ = r.edit(func(d *cluster.Definition) { r.toggle(d.Group(g)) })
					}
					time.Sleep(time.Duration(r.random(1500)) * time.Millisecond)
				}
				for _, g := range r.status().Groups {
					if g.Suspended {
						r.insists(api.Request{Op: api.OpResume, Groups: []string{g.Name}})
					}
				}
				if stopped {
					r.insists(api.Request{Op: api.OpStart, Nodes: []string{node}})
				}
				r.await(60*time.Second, "the groups have all again", func() bool {
					reply, err := r.edit(func(d *cluster.Definition) {
						for i := range d.ResourceGroups {
							g := &d.ResourceGroups[i]
							g.FileSystems, g.Applications = []string{g.Name + "_fs"}, []string{g.Name + "_app"}
						}
					})
					return err == nil && reply.Refused == ""
				})
				for _, g := range r.status().Groups {
					for _, i := range g.Instances {
						if i.State == api.GroupUnmanaged {
							r.insists(api.Request{Op: api.OpManage, Groups: []string{g.Name}})
						}
					}
					r.insists(api.Request{Op: api.OpOnline, Groups: []string{g.Name}})
				}
				r.await(60*time.Second, "what was asked for last has come about", r.settled)
			}
		})
	}
}

// toggle removes the file system or the application from a group, or adds it back.
func (r *rig) toggle(g *cluster.ResourceGroup) {
	list, name := &g.FileSystems, g.Name+"_fs"
	if r.random(2) == 0 {
		list, name = &g.Applications, g.Name+"_app"
	}
	if len(*list) > 0 {
		*list = nil
	} else {
		*list = []string{name}
	}
}

// insists repeats a request until it is accepted.
func (r *rig) insists(q api.Request) {
	r.t.Helper()
	r.await(60*time.Second, string(q.Op)+" is taken", func() bool {
		reply, err := r.try(q)
		return err == nil && reply.Refused == ""
	})
}

// Groups that depend on each other are brought online and offline in one request, in whatever order they are named. If
// that is impossible for one of them, none is changed.
func TestDependentGroupsInOneRequest(t *testing.T) {
	inBubble(t, options{seed: 975, more: "dependencies:\n  - {parent: g1, child: g2}\n  - {start: g3, after: g2}\n  - {stop: g2, after: g3}"}, func(r *rig) {
		for _, list := range [][]string{{"g1", "g2", "g3"}, {"g3", "g1", "g2"}} {
			r.snag(&snag{op: "stop", resource: "g3_app", delay: 2 * time.Second}, 1)
			r.do(api.Request{Op: api.OpOffline, Groups: list})
			r.await(20*time.Second, "all are offline", func() bool { return r.holder("g1")+r.holder("g2")+r.holder("g3") == "" })
			r.snag(&snag{op: "start", resource: "g1_app", delay: 2 * time.Second}, 1)
			r.do(api.Request{Op: api.OpOnline, Groups: list})
			r.settle(20 * time.Second)
		}
		reply, err := r.try(api.Request{Op: api.OpOffline, Groups: []string{"g3", "g1"}})
		if err != nil || !strings.Contains(reply.Refused, "its child g2 is online") {
			t.Errorf("%+v, %v", reply, err)
		}
		time.Sleep(10 * time.Second)
		if !r.settled() {
			t.Error("a part of a refused request was done")
		}
	})
}
