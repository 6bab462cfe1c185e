package rebuild

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	rules "github.com/holdfast-ha/holdfast/pkg/maintenance/rebuild"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker/orders"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// isoLimit is the timeout for ReaR, which needs a few minutes on a typical machine.
const isoLimit = time.Hour

// ISO has a node build its rescue ISO, and returns once the ISO is in the store.
func (r *Rebuilds) ISO(ctx context.Context, _ api.Caller, q api.NewRescueISO) (api.RescueISO, error) {
	d := r.View().Definition
	if d == nil || d.Node(q.Node) == nil {
		return api.RescueISO{}, api.Errorf(api.CodeNotFound, "no node %q; there are: %s", q.Node, phrase.ListOr(r.View().NodeNames(), "none"))
	}
	if err := member.RefuseWitness(d, noImage, q.Node); err != nil {
		return api.RescueISO{}, err
	}
	out, err := member.AskLong[isoAnswer](ctx, r.Member, q.Node, methodISO, q)
	if err != nil {
		return api.RescueISO{}, api.Errorf(api.CodeUnavailable, "%s", member.PlainCause(err))
	}
	if out.Error != "" {
		return api.RescueISO{}, api.Errorf(api.CodeRefused, "%s", out.Error)
	}
	return out.RescueISO, nil
}

type isoAnswer struct {
	api.RescueISO
	Error string `json:"error,omitempty"`
}

func (r *Rebuilds) serveISO(ctx context.Context, _ string, q api.NewRescueISO) (isoAnswer, error) {
	out, err := r.makeISO(ctx, q)
	if err != nil {
		return isoAnswer{Error: err.Error()}, nil
	}
	return isoAnswer{RescueISO: out}, nil
}

func (r *Rebuilds) makeISO(ctx context.Context, q api.NewRescueISO) (api.RescueISO, error) {
	d := r.View().Definition
	if d == nil {
		return api.RescueISO{}, fmt.Errorf("node %s has no definition yet", r.Name())
	}
	store, err := storeFor(d, r.Name(), q.Store)
	if err != nil {
		return api.RescueISO{}, err
	}
	o := r.isoOrder(d)
	if o.Address, err = r.needs.Backups.Address(ctx, store); err != nil {
		return api.RescueISO{}, err
	}
	if o.Signer, err = r.needs.Backups.Signer(ctx); err != nil {
		return api.RescueISO{}, err
	}
	iso := api.RescueISO{Node: r.Name()}
	c := executor.Command{Scope: executor.Scope{Kind: "rescue", Name: r.Name()}, Op: "iso",
		Args: []string{"rescue", "make"}, Timeout: isoLimit, KillGrace: 10 * time.Second}
	if err := worker.Ask(ctx, r.needs.Run, c, o, &iso); err != nil {
		return iso, err
	}
	return iso, r.needs.Backups.Made(ctx, store.Where(), bootRef(r.Name()), o.Signer.Fingerprint())
}

// storeFor returns the named store, else the store with the node's images, else the only store.
func storeFor(d *cluster.Definition, node, named string) (*cluster.Store, error) {
	if named != "" {
		if s := d.Store(named); s != nil {
			return s, nil
		}
		return nil, fmt.Errorf("there is no store %q; there are: %s", named, phrase.ListOr(d.StoreNames(), "none"))
	}
	for i := range d.Backups {
		j := &d.Backups[i]
		s := d.Store(j.Store)
		if s == nil && len(d.Stores) == 1 {
			s = &d.Stores[0]
		}
		if s != nil && j.Whole() && len(j.Hosts) == 0 && (len(j.Nodes) == 0 || slices.Contains(j.Nodes, node)) {
			return s, nil
		}
	}
	return nil, fmt.Errorf("no backup has images of the whole node %s, so there would be nothing to restore. Define one: clmgr add backup system STORE=/backup", node)
}

func (r *Rebuilds) isoOrder(d *cluster.Definition) orders.ISO {
	id := r.needs.Identity
	o := orders.ISO{Own: "/etc/holdfast/rear.conf",
		Record: rules.Record{Version: rules.RecordVersion, Node: r.Name(), Made: r.Wall(), Left: []string{r.needs.StateDir},
			Cluster: rules.Cluster{Name: id.ClusterName, ID: id.ClusterUUID, CA: id.CAFingerprint().String()}}}
	for i := range d.Nodes {
		if n := &d.Nodes[i]; n.Name != r.Name() && !n.Witness { // a witness cannot read images
			o.Record.Cluster.Members = append(o.Record.Cluster.Members, member.DialAddresses(d, n, r.needs.Port)...)
		}
	}
	for i := range d.Stores {
		if dir := d.Stores[i].Directory; dir != "" {
			o.Record.Left, o.Shared.Points = append(o.Record.Left, dir), append(o.Shared.Points, dir)
		}
	}
	for i := range d.FileSystems {
		o.Shared.Points = append(o.Shared.Points, d.FileSystems[i].MountPoint)
		o.Shared.Devices = append(o.Shared.Devices, d.FileSystems[i].Device)
	}
	for i := range d.RawDisks {
		o.Shared.Devices = append(o.Shared.Devices, d.RawDisks[i].Device)
	}
	for i := range d.Repositories {
		o.Shared.Devices = append(o.Shared.Devices, d.Repositories[i].Device)
	}
	for i := range d.VolumeGroups {
		o.Shared.Groups = append(o.Shared.Groups, d.VolumeGroups[i].Name)
	}
	o.Record.Groups = o.Shared.Groups
	return o
}
