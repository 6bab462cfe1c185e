package operate

import (
	"context"
	"errors"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/advice"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/adoption"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
)

// forwardLimit bounds how long a command waits for a leader to be found.
const forwardLimit = 6 * time.Second

// An Operation is one caller's request. Besides the caller, one field is set. It is sent to the leader unchanged.
type Operation struct {
	Who        api.Caller            `json:"who"`
	Request    *api.Request          `json:"request,omitempty"`
	Definition *api.DefinitionChange `json:"definition,omitempty"`
	Token      *api.NewToken         `json:"token,omitempty"`
	Sync       *api.StagedRequest    `json:"sync,omitempty"`
	Undo       *api.StagedRequest    `json:"undo,omitempty"`
	// Confirm requests only the commit index, as the barrier of a confirmed read.
	Confirm bool            `json:"confirm,omitempty"`
	Client  *api.NewClient  `json:"client,omitempty"`
	Login   *api.NewLogin   `json:"login,omitempty"`
	Open    *api.OpenLogin  `json:"open_login,omitempty"`
	Close   *api.CloseLogin `json:"close_login,omitempty"`
	// Unattended means that a part of the daemon has made the request, so nobody could answer a warning.
	Unattended bool `json:"unattended,omitempty"`
	// Planned means that it is no recovery, so what would refuse an operator refuses it too.
	Planned bool `json:"planned,omitempty"`
}

// A Reply is the leader's answer to an operation.
type Reply struct {
	Leader string `json:"leader,omitempty"` // set instead of an answer: the node to ask, or "?"
	// Part, together with Leader, means that part of the operation was done before leadership was lost.
	Part   bool              `json:"part,omitempty"`
	Reply  api.Reply         `json:"reply"`
	Token  *api.JoinToken    `json:"token,omitempty"`
	Access *api.ClientAccess `json:"access,omitempty"`
	Error  *api.Error        `json:"error,omitempty"`
}

// Operations handles operators' requests on this node.
type Operations struct {
	*member.Member
	needs  Needs
	offers offerCache
}

// Needs lists the parts of the daemon that carry out some of the operations on the leader.
type Needs struct {
	// Requests holds the handlers of requests that another part carries out.
	Requests map[api.Op]func(context.Context, api.Caller, api.Request) (api.Reply, error)
	// Later stores a request that has a time.
	Later func(context.Context, api.Caller, api.Request) (api.Reply, error)

	Board       Board
	Guard       Guard
	Fit         Fit
	Definitions Definitions
	Clients     Clients
	Admission   Admission
	Adoption    Adoption
	Mounts      Mounts
	Standbys    Standbys
	Look        advice.Look // may be nil
	// Overruled lists the requests of cluster tests' guards that an operator's request has made wrong. It may be nil.
	Overruled func(api.Request) []api.Request
}

// Adoption takes over the groups that already run, before a start of cluster services goes to the leader.
type Adoption interface {
	// Due reports whether a start on these nodes (none means all) may be the first one of a group.
	Due(nodes []string) bool
	// Prepare returns why the services must not start, or "".
	Prepare(ctx context.Context, nodes []string) (refused string, err error)
	// InUse lists what nodes have of these groups without holding them.
	InUse(ctx context.Context, groups []string) []adoption.Use
}

// Board explains why a request cannot be carried out now.
type Board interface {
	// NoLeader returns an error that says why no leader answers.
	NoLeader() error
	// Stalled describes the stall that blocks a command which needs the target node, or returns "".
	Stalled(target string) string
}

// A Guard can veto starts and stops of cluster services, as a rolling update must.
type Guard interface {
	// GuardStart calls start unless cluster services must stay stopped on one of the nodes (none means all).
	GuardStart(ctx context.Context, nodes []string, start func() (api.Reply, error)) (api.Reply, error)
	// GuardStop says why these nodes must keep their groups, or returns "".
	GuardStop(nodes []string) string
	// Reserved returns one of the nodes (none means all) whose start may be vetoed, or "". It asks no other node.
	Reserved(nodes []string) string
}

