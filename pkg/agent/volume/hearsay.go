package volume

import (
	"context"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/sleep"
)

// A witness does not open the volume, so it shows what the leader says of it.

// rpcStatus asks a node for its status of the volume in use.
const rpcStatus = "volume-status"

func (vo *Volume) serveStatus(context.Context, string, []byte) (*api.Repository, error) {
	return vo.Status(vo.View(), true), nil
}

// FollowLeader keeps the leader's status of the volume, until ctx is done. A witness runs it instead of Start.
func (vo *Volume) FollowLeader(ctx context.Context) {
	for sleep.For(ctx, Rest) == nil {
		if member.RepositoryServer(vo.View().Definition) == "" {
			continue
		}
		ask, cancel := context.WithTimeout(ctx, Rest)
		_, r, _ := member.AskLeader[*api.Repository](ask, vo.Member, rpcStatus, nil) // without an answer nothing is known
		cancel()
		vo.hearsay.Store(r)
	}
}

// heardOf returns the leader's status of a volume, or nil if there is none.
func (vo *Volume) heardOf(uuid string) *api.Repository {
	if r := vo.hearsay.Load(); r != nil && r.UUID == uuid {
		return new(*r)
	}
	return nil
}
