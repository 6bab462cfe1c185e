package nim

import (
	"context"
	"errors"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// A Master is a NIM master: this Machine, or another one behind its outpost.
type Master interface {
	Verify(ctx context.Context) (api.VerifyReport, error)
	Objects(ctx context.Context, names ...string) ([]Object, error)

	Define(ctx context.Context, r NewResource) (*Object, error)
	Import(ctx context.Context, i Import) (source, spot *Object, err error)
	Modify(ctx context.Context, name string, c Change) error
	Deletable(ctx context.Context, name string) (*Object, error)
	Delete(ctx context.Context, o *Object, files bool) error

	Client(ctx context.Context, name string) (*Object, error)
	Addresses(ctx context.Context, c *Object) (string, error)
	AddClient(ctx context.Context, name, host, mac string) error
	DeleteClient(ctx context.Context, name string) error
	Install(ctx context.Context, i Installation) (spot string, err error)
	Update(ctx context.Context, u Update) error
	Reset(ctx context.Context, client string) error
}

// Verify reports what this machine sees of the master.
func (m *Machine) Verify(ctx context.Context) (api.VerifyReport, error) {
	began := time.Now()
	f, err := m.Look(ctx)
	if err != nil {
		return api.VerifyReport{}, err
	}
	return Judge(f, began), nil
}

// VerifyWay adds to a master's own report the check that only another machine can make: whether the master is reachable
// over the network. node is this machine's name, and objects are the master's.
func (m *Machine) VerifyWay(ctx context.Context, r *api.VerifyReport, node string, objects []Object) error {
	if len(r.Nodes) == 0 {
		return errors.New("the master's report does not have its host name. Run clmgr verify nim on the master")
	}
	f := newFacts()
	f.Master, f.Objects = r.Nodes[0], objects
	m.lookPorts(ctx, f)
	m.lookBootImages(ctx, f)
	clear(f.Missed) // the master has checked these, or has said why not
	if m.find("nimclient") == "" {
		f.Missed["names and a mount over NFS"] = "it is not a NIM client"
	} else {
		f.Names[f.Master] = m.resolve(ctx, f.Master)
		m.lookExports(ctx, f)
	}
	saw := map[string]int{"N02": len(f.Ports), "N03": len(f.Reads), "N04": len(f.Mounts), "N05": len(f.Names)}
	for i := range Checks {
		if saw[Checks[i].ID] > 0 {
			Checks[i].report(f, r, node)
		}
	}
	for what, why := range f.Missed {
		r.NotChecked = append(r.NotChecked, what+" from "+node+": "+why)
	}
	r.Nodes = append(r.Nodes, node)
	return nil
}
