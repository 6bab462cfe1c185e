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

func (m *Inspection) lastHere(context.Context, string, struct{}) (api.LastVerification, error) {
	if last := m.last.Load(); last != nil {
		return *last, nil
	}
	return api.LastVerification{}, nil
}

// LastVerification answers api.CallLastVerification. It asks all nodes, because an operator may have used any of them.
func (m *Inspection) LastVerification(ctx context.Context, who api.Caller, _ api.Nothing) (api.LastVerification, error) {
	ctx, cancel := context.WithTimeout(ctx, lastLimit)
	defer cancel()
	view := m.View()
	others := slices.DeleteFunc(view.NodeNames(), func(node string) bool { return node == m.Name() || !view.Node(node).Alive() })
	answers, _ := member.AskAll[api.LastVerification](ctx, m.Member, others, rpcLastVerification, struct{}{})
	newest, err := m.lastHere(ctx, "", struct{}{})
	for _, a := range answers {
		if a.Time.After(newest.Time) {
			newest = a
		}
	}
	if !who.Role.Allows(api.CallVerify.Role) {
		newest.Findings, newest.NotChecked = nil, nil
	}
	return newest, err
}
