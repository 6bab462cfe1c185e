package daemon

import (
	"context"
	"path/filepath"

	"github.com/holdfast-ha/holdfast/pkg/daemon/node/accounts"
)

// rememberAccounts must come before the first look at a group, whose owner may be known only from the daemon's last run.
func (a *Agent) rememberAccounts() {
	if a.opt.Users == nil {
		return
	}
	if err := a.opt.Users.Remember(filepath.Join(a.opt.Node.StateDir, accounts.File)); err != nil {
		a.log.Warn("the last known users and groups of the directory cannot be read, so they are learnt again", "error", err)
	}
}

// watchAccounts follows the directory of users until the context is done.
func (a *Agent) watchAccounts(ctx context.Context) {
	if names := a.accounts.NotLocal(); len(names) > 0 {
		a.log.Info("these names in the access settings are not local, so they count only while a directory confirms them", "names", names)
	}
	if a.opt.Users == nil {
		return
	}
	a.accounts.Run(ctx, a.opt.Users.Confirmed(), func() accounts.Cluster {
		if m := a.current(); m != nil {
			return accounts.Cluster{Node: m.Name(), Definition: m.View().Definition, Raise: m.Concerns.Raise}
		}
		return accounts.Cluster{}
	})
}
