package cluster

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
)

// A change of the definition moves exactly the groups that its plan says will move.
func TestChangePlanPredictsMoves(t *testing.T) {
	inBubble(t, options{groups: []string{"g1 n1 n2 n3", "g2 n2 n3 n1"}}, func(r *rig) {
		r.settle(time.Minute)
		change := func(edit func(*cluster.Definition)) api.Diff {
			t.Helper()
			now, err := ask(context.Background(), r.anyAgent(), api.CallDefinition, operator, api.DefinitionQuery{})
			if err != nil {
				r.fatal("%v", err)
			}
			d, err := config.DecodeCluster("", []byte(now.YAML))
			if err != nil {
				r.fatal("%v", err)
			}
			edit(d)
			text, err := config.EncodeCluster(d)
			if err != nil {
				r.fatal("%v", err)
			}
			plan, err := ask(context.Background(), r.anyAgent(), api.CallDiff, api.Caller{Role: api.RoleAdmin}, api.DefinitionText{YAML: string(text)})
			if err != nil {
				r.fatal("%v", err)
			}
			reply, err := ask(context.Background(), r.anyAgent(), api.CallSetDefinition, operator, api.DefinitionChange{ID: "a-change-of-the-test-" + d.Group("g1").Nodes[0] + string(d.Group("g1").Fallback),
				YAML: string(text), BaseVersion: now.Version})
			if err != nil || reply.Refused != "" {
				r.fatal("%v %s", err, reply.Refused)
			}
			time.Sleep(5 * time.Second) // fake time; any move has started by then
			r.settle(time.Minute)
			return plan
		}
		plan := change(func(d *cluster.Definition) {
			d.Group("g1").Nodes, d.Group("g1").Fallback = []string{"n2", "n1", "n3"}, cluster.FallbackToHigherPriority
		})
		if len(plan.Disruptive) != 1 || !strings.Contains(plan.Disruptive[0], "group g1 stops on node n1 and starts on node n2") || r.holder("g1") != "n2" {
			t.Errorf("g1 is on %s, and the plan said %q", r.holder("g1"), plan.Disruptive)
		}
		plan = change(func(d *cluster.Definition) {
			d.Group("g1").Fallback = cluster.NeverFallback
			slices.Reverse(d.Group("g1").Nodes)
		})
		if len(plan.Disruptive) != 0 || r.holder("g1") != "n2" {
			t.Errorf("g1 is on %s, and the plan said %q", r.holder("g1"), plan.Disruptive)
		}
	})
}
