package cluster

import (
	"context"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
)

// The leader loses power at every point of a sync, a restore of a definition and an undo, each requested through
// another node. Afterwards every node has all of the change or none of it, and the command's result agrees: an
// acknowledged change is there, and a change reported as not done is absent.
func TestLeaderCrashDuringSyncIsAtomic(t *testing.T) {
	ends := map[string]int{}
	for _, kind := range []string{"sync", "restore", "undo"} {
		inBubble(t, options{}, func(r *rig) {
			h := newChangeHistory(r, 0)
			for i := range 5 {
				r.lan.SetDelay(200 * time.Microsecond)
				before := h.look()
				l := r.awaitLeader(10 * time.Second)
				c := &changeClient{h: h, id: i, node: r.others(l)[i%2], hasty: i%3 > 0, rng: rand.New(rand.NewPCG(uint64(i), 1))}
				text := severalThings(t, before.text, i)
				who := c.name(h.next())
				if kind != "restore" {
					_, err := ask(context.Background(), r.machines[c.node].agent(), api.CallSetDefinition, who,
						api.DefinitionChange{ID: requestID(who) + "-stage", YAML: text, BaseVersion: before.version, Stage: true, StagedVersion: before.stagedVersion})
					must(t, err)
				}
				staged := h.look()
				r.lan.SetDelay(5 * time.Millisecond)
				time.Sleep(100 * time.Millisecond)
				begun := make(chan string, 1)
				go func() {
					_, end := c.write(func(ctx context.Context, a *daemon.Agent) (api.Reply, error) {
						q := api.StagedRequest{ID: requestID(who), Version: staged.stagedVersion}
						switch kind {
						case "sync":
							return ask(ctx, a, api.CallSync, who, q)
						case "undo":
							return ask(ctx, a, api.CallUndo, who, q)
						}
						return ask(ctx, a, api.CallSetDefinition, who, api.DefinitionChange{ID: requestID(who), YAML: text, BaseVersion: before.version, StagedVersion: before.stagedVersion})
					})
					begun <- end
				}()
				time.Sleep(time.Duration(i) * 9 * time.Millisecond)
				r.machines[l].crash()
				end := <-begun
				r.lan.SetDelay(200 * time.Microsecond)
				r.recover(90 * time.Second)
				after := h.look()
				ends[kind+" "+end]++
				done := after.version == before.version+1 && after.text == text && after.staged == ""
				if kind == "undo" {
					done = after.version == before.version && after.text == before.text && after.staged == "" && after.stagedVersion == staged.stagedVersion+1
				}
				if !done && after != staged || done && end == "none" || !done && end == "done" || end == "refused" || end == "conflict" {
					r.fatal("%s, the leader crashed %d ms after: the command ends with %q; all of it there: %v; version %d, staged %d: %v", kind, 9*i, end, done,
						after.version, after.stagedVersion, after.staged != "")
				}
				for _, n := range r.names {
					if d, err := definedAt(r.machines[n].agent()); err != nil || d != after {
						r.fatal("%s has another definition: version %d, %v", n, d.version, err)
					}
				}
				if after.staged != "" {
					_, err := ask(context.Background(), r.machines[c.node].agent(), api.CallUndo, who, api.StagedRequest{ID: requestID(who) + "-undo", Version: after.stagedVersion})
					must(t, err)
				}
			}
		})
	}
	t.Logf("%v", ends)
}

// severalThings changes several things at once: it modifies all groups, and adds or removes an address.
func severalThings(t *testing.T, text string, i int) string {
	t.Helper()
	d, err := config.DecodeCluster("test.yaml", []byte(text))
	must(t, err)
	for k := range d.ResourceGroups {
		d.ResourceGroups[k].Priority = 10 + i
	}
	if n := len(d.ServiceIPs); d.ServiceIPs[n-1].Name != "extra" {
		d.ServiceIPs = append(d.ServiceIPs, cluster.ServiceIP{Name: "extra", Address: "10.1.0.150", Network: "net1"})
	} else {
		d.ServiceIPs = d.ServiceIPs[:len(d.ServiceIPs)-1]
	}
	d.Defaults()
	b, err := config.EncodeCluster(d)
	must(t, err)
	return string(b)
}

// The operator changes their mind while a group is being released. The group starts only after the release has
// finished.
func TestOnlineRequestDuringRelease(t *testing.T) {
	for to, want := range map[string]string{"": "n1", "n3": "n3"} {
		t.Run("to "+to, func(t *testing.T) {
			inBubble(t, options{seed: 974}, func(r *rig) {
				r.snag(&snag{node: "n1", op: "stop", resource: "g1_app", delay: 8 * time.Second}, 1)
				r.do(api.Request{Op: api.OpOffline, Groups: []string{"g1"}})
				time.Sleep(time.Second)
				r.do(api.Request{Op: api.OpOnline, Groups: []string{"g1"}, Node: to})
				r.await(20*time.Second, "g1 is online", func() bool { return r.settled() && r.holder("g1") == want })
				r.snag(&snag{node: want, op: "stop", resource: "g1_app", delay: 8 * time.Second}, 1)
				for _, op := range []api.Op{api.OpOffline, api.OpOnline, api.OpOffline} { // the last command wins
					r.do(api.Request{Op: op, Groups: []string{"g1"}})
				}
				time.Sleep(20 * time.Second)
				if at := r.holder("g1"); at != "" {
					t.Errorf("g1 is on %s, and was to be offline", at)
				}
				r.do(api.Request{Op: api.OpOnline, Groups: []string{"g1"}})
				r.settle(20 * time.Second)
			})
		})
	}
}
