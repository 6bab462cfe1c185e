package operate

import (
	"cmp"
	"context"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// Run runs an operation on the leader, wherever it is, and retries while there is none.
func (o *Operations) Run(ctx context.Context, op Operation) (Reply, error) {
	if a := o.maySend(ctx, op); a.err != nil && !op.Confirm {
		return Reply{}, a.err
	}
	r, err := o.forward(ctx, op)
	if code := api.CodeOf(err); code == api.CodeUnavailable || code == api.CodeUncertain {
		if why := o.maySend(ctx, op).refused; why != "" {
			err = api.Errorf(code, "%s: %v", why, err)
		}
	}
	return r, err
}

func (o *Operations) maySend(ctx context.Context, op Operation) answer {
	q := o.inquiry(toSend, o.View(), *cmp.Or(op.Request, &api.Request{}))
	q.who = op.Who
	return q.ask(ctx)
}
