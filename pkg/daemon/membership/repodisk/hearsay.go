package repodisk

import (
	"context"
	"sync/atomic"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// rpcStatus asks a node for its status of the volume in use.
const rpcStatus = "volume-status"

// Hearsay is what the leader says of the volume in use. A witness shows that, because it does not open the volume.
type Hearsay struct {
	*member.Member
	status atomic.Pointer[api.Repository]
}

// Follow keeps asking the leader, until ctx is done. A witness runs it instead of Volume.Start.
func (h *Hearsay) Follow(ctx context.Context) {
	for sleep.For(ctx, sleep.UntilTick(Rest)) == nil {
		if member.RepositoryServer(h.View().Definition) == "" {
			continue
		}
		ask, cancel := context.WithTimeout(ctx, Rest)
		_, r, _ := member.AskLeader[*api.Repository](ask, h.Member, rpcStatus, nil) // without an answer nothing is known
		cancel()
		h.status.Store(r)
	}
}

// of returns the leader's status of a volume, or nil if there is none.
func (h *Hearsay) of(uuid string) *api.Repository {
	if r := h.status.Load(); r != nil && r.UUID == uuid {
		return new(*r)
	}
	return nil
}
