package operate

import (
	"context"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// Do answers api.CallRequest.
func (o *Operations) Do(ctx context.Context, who api.Caller, r api.Request) (api.Reply, error) {
	return o.do(ctx, Operation{Who: who, Request: &r})
}

func (o *Operations) do(ctx context.Context, op Operation) (api.Reply, error) {
	if refused, err := o.adopt(ctx, *op.Request); refused != "" || err != nil {
		return api.Reply{Refused: refused}, err
	}
	if !op.Unattended && op.Request.At.IsZero() { // only an operator may weaken a group's protection for a move
		if a := o.awaitSpareCopies(ctx, op.Who, *op.Request); a.refused != "" {
			return a.reply()
		}
	}
	out, err := o.Run(ctx, op)
	out.Reply.Refused = o.withFirstStep(problem.Plain(out.Reply.Refused))
	return out.Reply, err
}

// Unattended makes the requests of parts that must go on in spite of a mere warning: a rolling update, whose nodes differ
// for a while, and a node that hands its groups over. A certain fault still refuses them.
type Unattended struct {
	Operations *Operations
	Planned    bool // see Operation.Planned
}

// Do is like Operations.Do.
func (u Unattended) Do(ctx context.Context, who api.Caller, r api.Request) (api.Reply, error) {
	return u.Operations.do(ctx, Operation{Who: who, Request: &r, Unattended: true, Planned: u.Planned})
}

// adopt prepares a start of cluster services, by the newest state. That takes longer than the leader's answer may.
func (o *Operations) adopt(ctx context.Context, r api.Request) (refused string, err error) {
	a := o.needs.Adoption
	if r.Op != api.OpStart || !r.At.IsZero() || a == nil || !a.Due(r.Nodes) {
		return "", nil
	}
	if err := o.maySend(ctx, Operation{}).err; err != nil {
		return "", err
	}
	if err := o.Confirm(ctx); err != nil {
		return "", err
	}
	q := o.inquiry(toCommit, o.View(), r)
	if q.isComplete(ctx).refused != "" || q.ask(ctx).refused != "" {
		return "", nil // the leader refuses it, so nothing must change
	}
	return a.Prepare(ctx, r.Nodes)
}

// SetDefinition answers api.CallSetDefinition.
func (o *Operations) SetDefinition(ctx context.Context, who api.Caller, c api.DefinitionChange) (api.Reply, error) {
	if err := o.needs.Fit.Fits(ctx, c); err != nil {
		return api.Reply{}, err
	}
	out, err := o.Run(ctx, Operation{Who: who, Definition: &c})
	return out.Reply, err
}

// Sync answers api.CallSync.
func (o *Operations) Sync(ctx context.Context, who api.Caller, r api.StagedRequest) (api.Reply, error) {
	out, err := o.Run(ctx, Operation{Who: who, Sync: &r})
	return out.Reply, err
}

// Undo answers api.CallUndo.
func (o *Operations) Undo(ctx context.Context, who api.Caller, r api.StagedRequest) (api.Reply, error) {
	out, err := o.Run(ctx, Operation{Who: who, Undo: &r})
	return out.Reply, err
}

// NewToken answers api.CallNewToken.
func (o *Operations) NewToken(ctx context.Context, who api.Caller, t api.NewToken) (api.JoinToken, error) {
	r, err := o.Run(ctx, Operation{Who: who, Token: &t})
	if err != nil {
		return api.JoinToken{}, err
	}
	return *r.Token, nil
}

// AddClient answers api.CallAddClient.
func (o *Operations) AddClient(ctx context.Context, who api.Caller, n api.NewClient) (api.ClientAccess, error) {
	r, err := o.Run(ctx, Operation{Who: who, Client: &n})
	if err != nil {
		return api.ClientAccess{}, err
	}
	if r.Access == nil {
		return api.ClientAccess{Reply: r.Reply}, nil
	}
	r.Access.Reply = r.Reply
	return *r.Access, nil
}

// AddLogin answers api.CallAddLogin.
func (o *Operations) AddLogin(ctx context.Context, who api.Caller, q api.NewLogin) (api.Reply, error) {
	out, err := o.Run(ctx, Operation{Who: who, Login: &q})
	return out.Reply, err
}

// OpenLogin answers api.CallOpenLogin.
func (o *Operations) OpenLogin(ctx context.Context, who api.Caller, q api.OpenLogin) (api.Reply, error) {
	out, err := o.Run(ctx, Operation{Who: who, Open: &q})
	return out.Reply, err
}

// CloseLogin answers api.CallCloseLogin.
func (o *Operations) CloseLogin(ctx context.Context, who api.Caller, q api.CloseLogin) (api.Reply, error) {
	out, err := o.Run(ctx, Operation{Who: who, Close: &q})
	return out.Reply, err
}
