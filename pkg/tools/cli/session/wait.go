package session

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/goal"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// Do sends an operator's request and waits for its goal.
func (s *Session) Do(ctx context.Context, what string, r api.Request, g goal.Goal) error {
	if s.PlanOnly {
		return showRequest(ctx, s, what, r)
	}
	announceStops(ctx, s, r)
	s.previewed = false   // a command may send another request
	r.ID = client.NewID() // one ID for all attempts, so the request runs only once
	r.Force = r.Force || s.Force
	r.At, r.Until = s.At, s.Until
	reply, err := s.Request(ctx, what, r)
	if err != nil {
		return err
	} else if !r.At.IsZero() {
		return s.Ordered(what, reply)
	}
	return s.Finish(ctx, what, reply, g)
}

// Look reads the status and refuses names that do not exist, before anything is sent.
func (s *Session) Look(ctx context.Context, groups, nodes []string) (*api.Status, error) {
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	st, err := s.Client.Status(ctx)
	if err != nil {
		return nil, err
	}
	if st.Cluster.State == api.ClusterNotConfigured {
		if st.Cluster.LeftOutBy != "" {
			p := health.Judge(&st).Problems[0]
			return nil, api.Errorf(api.CodeNotConfigured, "%s. %s", p.What, health.Next(&p))
		}
		return nil, noCluster(s)
	}
	if len(st.Nodes) == 0 { // the daemon has just started: a name it does not know may still exist
		if st, err = s.awaitDefinition(ctx); err != nil {
			return nil, err
		}
	}
	for _, g := range groups {
		if st.Group(g) == nil && st.Node(g) != nil {
			return nil, exit.Fail(exit.NotFound, "there is no resource group %q. For the node, put the class node before it", g)
		}
		if st.Group(g) == nil {
			return nil, exit.Fail(exit.NotFound, "there is no resource group %q%s", g, cluster.DidYouMean(g, goal.GroupNames(&st)))
		}
	}
	for _, n := range nodes {
		if st.Node(n) == nil {
			return nil, exit.Fail(exit.NotFound, "there is no node %q%s", n, cluster.DidYouMean(n, goal.NodeNames(&st)))
		}
	}
	return &st, nil
}

// definitionPatience is how long a daemon that has just started may take until it has the cluster's definition.
const definitionPatience = 10 * time.Second

func (s *Session) awaitDefinition(ctx context.Context) (api.Status, error) {
	ctx, cancel := context.WithTimeout(ctx, definitionPatience)
	defer cancel()
	st, err := s.Client.WaitFor(ctx, func(st *api.Status) (bool, error) {
		return len(st.Nodes) > 0 || st.Cluster.State == api.ClusterNotConfigured, nil
	}, nil)
	if err != nil {
		return st, exit.FailAs(api.CodeUnavailable, "node %s has just started. It has no cluster definition yet, because it cannot reach a leader", st.Cluster.LocalNode)
	}
	return st, nil
}

// DefaultTimeout is how long clmgr waits for an effect: PowerHA's config_too_long, 180 s for the event and 180 s for the groups.
const DefaultTimeout = 360 * time.Second

// longestWhat bounds the name of a command in its progress.
const longestWhat = 80

// leaderPatience is how long a command is retried while there is no leader.
const leaderPatience = 15 * time.Second

// perName is added for each group of a command. Each has its own entry in the log, so many may take several attempts.
const perName = 250 * time.Millisecond

func (s *Session) patience() time.Duration {
	if s.Timeout == nil {
		return DefaultTimeout
	}
	if *s.Timeout == 0 {
		return 365 * 24 * time.Hour
	}
	return *s.Timeout
}

var errTimeUp = errors.New("the daemon did not answer in time (set TIMEOUT to wait longer)")

// Limited returns a context with the timeout of the whole command.
func (s *Session) Limited(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithDeadlineCause(ctx, s.Began.Add(s.patience()), errTimeUp)
}

// Send retries a write until it is accepted. Without a leader the write was certainly not applied, so it is safe to
// resend; if its outcome is unknown, its ID makes resending safe.
func Send[T any](ctx context.Context, s *Session, what string, write func(context.Context) (T, error)) (T, error) {
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	p := s.Progress()
	defer p.End()
	began := time.Now()
	uncertain := false
	for {
		reply, err := write(ctx)
		if err == nil {
			return reply, nil
		}
		again, mayBeDone := retryable(err)
		// A call that timed out or was interrupted was already in flight.
		uncertain = uncertain || mayBeDone || ctx.Err() != nil
		if !again || ctx.Err() != nil || time.Since(began) > leaderPatience+time.Duration(len(s.Subject.Names))*perName {
			var zero T
			if uncertain && api.CodeOf(err) == api.CodeConflict {
				// The log has forgotten its first answer. The change itself may have altered its base, so it must not
				// be retried.
				return zero, exit.FailAs(api.CodeUncertain, "%s: %v; clmgr does not know whether this was done, so check before you repeat it", what, err)
			}
			if why := obstacleOf(err); uncertain && why != "" { // its "nothing was done" is true only of the last try
				err = errors.New(why)
			}
			if uncertain {
				return zero, exit.FailAs(api.CodeUncertain, "%s: %w; clmgr does not know whether this was done, so check before you repeat it", what, err)
			}
			return zero, err
		}
		// It will be retried, so it may still succeed.
		text := err.Error()
		if why := obstacleOf(err); why != "" {
			text = "waiting, because " + why
		}
		p.Show(phrase.ShortenMiddle(what, longestWhat) + ": " + console.FirstLine(text))
		if err := Pause(ctx, 250*time.Millisecond); err != nil {
			continue // the next turn ends with the context
		}
	}
}

