package replica

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
)

// A Door is the Cluster that executors are made with. They last as long as the daemon, which may join and leave
// clusters meanwhile. The zero value leads to no cluster.
type Door struct{ to atomic.Pointer[Cluster] }

var errNoCluster = errors.New("this node does not belong to a cluster")

// Open passes all calls to c.
func (d *Door) Open(c Cluster) { d.to.Store(&c) }

// Close makes all calls fail.
func (d *Door) Close() { d.to.Store(nil) }

// View implements Cluster.
func (d *Door) View(group string) View {
	if c := d.to.Load(); c != nil {
		return (*c).View(group)
	}
	return View{}
}

// Stale implements Cluster.
func (d *Door) Stale(ctx context.Context, group, node, why string) (done func(), err error) {
	if c := d.to.Load(); c != nil {
		return (*c).Stale(ctx, group, node, why)
	}
	return nil, errNoCluster
}

// Overwrite implements Cluster.
func (d *Door) Overwrite(ctx context.Context, group string, empty bool) (primary string, err error) {
	if c := d.to.Load(); c != nil {
		return (*c).Overwrite(ctx, group, empty)
	}
	return "", errNoCluster
}

// Attribute implements Cluster.
func (d *Door) Attribute(group, node, name string) (value string, ok bool) {
	if c := d.to.Load(); c != nil {
		return (*c).Attribute(group, node, name)
	}
	return "", false
}

// SetAttribute implements Cluster.
func (d *Door) SetAttribute(group, node, name string, value *copies.Value) error {
	if c := d.to.Load(); c != nil {
		return (*c).SetAttribute(group, node, name, value)
	}
	return errNoCluster
}

// Tell implements Cluster.
func (d *Door) Tell(ctx context.Context, group string, nodes []string, n Notice) (answered []string) {
	if c := d.to.Load(); c != nil {
		return (*c).Tell(ctx, group, nodes, n)
	}
	return nil
}
