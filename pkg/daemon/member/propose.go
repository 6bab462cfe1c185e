package member

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
	"github.com/holdfast-ha/holdfast/pkg/quorum/peer"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// ErrNoLeader means that this node knows of no leader.
var ErrNoLeader = errors.New("no leader is known")

// methodReport carries a node's fact to the leader.
const methodReport = "report"

// Commit proposes a command and waits for its result. It works only on the leader.
func (m *Member) Commit(ctx context.Context, c *state.Command) (state.Result, error) {
	if err := m.Stopped(); err != nil {
		return state.Result{}, err
	}
	o := m.open.Load()
	if o == nil {
		return state.Result{}, consensus.ErrNotLeader
	}
	if c.At.IsZero() || c.ConditionState != nil { // the wait before a move is measured on the leader's clock
		c.At = m.Wall()
	}
	if p := c.Proof; p != nil && p.Kind == state.ProofOperator && p.Incarnation == 0 {
		if n := m.View().Node(p.Node); n != nil {
			p.Incarnation = n.Incarnation
		}
	}
	if behind := m.View().CannotRead(c); len(behind) > 0 {
		return state.Result{}, api.Errorf(api.CodeRefused, "the daemon of %s is older and would not understand this (%s): upgrade it first",
			strings.Join(behind, ", "), c.Kind())
	}
	b, err := encodeMasked(c)
	if err != nil {
		return state.Result{}, fmt.Errorf("encode the command: %w", err)
	}
	r, err := o.log.Propose(ctx, b)
	if err != nil {
		return state.Result{}, err
	}
	res, ok := r.Value.(state.Result)
	if !ok {
		return state.Result{}, fmt.Errorf("the log answered with %T", r.Value)
	}
	return res, nil
}

// Signed returns the command with the person behind it.
func (m *Member) Signed(who api.Caller, c *state.Command) *state.Command {
	return m.View().Sign(c, who.Signature(), who.Anonymous())
}

// Submit sends a fact about this node to the leader in the background. The caller must repeat it until the view shows
// it.
func (m *Member) Submit(c *state.Command) {
	m.work.Go(func() {
		ctx, cancel := context.WithTimeout(context.Background(), reportLimit(m, 3*time.Second))
		defer cancel()
		res, err := m.Report(ctx, c)
		if err != nil {
			m.Log().Debug("a report did not get through; it is repeated if it still matters", "error", err)
		} else if res.Refused != "" {
			m.Log().Info("a report was refused", "why", res.Refused)
		}
	})
}

// Report commits a fact about this node through the leader.
func (m *Member) Report(ctx context.Context, c *state.Command) (state.Result, error) {
	c.By, c.At = m.Name(), m.Wall()
	if m.repeats(c) {
		return state.Result{Index: m.View().Index}, nil
	}
	if m.cfg.Detour == nil {
		return reportDirectly(ctx, m, c)
	}
	if r, taken, err := m.cfg.Detour(ctx, c); taken {
		return r, err
	}
	if c.Report != nil {
		return reportBothWays(ctx, m, c)
	}
	return reportDirectly(ctx, m, c)
}

const methodEcho = "echo"

// Hears returns nil once this node has had an answer from the cluster, to a question that it asked after the call.
func (m *Member) Hears(ctx context.Context) error {
	if t := m.Term(); t != nil {
		return t.Confirm(ctx)
	}
	_, _, err := AskLeader[[]byte](ctx, m, methodEcho, nil)
	if errors.Is(err, peer.ErrUnknownMethod) { // that is the answer of the last release
		return nil
	}
	return err
}

// detourEvery is how often an unanswered report looks whether it needs the detour by now.
const detourEvery = time.Second

// reportBothWays does not let a stopped group wait for a network that has failed since its report set out. The log
// tolerates a second copy, because such a report is always repeated until it is answered.
func reportBothWays(ctx context.Context, m *Member, c *state.Command) (state.Result, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	second, results := *c, make(chan state.Result, 1)
	second.Report = new(*c.Report)
	go func() {
		defer close(results)
		for sleep.For(ctx, detourEvery) == nil {
			if r, taken, err := m.cfg.Detour(ctx, &second); taken && err == nil {
				results <- r
				cancel()
			}
		}
	}()
	r, err := reportDirectly(ctx, m, c)
	cancel()
	if other, ok := <-results; ok && err != nil {
		return other, nil
	}
	return r, err
}

