package postgres

import (
	"reflect"

	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
)

// A server goes on with the settings that it has when its files can no longer be read, and so does the cluster. Above
// all, such a server can still be stopped and promoted, also by the next daemon.

// server reads the server's configuration, which a new copy or an administrator may have changed since the last call.
func (a app) server() pgserver.Server {
	here := pgserver.Place{Self: a.view().Self, Nodes: a.view().Nodes, Address: a.r.PrimaryAddress, Own: a.r.OwnAddress}
	l := pgserver.FindOr(a.r.App, here, a.lastGood)
	if l.Unread == nil {
		good := l.Files
		a.good.Store(&good)
	}
	return pgserver.Server{Layout: l, Runner: a.o.Runner, Scope: executor.ScopeOf(a.r), Session: a.session}
}

func (a app) settingsKey() string { return executor.ScopeOf(a.r).String() + " " + string(a.dir) }

// lastGood returns the last configuration that was read whole in this boot, or nil.
func (a app) lastGood() *pgserver.Configuration {
	if a.good.Load() == nil {
		if stored, found, _ := a.settings.Load(a.settingsKey()); found { // a stop works without it too
			a.good.CompareAndSwap(nil, &stored)
		}
	}
	return a.good.Load()
}

// storeSettings keeps the last good configuration for the next daemon. It is not a part of server, whose callers must
// not wait for the daemon's disk.
func (a app) storeSettings() {
	defer a.settings.Lock(a.settingsKey())()
	if good := a.good.Load(); good != nil && !reflect.DeepEqual(good, a.stored) {
		a.settings.Save(a.settingsKey(), *good)
		a.stored = good
	}
}

func unreadRisk(l pgserver.Layout) replica.Risk {
	return replica.RiskOf(problem.ConfigurationUnread.New().With("user", l.User).From(l.Unread))
}
