package inspect

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
)

const (
	rpcLastVerification = "last-verification"
	lastLimit           = 2 * time.Second
)

// remember keeps the result of a verification of the active definition.
func (ins *Inspection) remember(r *api.VerifyReport) {
	ins.last.Store(&api.LastVerification{Time: r.Time, DefinitionVersion: r.DefinitionVersion, Checks: r.Checks,
		Errors: r.Count(api.SeverityError), Warnings: r.Count(api.SeverityWarning), NotChecked: r.NotChecked,
		Findings: slices.DeleteFunc(slices.Clone(r.Findings), func(f api.Finding) bool {
			return f.Severity == api.SeverityInfo || f.Waived != ""
		})})
}

// lastHere keeps the newer of this node's last verification and another node's, and returns it.
func (ins *Inspection) lastHere(_ context.Context, _ string, other api.LastVerification) (api.LastVerification, error) {
	return ins.keepNewer(other), nil
}

func (ins *Inspection) keepNewer(other api.LastVerification) api.LastVerification {
	for {
		own := ins.last.Load()
		if own != nil && !other.Time.After(own.Time) {
			return *own
		}
		if ins.last.CompareAndSwap(own, &other) {
			return other
		}
	}
}

// exchangeLast sends all running nodes the newest verification that any of them knows, so that it survives the loss of
// that node.
func (ins *Inspection) exchangeLast(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, lastLimit)
	defer cancel()
	view := ins.View()
	others := slices.DeleteFunc(view.NodeNames(), func(node string) bool { return node == ins.Name() || !view.Node(node).Alive() })
	answers, _ := member.AskAll[api.LastVerification](ctx, ins.Member, others, rpcLastVerification, ins.keepNewer(api.LastVerification{}))
	for _, a := range answers {
		ins.keepNewer(a)
	}
}

// LastVerification answers api.CallLastVerification.
func (ins *Inspection) LastVerification(ctx context.Context, who api.Caller, _ api.Nothing) (api.LastVerification, error) {
	ins.exchangeLast(ctx)
	newest := ins.keepNewer(api.LastVerification{})
	if !who.Role.Allows(api.CallVerify.Role) {
		newest.Findings, newest.NotChecked = nil, nil
	}
	return newest, nil
}
