package join

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// tokenFile, in the state directory, holds a token with which this machine joins automatically. A rebuild leaves it
// there.
const tokenFile = "join-token"

// invitedPause is how long a machine with such a token waits before it asks again.
const invitedPause = 10 * time.Second

// joinInvited joins with the token in the state directory, if there is one. It retries until the cluster answers,
// because the machine may be unattended.
func (m *Membership) joinInvited(ctx context.Context) {
	path := filepath.Join(m.needs.Node.StateDir, tokenFile)
	token, failed := os.ReadFile(path)
	if errors.Is(failed, os.ErrNotExist) {
		return
	}
	go m.joinWith(ctx, path, strings.TrimSpace(string(token)), failed)
}

func (m *Membership) joinWith(ctx context.Context, path, token string, failed error) {
	for ; failed == nil; failed = sleep.For(ctx, invitedPause) {
		_, err := m.Join(ctx, api.Caller{User: "root", Role: api.RoleAdmin}, api.Join{Token: token})
		if now, _ := m.needs.Daemon.Current(); now != nil { // by this token, or because someone else was faster
			break
		}
		if errors.Is(err, problem.TokenRefused) {
			m.log.Error("the cluster refuses the token with which this node was to join. On another node: clmgr add token; then here: clmgr join cluster", "error", err)
			break
		}
		m.log.Warn("this node could not join its cluster yet and tries again", "error", err)
	}
	if ctx.Err() != nil {
		return
	}
	if err := os.Remove(path); err != nil {
		m.log.Error("a file with a join token cannot be read or removed; remove it by hand", "file", path, "error", err)
	}
}
