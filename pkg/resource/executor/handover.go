package executor

import (
	"context"
	"sync"
)

type handoverKey struct{}

// A handover is the operator's authorisation for one piece of work. It expires for a resource once that resource is
// stopped.
type handover struct{ stopped sync.Map }

// WithHandover marks a probe or start that follows an operator's command (manage, resume) to hand this node's running
// applications over to the cluster. Only then may an application that this node did not start in this boot be treated
// as the group's own.
func WithHandover(ctx context.Context) context.Context {
	return context.WithValue(ctx, handoverKey{}, &handover{})
}

// HandedOver reports whether the operator handed over the applications running here.
func HandedOver(ctx context.Context) bool {
	h, _ := ctx.Value(handoverKey{}).(*handover)
	return h != nil
}

// HandedOverNow reports whether the operator handed over this resource, and it has not since been stopped under the
// same handover.
func HandedOverNow(ctx context.Context, r Resource) bool {
	h, _ := ctx.Value(handoverKey{}).(*handover)
	if h == nil {
		return false
	}
	_, stopped := h.stopped.Load(ScopeOf(r))
	return !stopped
}

// EndHandover records that the resource was stopped. Anything that a monitor sees afterwards was not handed over.
func EndHandover(ctx context.Context, r Resource) {
	if h, _ := ctx.Value(handoverKey{}).(*handover); h != nil {
		h.stopped.Store(ScopeOf(r), true)
	}
}