// Fit checks a new definition on the nodes, before it goes to the leader.
type Fit interface {
	Fits(context.Context, api.DefinitionChange) error
}

// Definitions changes the definition, on the leader.
type Definitions interface {
	Change(context.Context, api.Caller, api.DefinitionChange) (api.Reply, error)
	Sync(context.Context, api.Caller, api.StagedRequest) (api.Reply, error)
	Undo(context.Context, api.Caller, api.StagedRequest) (api.Reply, error)
}

// Clients issues certificates and logins, on the leader.
type Clients interface {
	AddClient(context.Context, api.Caller, api.NewClient) (*api.ClientAccess, api.Reply, error)
	AddLogin(context.Context, api.Caller, api.NewLogin) (api.Reply, error)
	OpenLogin(context.Context, api.Caller, api.OpenLogin) (api.Reply, error)
	CloseLogin(context.Context, api.Caller, api.CloseLogin) (api.Reply, error)
}

// Admission lets nodes join, on the leader.
type Admission interface {
	// Token returns a new join token and its index in the log.
	Token(context.Context, api.Caller, api.NewToken) (*api.JoinToken, uint64, error)
}

// methodOperate forwards an operation to the leader.
const methodOperate = "operate"

// New returns an Operations that accepts operations from other nodes.
func New(own *member.Member, needs Needs) *Operations {
	m := &Operations{Member: own, needs: needs}
	member.Serve(own, methodOperate, func(ctx context.Context, from string, op Operation) (Reply, error) {
		op.Who.Node = from
		return m.here(ctx, op), nil
	})
	member.Serve(own, rpcMountUsers, m.serveMountUsers)
	member.Serve(own, rpcStartedOutside, m.serveStartedOutside)
	return m
}

