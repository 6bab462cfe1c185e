package inspect

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/api"
)

const (
	rpcLastVerification = "last-verification"
	lastLimit           = 2 * time.Second
)

// remember keeps the result of a verification of the active definition.
func (m *Inspection) remember(r *api.VerifyReport) {
	m.last.Store(&api.LastVerification{Time: r.Time, DefinitionVersion: r.DefinitionVersion, Checks: r.Checks,
		Errors: r.Count(api.SeverityError), Warnings: r.Count(api.SeverityWarning), NotChecked: r.NotChecked,
		Findings: slices.DeleteFunc(slices.Clone(r.Findings), func(f api.Finding) bool {
			return f.Severity == api.SeverityInfo || f.Waived != ""
		})})
}

// lastHere keeps the newer of this node's last verification and another node's, and returns it.
func (m *Inspection) lastHere(_ context.Context, _ string, other api.LastVerification) (api.LastVerification, error) {
	return m.keepNewer(other), nil
}

func (m *Inspection) keepNewer(other api.LastVerification) api.LastVerification {
	for {
		own := m.last.Load()
		if own != nil && !other.Time.After(own.Time) {
			return *own
		}
		if m.last.CompareAndSwap(own, &other) {
			return other
		}
	}
}

// exchangeLast gives all running nodes the newest verification that one of them knows, so that it outlives that node.
func (m *Inspection) exchangeLast(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, lastLimit)
	defer cancel()
	view := m.View()
	others := slices.DeleteFunc(view.NodeNames(), func(node string) bool { return node == m.Name() || !view.Node(node).Alive() })
	answers, _ := member.AskAll[api.LastVerification](ctx, m.Member, others, rpcLastVerification, m.keepNewer(api.LastVerification{}))
	for _, a := range answers {
		m.keepNewer(a)
	}
}

// LastVerification answers api.CallLastVerification.
func (m *Inspection) LastVerification(ctx context.Context, who api.Caller, _ api.Nothing) (api.LastVerification, error) {
	m.exchangeLast(ctx)
	newest := m.keepNewer(api.LastVerification{})
	if !who.Role.Allows(api.CallVerify.Role) {
		newest.Findings, newest.NotChecked = nil, nil
	}
	return newest, nil
}
