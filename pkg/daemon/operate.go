package daemon

import (
	"cmp"
	"context"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/admin/operate"
	"github.com/holdfast-ha/holdfast/pkg/daemon/admin/orders"
	"github.com/holdfast-ha/holdfast/pkg/daemon/apiserver"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// openOperations wires up package operate.
func (m *member) openOperations() {
	requests := m.features.Requests()
	requests[api.OpFormat], requests[api.OpReplace] = m.volume.Format, m.volume.Replace
	requests[api.OpTriggerEvent] = m.scripts.Trigger
	requests[api.OpStartMigration], requests[api.OpStopMigration] = m.migrations.Begin, m.migrations.End
	m.orders = orders.New(m.Member, orders.Needs{Gate: gate{m}, Audit: m.auditOrder,
		RightsOf: func(ctx context.Context, user string) api.Caller { return m.a.accounts.Access().Of(ctx, user) }})
	requests[api.OpCancelOrder] = m.orders.Cancel
	m.operations = operate.New(m.Member, operate.Needs{Later: m.orders.Give, Board: m.shown, Guard: m.features, Fit: fit{m},
		Definitions: m.definitions, Clients: m.keys, Admission: m.admission, Adoption: m.adoption, Mounts: m.worker,
		Standbys: m.standbys, Look: m.lookBefore,
		Overruled: func(r api.Request) []api.Request { return m.cspoc.Overruled(r) }, Requests: requests})
}

// gate implements orders.Gate.
type gate struct{ m *member }

func (g gate) Do(ctx context.Context, who api.Caller, r api.Request) (api.Reply, error) {
	return g.m.operations.Do(ctx, who, r)
}

func (g gate) Would(ctx context.Context, who api.Caller, r api.Request) (api.Reply, error) {
	return g.m.operations.Would(ctx, who, r)
}

func (m *member) auditOrder(who api.Caller, what string, reply api.Reply) {
	apiserver.Audit(m.a.auditLog(), who, api.AuditRecord{Call: api.CallRequest.String(), What: what, Index: reply.Index,
		Result: cmp.Or(phrase.If(reply.Refused != "", "refused"), "done"), Detail: reply.Refused}, 0)
}

// explain answers api.CallExplain.
func (m *member) explain(ctx context.Context, who api.Caller, q api.ExplainQuery) (api.Explanation, error) {
	e, err := m.shown.Explain(ctx, who, q)
	m.operations.AdviseIn(&e)
	return e, err
}

// fit implements operate.Fit.
type fit struct{ m *member }

func (f fit) Fits(ctx context.Context, c api.DefinitionChange) error {
	if d, err := f.m.definitions.Decoded(c); err == nil { // fits reports one that is not valid
		if err := f.m.adoption.Fits(d); err != nil {
			return err
		}
	}
	return f.m.fits(ctx, c)
}

// trial answers api.CallTrial. It adds the checks that the node which takes a change makes before the leader sees it.
func (f fit) trial(ctx context.Context, who api.Caller, q api.TrialRequest) (api.Diff, error) {
	out, err := f.m.definitions.Trial(ctx, who, q)
	if err != nil || out.Same || q.Staged {
		return out, err
	}
	if err := f.Fits(ctx, api.DefinitionChange{YAML: q.YAML, File: q.File}); err != nil {
		out.Refused = err.Error()
	}
	return out, nil
}