func reportDirectly(ctx context.Context, m *Member, c *state.Command) (state.Result, error) {
	node := m.Leader()
	switch node {
	case "":
		return state.Result{}, ErrNoLeader
	case m.Name():
		return m.Commit(ctx, c)
	}
	b, err := c.Encode()
	if err != nil {
		return state.Result{}, err
	}
	r, err := Ask[ReportReply](ctx, m, node, reportMethod(m, node), b)
	if err != nil {
		return state.Result{}, err
	}
	if r.Error != "" {
		return state.Result{}, errors.New(r.Error)
	}
	return r.Result, nil
}

// repeats reports whether the command is a note that only repeats the last one. Such a note is dropped, so that endless
// repetitions do not push their explanation out of the history. The administrator's own events are more than notes,
// because each has commands.
func (m *Member) repeats(c *state.Command) bool {
	return c.Note != nil && c.Note.Event != cluster.UserEventName && m.View().Noted(maskedNote(*c.Note), m.Wall().Add(-10*time.Minute))
}

// A ReportReply is the leader's answer to a report.
type ReportReply struct {
	Result state.Result `json:"result"`
	Error  string       `json:"error,omitempty"`
}

// serveReport accepts only facts that a node reports about itself.
func (m *Member) serveReport(ctx context.Context, from string, body []byte) ([]byte, error) {
	c, err := state.DecodeCommand(body)
	if err != nil {
		return nil, fmt.Errorf("decode the report: %w", err)
	}
	if about := subjectOf(c); about != from {
		return nil, fmt.Errorf("node %s may not report that of node %q", from, about)
	}
	c.By = from
	if m.repeats(c) {
		return json.Marshal(ReportReply{Result: state.Result{Index: m.View().Index}})
	}
	r, err := m.Commit(ctx, c)
	reply := ReportReply{Result: r}
	if err != nil {
		reply.Error = err.Error()
	}
	return json.Marshal(reply)
}

// subjectOf returns the node that a command is about if nodes may send that command, and "" otherwise.
func subjectOf(c *state.Command) string {
	switch {
	case c.Report != nil:
		return c.Report.Node
	case c.Acquire != nil && c.Acquire.Found:
		return c.Acquire.Node
	case c.Changed != nil:
		return c.Changed.Node
	case c.AppReport != nil:
		return c.AppReport.Node
	case c.Restarted != nil:
		return c.Restarted.Node
	case c.Armed != nil:
		return c.Armed.Fact.Node
	case c.Disarmed != nil:
		return c.Disarmed.Node
	case c.NetworkState != nil:
		return c.NetworkState.Node
	case c.ConditionState != nil:
		return c.ConditionState.Node
	case c.Routed != nil:
		return c.Routed.Node
	case c.Serves != nil:
		return c.Serves.Node
	case c.Measure != nil:
		return c.Measure.Node
	case c.BootRandom != nil:
		return c.BootRandom.Node
	case c.LockOpen != nil:
		return c.LockOpen.Node
	case c.LockClose != nil:
		return c.LockClose.Node
	case c.LockAcquire != nil:
		return c.LockAcquire.Node
	case c.LockRelease != nil:
		return c.LockRelease.Node
	case c.CertInUse != nil:
		return c.CertInUse.Node
	case c.CA != nil && c.CA.Step == state.CAHold:
		return c.CA.Node
	case c.Account != nil:
		return c.Account.Node
	case c.Forgotten != nil:
		return c.Forgotten.Node
	case c.Concerns != nil:
		return c.Concerns.Node
	case c.Copy != nil && !c.Copy.ByOperator():
		return c.Copy.From.Node
	case c.DiskTrial != nil:
		return c.DiskTrial.By
	case c.Note != nil:
		return c.Note.Node
	}
	return ""
}

// APIError converts an error to the form that the daemon's clients get.
func APIError(err error) *api.Error {
	if err == nil {
		return nil
	}
	if e, ok := errors.AsType[*api.Error](err); ok {
		return e
	}
	switch {
	case errors.Is(err, consensus.ErrUnknown):
		return api.Errorf(api.CodeUncertain, "%v: it may have been done; asking again is safe", err)
	case errors.Is(err, consensus.ErrNotLeader), errors.Is(err, consensus.ErrBusy):
		return api.NotNow(err.Error())
	}
	return api.Errorf(api.CodeInternal, "%v", err)
}
