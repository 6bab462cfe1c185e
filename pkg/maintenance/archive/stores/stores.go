// Package stores opens a store of any kind by its Address.
//
// A directory, an NFS export or a server is one archive.Store. In a store of members, each keeper has an
// archive.Store on its own disk, and the others reach it through the daemons:
//
//	Open --> socket of this node's daemon --> TLS --> the keeper's daemon --> Keeper.Serve
//
// The keeper reads an image back from its own disk, and applies the rule of retention there. What a node sends
// becomes a new image and never changes one that exists.
//
// Like package archive, this runs in a process of its own, because a disk or a share may hang.
package stores

import (
	"context"
	"io"
	"sync/atomic"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/seal"
)

// An Address holds the settings that a process needs to open a store.
type Address = catalog.Address

// A Store holds images. See archive.Store for the methods.
type Store interface {
	archive.Provable
	// List may return images together with an error, if only some keepers answer.
	List(job string) ([]catalog.Image, error)
	Find(r catalog.Ref) ([]catalog.Image, error)
	CountAnswers(n *atomic.Int64)
	Adopt() error
	Exposed() string
	SignWith(key *seal.Key)
	CheckRoom(subject catalog.Subject) error
	Take(ctx context.Context, about catalog.About, source archive.Source, o archive.Options) (catalog.Image, error)
	Prune(subject catalog.Subject, keep int) (deleted, suspects []uint64, err error)
	Keep(r catalog.Ref, keep bool) (catalog.Image, error)
	Accept(r catalog.Ref) (catalog.Image, error)
	Delete(r catalog.Ref) error
	PutRescue(f archive.Rescue, content func() io.Reader) (where string, err error)
	OpenRescue(f archive.Rescue) (io.ReadCloser, error)
	Close() error
}

// Open opens a store, which can be used until ctx is done.
func Open(ctx context.Context, a Address) (Store, error) {
	if len(a.Keepers) > 0 {
		return &members{Address: a, life: ctx}, nil
	}
	s, err := archive.Open(ctx, a.Store, a.Owner, a.SSH()...)
	if err != nil {
		return nil, err
	}
	return s, nil
}
