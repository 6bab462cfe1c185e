package operate

import (
	"context"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
)

const (
	rpcMountUsers   = "mount-users"
	mountUsersLimit = 3 * time.Second
)

// Mounts finds the foreign processes that stand in the way of this node's groups.
type Mounts interface {
	// MountUsers describes the processes that use the group's file systems, other than those of its applications.
	MountUsers(ctx context.Context, group string) ([]string, error)
	// StartedOutside says which application was started in a way that the cluster cannot adopt, and what to do, or returns "".
	StartedOutside(ctx context.Context, group string) (string, error)
}

func (o *Operations) serveMountUsers(ctx context.Context, _ string, group []byte) ([]string, error) {
	return o.needs.Mounts.MountUsers(ctx, string(group))
}

// addMountUsers names the processes that each stop would end.
func (o *Operations) addMountUsers(ctx context.Context, steps []api.PreviewStep) {
	ctx, cancel := context.WithTimeout(ctx, mountUsersLimit)
	defer cancel()
	var all sync.WaitGroup
	for i := range steps {
		s := &steps[i]
		g := o.View().Definition.Group(s.Group)
		if s.Op != string(scheduler.OpRelease) || g == nil || len(g.FileSystems)+len(g.VolumeGroups) == 0 {
			continue
		}
		all.Go(func() {
			users, err := member.Ask[[]string](ctx, o.Member, s.Node, rpcMountUsers, []byte(s.Group))
			if s.Warning = strings.Join(users, "\n"); err != nil {
				s.Warning = "it is unknown which processes use its file systems: " + err.Error()
			}
		})
	}
	all.Wait()
}
