package operate

import (
	"context"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/advice"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// The gate is the one list of all that can speak against a request. A request, its plan and the advice to make it pass
// the same list, and each row says to which of them it applies. No check changes anything.

// A purpose says why the gate is asked.
type purpose uint8

const (
	toSend   purpose = 1 << iota // the node that has taken the request is about to pass it to the leader
	toAct                        // the leader is about to carry it out; only then are other nodes asked about warnings
	toCommit                     // the leader is about to commit one of its commands
	toPlan                       // somebody wants to see what it would do
	toAdvise                     // the status is about to offer it

	// toJudge is any look at the request as a whole.
	toJudge = toAct | toPlan | toAdvise
)

// gate is asked in this order, until a check refuses.
var gate = []struct {
	asked purpose
	check func(*inquiry, context.Context) answer
}{
	{toSend | toAdvise, (*inquiry).disksAnswer},
	{toSend, (*inquiry).daemonsKnowIt},
	{toAct | toAdvise, (*inquiry).followersKeepRunning}, // a plan shows what -f would do to them
	{toJudge, (*inquiry).stopCanHelp},
	{toJudge, (*inquiry).groupsCanLeave},
	{toAct, (*inquiry).handBackDoesNoHarm},
	{toJudge, (*inquiry).updateAllows},
	{toJudge, (*inquiry).warningsAllow},
	{toJudge, (*inquiry).isComplete},
	{toJudge | toCommit, (*inquiry).namesExist},
	{toJudge | toCommit, (*inquiry).nodeIsUnheard},
	{toAct | toPlan, (*inquiry).runsNowhereElse},
	{toAct | toCommit, (*inquiry).copiesAreAsShown},
	{toJudge | toCommit, (*inquiry).disksStayReserved},
	{toJudge, (*inquiry).othersAreSpared},
	{toJudge | toCommit, (*inquiry).plannerAndStateAllow},
}

// An answer is what a check says, and what the gate says. The zero value accepts.
type answer struct {
	refused  string
	warnings []string
	strict   bool // only the wish to stop at any warning has refused it
	leaves   bool // data would stay behind
	already  bool // nothing has to change
	// err is set if the API gives the refusal as an error, and not as a reply.
	err error
}

func refusal(why string) answer { return answer{refused: why} }

func failure(err error) answer {
	if err == nil {
		return answer{}
	}
	return answer{refused: err.Error(), err: err}
}

// reply returns a refusal in the form of the API.
func (a answer) reply() (api.Reply, error) {
	if a.err != nil {
		return api.Reply{}, a.err
	}
	return api.Reply{Refused: a.refused, Warnings: a.warnings, Strict: a.strict, LeavesData: a.leaves}, nil
}

// An inquiry is one request on its way through the gate.
type inquiry struct {
	api.Request
	o          *Operations
	who        api.Caller // empty for advice
	purpose    purpose
	unattended bool
	view       *state.State
	now        time.Time
	commands   []*state.Command // known after isComplete
}

func (o *Operations) inquiry(p purpose, view *state.State, r api.Request) *inquiry {
	return &inquiry{Request: r, o: o, purpose: p, view: view, now: o.Wall()}
}

// ask returns the first refusal, or else all warnings.
func (q *inquiry) ask(ctx context.Context) (all answer) {
	for _, row := range gate {
		if row.asked&q.purpose == 0 {
			continue
		}
		if q.purpose == toAct { // the last check may have taken seconds
			if q.view, q.now = q.o.View(), q.o.Wall(); q.isRetry() {
				return q.isComplete(ctx) // the log has the answer
			}
		}
		a := row.check(q, ctx)
		if a.refused != "" {
			return a
		}
		all.warnings, all.already = append(all.warnings, a.warnings...), a.already
	}
	return all
}

func (q *inquiry) isRetry() bool { return q.ID != "" && q.view.Applied(member.PartID(q.ID, "0")) }

// disksAnswer keeps a request out of the log's queue, from which it would take effect at some unexpected later moment.
func (q *inquiry) disksAnswer(context.Context) answer {
	target := ""
	if q.Op == api.OpMove { // the group would be stopped but not started
		target = q.Node
	}
	if why := q.o.needs.Board.Stalled(target); why != "" {
		return answer{refused: why, err: api.NotNow(why)}
	}
	return answer{}
}

// daemonsKnowIt answers in place of an older leader, which could only say that the request is unknown. It would
// pass over a time or a limit to groups without a word.
func (q *inquiry) daemonsKnowIt(context.Context) answer {
	switch behind := q.view.NotUpgraded(); {
	case len(behind) == 0:
	case q.Op == api.OpConfirmData:
		return failure(api.Errorf(api.CodeRefused, "the cluster refuses no data until the daemon of %s is upgraded", behind[0]))
	case q.Op == api.OpCancelOrder, !q.At.IsZero(), !q.Until.IsZero(), q.Op != "" && q.who.Limited():
		return failure(api.Errorf(api.CodeRefused, "the daemon of %s is older and would not understand this: upgrade it first", behind[0]))
	}
	return answer{}
}

func (q *inquiry) followersKeepRunning(context.Context) answer {
	return refusal(strandsFollower(q.view, q.Request))
}

func (q *inquiry) stopCanHelp(context.Context) answer {
	return refusal(needlessStop(q.view, q.o.Concerns.All(q.view), q.Request, q.now))
}

// groupsCanLeave refuses to empty a node that would keep a group, because the others would move in vain.
func (q *inquiry) groupsCanLeave(context.Context) answer {
	if q.Op != api.OpStop || q.Manage != api.ManageMove || q.Force || q.unattended {
		return answer{}
	}
	for _, node := range q.Nodes {
		if list := scheduler.Pinned(q.view, node); len(list) > 0 && q.view.Node(node).Up() {
			return refusal(list[0].Why)
		}
	}
	return answer{}
}

// updateAllows leaves a real start to GuardStart, which must hold the update back until the start is committed.
func (q *inquiry) updateAllows(context.Context) answer {
	switch guard := q.o.needs.Guard; {
	case guard == nil:
	case q.Op == api.OpStop && q.Manage == api.ManageMove && !q.Force:
		return refusal(guard.GuardStop(q.Nodes))
	case q.Op == api.OpStart && q.purpose&toAdvise != 0:
		if node := guard.Reserved(q.Nodes); node != "" {
			return refusal(node + " is being updated")
		}
	}
	return answer{}
}

func (q *inquiry) warningsAllow(ctx context.Context) answer {
	open := q.o.Concerns.All(q.view)
	var look advice.Look
	if q.purpose == toAct {
		look = q.o.needs.Look
	}
	if q.unattended || look == nil && len(concern.Board(open).Advice()) == 0 {
		return answer{}
	}
	if q.Op == api.OpStart { // it is never refused, so it need not wait for a platform
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, advice.LookLimit)
		defer cancel()
	}
	a := advice.Ask(ctx, open, look, unforcedSteps(q.view, q.Request, q.now), q.Strict)
	if q.Op == api.OpStart { // what the look finds holds back the fallback, so the start itself need not be refused
		return answer{}
	}
	return answer{refused: a.Refused, warnings: a.Warnings, strict: a.Strict, leaves: a.LeavesData}
}

