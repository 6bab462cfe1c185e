package breakglass

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/quorum/repository"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// openLimit is how long a break-glass command waits for the volume to open.
const openLimit = 10 * time.Second

// A volume is the repository volume as a break-glass command uses it. It is open in the daemon's own role, which is
// free because the daemon does not run.
type volume struct {
	vol  *repository.Volume
	self string
	host repository.Host // the voter's host at the first check

	named time.Duration // the longest lease announced in another node's heartbeat
}

func (g *command) openVolume(ctx context.Context, device string) (*volume, error) {
	if g.id == nil {
		return nil, fmt.Errorf("open the repository volume %s: this node has no identity that could read it", device)
	}
	type opened struct {
		vol *repository.Volume
		err error
	}
	done := make(chan opened, 1)
	go func() { // opening a file on an unreachable server can hang for ever
		vol, err := g.needs.OpenVolume(repository.Options{Path: device, Cluster: g.id.ClusterUUID, Node: g.name, Authority: g.id,
			Dir: filepath.Join(g.o.Node.StateDir, "repository"), Role: repository.RoleAgent, Lab: g.o.Node.Deadman.Backend == config.BackendLab})
		done <- opened{vol, err}
	}()
	select {
	case o := <-done:
		if o.err != nil {
			return nil, o.err
		}
		return &volume{vol: o.vol, self: g.name}, nil
	case <-time.After(openLimit):
		return nil, fmt.Errorf("opening the repository volume %s hangs", device)
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

func (v *volume) close() { v.vol.Close() }

// watch observes the volume for the window, or for the longest lease announced there, which this node may never have
// learned of. It calls begins with that duration. alive describes the live writer, and is empty if nothing was written.
func (v *volume) watch(ctx context.Context, group string, window time.Duration, begins func(time.Duration)) (alive string, err error) {
	if v.host, err = v.vol.Host(); err != nil {
		return "", err
	}
	if alive, err = v.moved(group); alive != "" || err != nil {
		return alive, err
	}
	window = max(window, v.named)
	begins(window)
	for end := time.Now().Add(window); ; {
		alive, err := v.moved(group)
		if alive != "" || err != nil || time.Now().After(end) {
			return alive, err
		}
		if sleep.For(ctx, 250*time.Millisecond) != nil {
			return "", context.Cause(ctx)
		}
	}
}

// moved checks once whether anyone else has written since the previous check, and whether another node holds the group
// outside the cluster. The voter's own writes count whichever node runs it, because a voter that outlives this node's
// daemon still helps the others to elect a leader.
func (v *volume) moved(group string) (alive string, err error) {
	beats, err := v.vol.ReadBeats()
	if err != nil {
		return "", err
	}
	for _, s := range beats {
		switch {
		case s.Node == v.self:
		case s.Err != nil:
			return "", fmt.Errorf("the heartbeat of node %s cannot be read: %w", s.Node, s.Err)
		case s.Advanced:
			return fmt.Sprintf("node %s is alive: its heartbeat on the repository volume moves", s.Node), nil
		case slices.Contains(s.Beat.BreakGlass, group):
			return fmt.Sprintf("node %s holds group %s by a break-glass start, as the repository volume shows; release it there", s.Node, group), nil
		default:
			v.named = max(v.named, s.Beat.Lease)
		}
	}
	h, err := v.vol.Host()
	if err != nil {
		return "", err
	}
	if h.Beat != v.host.Beat || h.Ballot != v.host.Ballot {
		if h.Node == v.self {
			return "the repository voter of this node still runs; it ends by itself a few seconds after the daemon: try again then", nil
		}
		return fmt.Sprintf("node %s is alive: the repository volume shows that its voter runs there", h.Node), nil
	}
	return "", nil
}

// declare records on the volume, for all nodes to read, which groups are held here outside the cluster.
func (v *volume) declare(boot string, groups []string) error {
	return v.vol.WriteBeat(repository.Beat{Boot: boot, BreakGlass: groups})
}
