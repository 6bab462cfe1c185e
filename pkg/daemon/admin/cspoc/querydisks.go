package cspoc

import (
	"context"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// planDisks asks the nodes which disks they see (clmgr query physical_volume). It changes nothing.
func (ops *Operations) planDisks(def *cluster.Definition, r api.RemoteRequest) (string, []string, func(context.Context, *remoteOp), error) {
	for _, n := range r.Nodes {
		if !slices.Contains(def.ServingNodes(), n) {
			return "", nil, nil, api.Errorf(api.CodeNotFound, "there is no node %s", api.Printable(n))
		}
	}
	nodes := among(def.ServingNodes(), r.Nodes)
	return "query physical_volume", nodes, func(ctx context.Context, op *remoteOp) {
		ops.onEach(op, nodes, func(node string) {
			limit := disksLimit
			if ops.dead(node) {
				limit = deadLimit
			}
			list, err := callNode[[]executor.Disk](ctx, ops, node, rpcDisks, disksRequest{List: true}, limit)
			op.set(node, func(res *api.RemoteResult) {
				if err != nil {
					notAsked(res, err)
					return
				}
				res.State, res.Exit = api.RemoteDone, 0
				for _, x := range list {
					res.Disks = append(res.Disks, api.Disk{Name: x.Name, ID: x.ID, Serial: x.Serial, Bytes: x.Bytes, VolumeGroup: x.VolumeGroup, State: x.State, Use: x.Use})
				}
			})
		})
	}, nil
}
