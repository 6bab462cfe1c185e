package rebuild

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker/orders"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// networkLimit is how long a machine has to boot.
const networkLimit = 30 * time.Minute

// NetworkBoot lets a dead node boot its rescue system over the network from this node, until the rebuild is admitted,
// the caller disconnects, or the timeout expires.
func (r *Rebuilds) NetworkBoot(ctx context.Context, _ api.Caller, q api.NetworkBoot) (api.Reply, error) {
	view := r.View()
	d := view.Definition
	if d == nil || d.Node(q.Node) == nil {
		return api.Reply{}, api.Errorf(api.CodeNotFound, "no node %q; there are: %s", q.Node, phrase.ListOr(view.NodeNames(), "none"))
	}
	if err := member.RefuseWitness(d, noImage, q.Node); err != nil {
		return api.Reply{}, err
	}
	if why := view.RefusesRebuild(q.Node); why != "" {
		return api.Reply{}, api.Errorf(api.CodeRefused, "%s", why)
	}
	store, err := storeFor(d, q.Node, q.Store)
	if err != nil {
		return api.Reply{}, api.Errorf(api.CodeRefused, "%v", err)
	}
	o := orders.Boot{Node: q.Node, Networks: r.sharedNetworks(d, q.Node)}
	if o.Address, o.Trust, err = r.source(ctx, store, bootRef(q.Node)); err != nil {
		return api.Reply{}, err
	}
	if len(o.Networks) == 0 {
		return api.Reply{}, api.Errorf(api.CodeRefused, "node %s has no network in common with node %s, so run this on another node", r.Name(), q.Node)
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	before := ""
	if now := view.Rebuilds[q.Node]; now != nil {
		before = now.Key
	}
	admitted := make(chan struct{})
	r.Go(func(all context.Context) {
		defer stop()
		for {
			news := r.News()
			if now := r.View().Rebuilds[q.Node]; now != nil && now.Key != before {
				close(admitted)
				return
			}
			select {
			case <-all.Done():
				return
			case <-ctx.Done():
				return
			case <-news:
			}
		}
	})
	c := executor.Command{Scope: executor.Scope{Kind: "rescue", Name: q.Node}, Op: "network boot",
		Args: []string{"rescue", "boot"}, Timeout: networkLimit, KillGrace: 5 * time.Second}
	out := worker.Run(ctx, r.needs.Run, c, o)
	select {
	case <-admitted:
		return api.Reply{Index: r.View().Index, Sentence: "node " + q.Node + " has booted its rescue system, and is no longer answered"}, nil
	default:
	}
	if errors.Is(out.Err, executor.ErrTimeout) {
		return api.Reply{}, api.Errorf(api.CodeRefused, "node %s has not booted within %s, and is no longer answered", q.Node, cluster.FormatDuration(networkLimit))
	}
	if out.Exit == 1 {
		return api.Reply{}, api.Errorf(api.CodeRefused, "%v", worker.Failure(out))
	}
	return api.Reply{}, member.APIError(out.Err)
}

// sharedNetworks lists the defined networks on which this node can answer the given node.
func (r *Rebuilds) sharedNetworks(d *cluster.Definition, node string) []orders.Network {
	all, _ := net.Interfaces()
	var out []orders.Network
	for _, network := range d.Networks {
		theirs, err := netip.ParseAddr(member.PlainAddress(d.Node(node).Addresses[network.Name]))
		if err != nil || !theirs.Is4() {
			continue
		}
		for _, i := range all {
			addresses, _ := i.Addrs()
			for _, a := range addresses {
				own, err := netip.ParsePrefix(a.String())
				if err == nil && own.Addr().String() == member.PlainAddress(d.Node(r.Name()).Addresses[network.Name]) && own.Contains(theirs) {
					out = append(out, orders.Network{Address: netip.PrefixFrom(theirs, own.Bits()), Own: own.Addr(), Interface: i.Name})
				}
			}
		}
	}
	return out
}