// obstacleOf returns what keeps the cluster from taking a request for now, or "".
func obstacleOf(err error) string {
	if e, ok := errors.AsType[*api.Error](err); ok {
		return e.Obstacle
	}
	return ""
}

// retryable reports whether a write may be retried, and whether it may have been applied already.
func retryable(err error) (again, mayBeDone bool) {
	if e, ok := errors.AsType[*api.Error](err); ok {
		return e.Code == api.CodeUnavailable || e.Code == api.CodeUncertain, e.Code == api.CodeUncertain
	}
	if u, ok := errors.AsType[*client.UnreachableError](err); ok {
		return !u.NeverSent(), !u.NeverSent()
	}
	return false, false
}

// Pause waits for d or until the context ends.
func Pause(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Finish completes a command: it prints the cluster's reply and waits for the goal, unless told not to.
func (s *Session) Finish(ctx context.Context, what string, reply api.Reply, g goal.Goal) error {
	for _, w := range reply.Warnings {
		s.Warn("%s", w)
	}
	if reply.Refused != "" {
		return exit.Refused(what, reply.Refused)
	}
	changed := !reply.Already && !g.OnlyWaits
	if s.NoWait {
		return s.Say(Result{What: what, Result: "committed", Index: reply.Index, Changed: changed, DefinitionVersion: reply.DefinitionVersion,
			Sentence: fmt.Sprintf("%s: accepted by the cluster at index %d; not waiting for the effect (--no-wait)", what, reply.Index)})
	}
	st, err := s.Await(ctx, what, reply, g)
	if err != nil {
		return err
	}
	sentence := g.Done(&st)
	if reply.Already {
		sentence += " (nothing had to be done)"
	}
	return s.Say(Result{What: what, Result: "done", Index: reply.Index, Sentence: sentence, Changed: changed,
		DefinitionVersion: reply.DefinitionVersion})
}

// A Result is the outcome of a command, for -o json.
type Result struct {
	What     string `json:"what"`
	Result   string `json:"result"`
	Index    uint64 `json:"index,omitempty"`
	Sentence string `json:"sentence"`
	// Changed is false if the command had nothing to do, or only showed what it would do.
	Changed bool `json:"changed"`
	// DefinitionVersion is the active version after a command that changes the definition.
	DefinitionVersion uint64 `json:"definition_version,omitempty"`
	// Order is the number of the order that a command with AT= has given.
	Order uint64 `json:"order,omitempty"`
}

// Say prints the outcome of a command.
func (s *Session) Say(r Result) error {
	if s.Form == FormJSON {
		return console.WriteJSON(s.Out, r)
	}
	_, err := fmt.Fprintln(s.Out, r.Sentence)
	return err
}

// Await follows the status until the goal is reached, cannot be reached, or time is up.
func (s *Session) Await(ctx context.Context, what string, reply api.Reply, g goal.Goal) (api.Status, error) {
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	p := s.Progress()
	defer p.End()
	w := &goal.Waiting{Goal: g, Reply: reply, Hopeless: s.Env.Hopeless, Calmness: s.Env.Calmness, Lacks: []string{"waiting for the daemon to answer"}}
	var st api.Status
	var reporter goal.Reporter
	next := func() (api.Status, error) { return s.Client.Status(ctx) }
	for {
		got, err := next()
		if err == nil {
			st = got
			w.Look(&st, time.Now())
		} else if ctx.Err() == nil {
			w.Deaf(err)
			_ = Pause(ctx, 250*time.Millisecond)
		}
		switch {
		case w.Reached:
			return st, nil
		case w.Verdict != "":
			return st, exit.Fail(exit.Failed, "%s: %s", what, w.Verdict)
		case ctx.Err() != nil:
			return st, s.timeUp(ctx, what, health.Condense(&st, w.Lacks))
		}
		lacks := health.Condense(&st, w.Lacks)
		if !p.Terminal {
			lacks = reporter.News(&st, w.Lacks)
		}
		if len(lacks) > 0 {
			p.Show(goal.UnderWay(phrase.ShortenMiddle(what, longestWhat), lacks))
		}
		last, d := st, w.Wait(time.Now())
		next = func() (api.Status, error) { return s.Client.Next(ctx, &last, d) }
	}
}

func (s *Session) timeUp(ctx context.Context, what string, lacks []string) error {
	if len(lacks) == 0 {
		lacks = []string{"waiting for the state to become stable"}
	}
	head := fmt.Sprintf("%s: not finished after %s", what, s.patience())
	if !errors.Is(context.Cause(ctx), errTimeUp) {
		head = what + ": interrupted. The cluster continues with the command"
	}
	return exit.FailAs(api.CodeTimeout, "%s. Still waiting:\n  %s", head, strings.Join(lacks, "\n  "))
}

// Progress creates the line that shows what the command is waiting for.
func (s *Session) Progress() *console.Progress {
	return &console.Progress{W: cmp.Or(s.Waiting, s.Env.Stderr), Terminal: s.Env.Terminal, Width: s.Env.Width, Began: s.Began}
}
