package rebuild

import (
	"context"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/feature"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/seal"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// Feature plugs rebuilds into the daemon. It must be listed after the backup feature.
type Feature struct{}

var (
	_ feature.Claimer = Feature{}
	_ feature.Rescuer = (*Rebuilds)(nil)
)

// Describe implements feature.Feature.
func (Feature) Describe() feature.Description {
	return feature.Description{
		Name:   "rebuild",
		Effect: "it answers no rescue system, and while it leads no node can be rebuilt",
		Calls: []feature.Call{
			feature.Show(api.CallRebuilds, (*Rebuilds).List),
			feature.Answer(api.CallRebuildNode, (*Rebuilds).Admit),
			feature.Answer(api.CallRescueISO, (*Rebuilds).ISO),
			feature.Answer(api.CallNetworkBoot, (*Rebuilds).NetworkBoot),
		},
	}
}

// Open implements feature.Feature.
func (Feature) Open(env feature.Env) (feature.Instance, error) {
	backup, err := env.Other("backup")
	if err != nil {
		return nil, err
	}
	return New(env.Member, Needs{Runner: env.Runner, Backups: backups{backup}, Identity: env.Identity, Port: env.Port,
		StateDir: env.Node.StateDir}), nil
}

// Claims implements feature.Claimer.
func (Feature) Claims(request []byte) bool { return Asks(request) }

// Start implements feature.Instance. Rebuilds only answer calls, so there is nothing to start.
func (r *Rebuilds) Start() {}

// Backups is the part of the backup feature that rebuilds use. Every method fails if that feature has stopped.
type Backups interface {
	// Images lists the images in the stores, as this node sees them.
	Images(ctx context.Context, q api.ImagesQuery) (api.ImageList, error)
	// Verify reads an image. If it is damaged, it is marked and an alarm is raised.
	Verify(ctx context.Context, image string) error
	// Address returns the address at which local processes reach a store.
	Address(ctx context.Context, s *cluster.Store) (catalog.Address, error)
	// Signer returns the key that signs for the cluster.
	Signer(ctx context.Context) (*seal.Key, error)
	// Made records on all members who has signed an image.
	Made(ctx context.Context, store string, r catalog.Ref, signer string) error
	// Trust returns the signature requirements for an image.
	Trust(ctx context.Context, s *cluster.Store, r catalog.Ref) (seal.Trust, error)
}

// backupInstance is the instance of the backup feature.
type backupInstance interface {
	Images(context.Context, api.Caller, api.ImagesQuery) (api.ImageList, error)
	Restore(context.Context, api.Caller, api.RestoreImage) (api.ImageRestored, error)
	Address(*cluster.Store) catalog.Address
	Signer() (*seal.Key, error)
	Made(ctx context.Context, store string, r catalog.Ref, signer string)
	Trust(context.Context, *cluster.Store, catalog.Ref) seal.Trust
}

// backups implements Backups with guarded calls, so that a panic in them stops the backup feature and not this one.
type backups struct{ handle *feature.Handle }

func (b backups) Images(ctx context.Context, q api.ImagesQuery) (api.ImageList, error) {
	return feature.Use(ctx, b.handle, func(ctx context.Context, i backupInstance) (api.ImageList, error) {
		return i.Images(ctx, api.Caller{}, q)
	})
}

func (b backups) Verify(ctx context.Context, image string) error {
	_, err := feature.Use(ctx, b.handle, func(ctx context.Context, i backupInstance) (api.ImageRestored, error) {
		return i.Restore(ctx, api.Caller{}, api.RestoreImage{Image: image, Verify: true})
	})
	return err
}

func (b backups) Address(ctx context.Context, s *cluster.Store) (catalog.Address, error) {
	return feature.Use(ctx, b.handle, func(_ context.Context, i backupInstance) (catalog.Address, error) {
		return i.Address(s), nil
	})
}

func (b backups) Signer(ctx context.Context) (*seal.Key, error) {
	return feature.Use(ctx, b.handle, func(_ context.Context, i backupInstance) (*seal.Key, error) { return i.Signer() })
}

func (b backups) Made(ctx context.Context, store string, r catalog.Ref, signer string) error {
	_, err := feature.Use(ctx, b.handle, func(ctx context.Context, i backupInstance) (struct{}, error) {
		i.Made(ctx, store, r, signer)
		return struct{}{}, nil
	})
	return err
}

func (b backups) Trust(ctx context.Context, s *cluster.Store, r catalog.Ref) (seal.Trust, error) {
	return feature.Use(ctx, b.handle, func(ctx context.Context, i backupInstance) (seal.Trust, error) {
		return i.Trust(ctx, s, r), nil
	})
}

// source returns an image's location and its signature requirements.
func (r *Rebuilds) source(ctx context.Context, s *cluster.Store, ref catalog.Ref) (catalog.Address, seal.Trust, error) {
	address, err := r.needs.Backups.Address(ctx, s)
	if err != nil {
		return address, seal.Trust{}, err
	}
	trust, err := r.needs.Backups.Trust(ctx, s, ref)
	return address, trust, err
}