// forward sends an operation to the leader, and retries while there is none.
func (o *Operations) forward(ctx context.Context, op Operation) (Reply, error) {
	ctx, cancel := context.WithTimeout(ctx, op.limit()+op.lookLimit(o.View()))
	defer cancel()
	search, stop := context.WithTimeout(ctx, op.limit())
	defer stop()
	sent := false // in any attempt: it may be applied after a later attempt has found no leader
	for {
		asked := o.Leader()
		spare := context.AfterFunc(search, func() { // only a node that still leads gets the time for its look
			if o.Leader() != asked {
				cancel()
			}
		})
		r, away := o.once(ctx, op)
		spare()
		sent = sent || away || r.Part
		if r.Leader == "" {
			if r.Error != nil {
				return r, r.Error
			}
			o.Await(ctx, r.Reply.Index)
			return r, nil
		}
		select {
		case <-search.Done():
			if sent {
				return r, api.Errorf(api.CodeUncertain, "the leader did not answer, so the command may have taken effect. You can safely run it again")
			}
			return r, o.needs.Board.NoLeader()
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// limit returns the operation's timeout. Before an update from an lpp_source, all nodes query their NIM master.
func (op *Operation) limit() time.Duration {
	if r := op.Request; r != nil && r.Update != nil && r.Update.LPPSource != "" {
		return forwardLimit + api.UpdatePlanLimit
	}
	if r := op.Request; r != nil && (r.Op == api.OpStartMigration || r.Op == api.OpStopMigration) {
		return forwardLimit + api.MigrationLimit
	}
	return forwardLimit
}

// lookLimit returns how long the leader may wait for the nodes' looks at an operation that can stop groups.
func (op *Operation) lookLimit(view *state.State) time.Duration {
	if op.Unattended && !op.Planned || op.Request == nil && op.Definition == nil && op.Sync == nil && op.Undo == nil {
		return 0
	}
	for _, g := range view.Groups {
		if g.Route != nil {
			return advice.RouteLookLimit
		}
	}
	return advice.LookLimit
}

// once makes one attempt. The boolean is true if the operation may have been done although there is no answer.
func (o *Operations) once(ctx context.Context, op Operation) (Reply, bool) {
	switch node := o.Leader(); node {
	case "":
		return Reply{Leader: "?"}, false
	case o.Name():
		return o.here(ctx, op), false
	default:
		r, err := member.Ask[Reply](ctx, o.Member, node, methodOperate, op)
		if err != nil {
			o.Log().Debug("cannot send a command to the leader", "leader", node, "error", err)
			return Reply{Leader: "?"}, true
		}
		return r, false
	}
}

// here runs an operation if this node is the leader. The answer comes either from the log or from this node's own view
// ("it is so already", "the definition has changed meanwhile", a refusal). A leader that was deposed without noticing
// would give stale answers of the second kind, so its term is confirmed by a round that starts after the view was read.
// This shows that no newer leader had acknowledged anything when the operation arrived, so the view contains everything
// acknowledged before it (a ready leader has applied all entries of earlier terms).
func (o *Operations) here(ctx context.Context, op Operation) Reply {
	led := o.Term()
	if led == nil || !led.Ready() {
		return Reply{Leader: o.OtherLeader()}
	}
	r, err := o.lead(ctx, op)
	if errors.Is(err, consensus.ErrNotLeader) {
		return Reply{Leader: "?", Part: r.Reply.Index > 0}
	}
	if op.fromView(r.Reply, err) {
		if why := led.Confirm(ctx); why != nil {
			o.Log().Debug("not answering, because this node could not confirm that it leads", "error", why)
			return Reply{Leader: "?", Part: r.Reply.Index > 0}
		}
	}
	r.Error = member.APIError(err)
	return r
}

// fromView reports whether an answer may be based on the leader's view alone.
func (op *Operation) fromView(r api.Reply, err error) bool {
	if op.Request != nil && (op.Request.Op == api.OpFormat || op.Request.Op == api.OpReplace) {
		return false // their answers come from inspecting a device, and they must not run twice
	}
	return op.Confirm || err != nil && !errors.Is(err, consensus.ErrUnknown) || r.Already || r.Refused != ""
}

func (o *Operations) lead(ctx context.Context, op Operation) (r Reply, err error) {
	switch {
	case op.Request != nil:
		r.Reply, err = o.request(ctx, op.Who, *op.Request, op.Unattended && !op.Planned)
	case op.Definition != nil:
		r.Reply, err = o.needs.Definitions.Change(ctx, op.Who, *op.Definition)
	case op.Sync != nil:
		r.Reply, err = o.needs.Definitions.Sync(ctx, op.Who, *op.Sync)
	case op.Undo != nil:
		r.Reply, err = o.needs.Definitions.Undo(ctx, op.Who, *op.Undo)
	case op.Token != nil:
		r.Token, r.Reply.Index, err = o.needs.Admission.Token(ctx, op.Who, *op.Token)
	case op.Confirm:
		r.Reply.Index = o.View().Index
	case op.Client != nil:
		r.Access, r.Reply, err = o.needs.Clients.AddClient(ctx, op.Who, *op.Client)
	case op.Login != nil:
		r.Reply, err = o.needs.Clients.AddLogin(ctx, op.Who, *op.Login)
	case op.Open != nil:
		r.Reply, err = o.needs.Clients.OpenLogin(ctx, op.Who, *op.Open)
	case op.Close != nil:
		r.Reply, err = o.needs.Clients.CloseLogin(ctx, op.Who, *op.Close)
	default:
		err = api.Errorf(api.CodeInvalid, "the command is empty; the node that sent it may have another version")
	}
	return r, err
}

// Confirm returns when this node's view has everything that was acknowledged to anybody, on any node, before the call. It changes nothing.
func (o *Operations) Confirm(ctx context.Context) error {
	r, err := o.Run(ctx, Operation{Confirm: true})
	if err != nil && api.CodeOf(err) == api.CodeUncertain || err == nil && o.View().Index < r.Reply.Index {
		err = api.Errorf(api.CodeUnavailable, "cannot confirm that this node knows the newest state of the cluster, because no leader answered in time")
	}
	return err
}
