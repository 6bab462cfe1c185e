package inspect

import (
	"context"
	"path/filepath"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/verify"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// inspectWitness inspects a witness, which has no resources, programs or deadman.
func (ins *Inspection) inspectWitness(ctx context.Context, d *cluster.Definition) *verify.Facts {
	began := time.Now()
	var units []string
	if parent, instance := filepath.Split(ins.host.Node.RunDir); filepath.Base(parent) == "holdfast-witness" {
		units = []string{"holdfast-witness@" + instance + ".service"}
	}
	f := ins.inspectMember(ctx, &cluster.Definition{}, units)
	ins.inspectReach(ctx, d, f)
	f.Took = time.Since(began)
	return f
}

// addReports adds what the nodes have told the log: their boots, and the conditions that fail on them.
func addReports(in *verify.Input, view *state.State) {
	in.Boots, in.Failing = map[string]string{}, map[string]map[string]string{}
	for _, node := range view.NodeNames() {
		n := view.Node(node)
		if !n.Alive() {
			continue
		}
		in.Boots[node] = n.BootID
		for i := range view.Definition.Conditions {
			c := &view.Definition.Conditions[i]
			if r, known := view.ConditionOn(c, node); known && !r.Passing && n.Up() {
				in.Failing[c.Name] = orMap(in.Failing[c.Name])
				in.Failing[c.Name][node] = r.Sentence
			}
		}
	}
}
