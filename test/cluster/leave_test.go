package cluster

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
)

// A removed node is not notified, because the others close its connections. It can still leave and rejoin. A node that
// is still a member cannot leave, nor can one that reaches no node that would know.
func TestRemovedNodeCanLeaveAndRejoin(t *testing.T) {
	inBubble(t, options{seed: 1201, nodes: 4}, func(r *rig) {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
		defer cancel()
		leave := func() string {
			_, err := r.machines["n4"].agent().Leave(ctx, operator)
			if err == nil {
				return ""
			}
			return err.Error()
		}
		define := func(remove bool) {
			d, err := ask(context.Background(), r.machines["n1"].agent(), api.CallDefinition, operator, api.DefinitionQuery{})
			must(t, err)
			var keep []string
			for line := range strings.Lines(d.YAML) {
				if !remove || !strings.Contains(line, "name: n4") {
					keep = append(keep, strings.NewReplacer(", n4]", "]", "n4, ", "").Replace(line))
				}
			}
			text := strings.Join(keep, "")
			if !remove {
				text = r.definition()
			}
			_, err = ask(ctx, r.machines["n1"].agent(), api.CallSetDefinition, operator, api.DefinitionChange{YAML: text, BaseVersion: d.Version})
			must(t, err)
		}
		r.do(api.Request{Op: api.OpStop, Nodes: []string{"n4"}, Manage: api.ManageMove})
		r.await(time.Minute, "the services of n4 have stopped", func() bool { s := r.status(); return s.Node("n4").State == api.NodeOffline })
		if why := leave(); !strings.Contains(why, "is still in the definition") {
			t.Errorf("a member left: %q", why)
		}
		r.lan.Isolate("n4")
		if why := leave(); !strings.Contains(why, "did not answer") {
			t.Errorf("a node that reaches nobody left: %q", why)
		}
		r.lan.Heal("n4")
		disk := r.steal("n4")
		if !disk.opens("n4", address("n1", peerPort)) {
			r.fatal("the copy of a member's disk opens nothing: the test shows nothing")
		}
		forged, err := disk.id.As("n2", "n2") // the CA's key is on it
		must(t, err)
		for range 3 {
			define(true)
			time.Sleep(time.Second) // each member has to learn of it
			if why := leave(); why != "" {
				t.Fatalf("a removed node cannot leave: %s", why)
			}
			define(false) // the name belongs to a member again
			time.Sleep(2 * time.Second)
			for _, member := range []string{"n1", "n2", "n3"} {
				for _, id := range []*identity.Identity{disk.id, forged} {
					if (&thief{r, id}).opens("n4", address(member, peerPort)) {
						r.fatal("whoever has a copy of the removed node's disk opens %s as %s", member, id.Node)
					}
				}
			}
			index := r.status().Cluster.AppliedIndex
			for range 20 { // forged tokens: each is refused, and adds no log entry
				text, _ := identity.NewToken(disk.id.ClusterName, disk.id.ClusterUUID, disk.id.CAFingerprint(), []string{address("n1", peerPort)}, "n4")
				if _, err := r.machines["n4"].agent().Join(ctx, operator, api.Join{Token: text}); err == nil || !strings.Contains(err.Error(), "not known") {
					r.fatal("a made-up token: %v", err)
				}
			}
			if now := r.status().Cluster.AppliedIndex; now >= index+20 {
				r.fatal("20 refused joins took %d entries", now-index)
			}
			token, err := ask(ctx, r.machines["n1"].agent(), api.CallNewToken, operator, api.NewToken{Node: "n4"})
			must(t, err)
			_, err = r.machines["n4"].agent().Join(ctx, operator, api.Join{Token: token.Token})
			must(t, err)
			r.await(time.Minute, "n4 is known again", func() bool { s := r.status(); n := s.Node("n4"); return n != nil && n.Incarnation != 0 })
		}
		r.do(api.Request{Op: api.OpStart, Nodes: []string{"n4"}})
		r.settle(time.Minute)
	})
}
