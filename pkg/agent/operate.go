package agent

import (
	"context"

	"github.com/holdfast-ha/holdfast/pkg/agent/operate"
	"github.com/holdfast-ha/holdfast/pkg/api"
)

// openOperations wires the package operate.
func (m *member) openOperations() {
	m.operations = operate.New(m.Member, operate.Needs{Board: m.shown, Guard: m.updates, Fit: fit{m},
		Definitions: m.definitions, Clients: m.keys, Admission: m.admission,
		Requests: map[api.Op]func(context.Context, api.Caller, api.Request) (api.Reply, error){
			api.OpFormat: m.volume.Format, api.OpReplace: m.volume.Replace, api.OpTriggerEvent: m.scripts.Trigger,
			api.OpStartBackup: m.backups.StartRun, api.OpStopBackup: m.backups.StopRun,
			api.OpUpdate: m.updates.Begin, api.OpStopUpdate: m.updates.Stop, api.OpStartUpdate: m.updates.Resume,
			api.OpStartMigration: m.migrations.Begin, api.OpStopMigration: m.migrations.End,
			api.OpTestMethod: func(_ context.Context, who api.Caller, r api.Request) (api.Reply, error) {
				return m.notices.Test(who, r)
			},
		}})
}

// fit implements operate.Fit.
type fit struct{ m *member }

func (f fit) Fits(ctx context.Context, c api.DefinitionChange) error { return f.m.fits(ctx, c) }