func (q *inquiry) isComplete(context.Context) answer {
	var err error
	q.Groups = inOrder(q.view, q.Request)
	if q.commands, err = commandsOf(q.view, q.Request, q.now); err == nil && q.Op == api.OpConfirmDown {
		q.commands = confirmFormers(q.view, q.Request, q.commands)
	}
	return failure(err)
}

func (q *inquiry) namesExist(context.Context) answer { return failure(unknownNames(q.view, q.Request)) }

func (q *inquiry) nodeIsUnheard(context.Context) answer {
	return refusal(heard(q.view, q.Request, q.commands[0]))
}

func (q *inquiry) copiesAreAsShown(context.Context) answer {
	return refusal(overtaken(q.view, q.Request))
}

// disksStayReserved knows of force, which the planner does not. That matters only for a request with one command.
func (q *inquiry) disksStayReserved(context.Context) answer {
	if len(q.commands) > 1 {
		return answer{}
	}
	return refusal(scheduler.Unshields(q.view, q.commands[0], q.Force))
}

// plannerAndStateAllow tries the commands in their order, so that either all are done or none. When the leader acts, the
// log itself gives the state's answer, and keeps it for a retry.
func (q *inquiry) plannerAndStateAllow(context.Context) answer {
	view, already, acts := q.view, true, q.purpose&(toAct|toCommit) != 0
	for i, c := range q.commands {
		trial := *c
		view.SetSwitches(&trial)
		a := scheduler.Admit(view, &trial, q.now, among(view, q.Request, q.now)...)
		if a.Refused != "" && q.Force {
			return failure(api.Errorf(api.CodeRefused, "%s (force does not override this)", a.Refused))
		} else if a.Refused != "" {
			return refusal(a.Refused)
		}
		if already = already && a.Already; acts && i == len(q.commands)-1 {
			break
		}
		var res state.Result
		if trial.At = q.now; c.Proof != nil && c.Proof.Incarnation == 0 { // an operator means the newest boot
			trial.Proof = new(*c.Proof)
			trial.Proof.Incarnation = view.Node(c.Proof.Node).Incarnation
		}
		view, res = state.Apply(view, state.Entry{Index: view.Index + 1, Term: view.Term, Command: &trial})
		if res.Refused != "" && !acts && !a.Already {
			return refusal(problem.Plain(res.Refused))
		}
	}
	return answer{already: already}
}
