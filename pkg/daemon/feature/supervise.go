package feature

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/quorum/peer"
)

// CodeStopped is the code of the concern about a stopped feature.
const CodeStopped = "feature_stopped"

// How long a cleanup waits for the goroutines of a stopped feature. Those that wait for a locked mutex never end.
const (
	drainLimit = 15 * time.Second
	drainPace  = 100 * time.Millisecond
)

// A Handle is one feature on this member, running or stopped.
type Handle struct {
	Description
	feature  Feature
	core     *member.Member
	isolated *member.Member
	stateDir string
	restart  string   // the command that restarts the daemon
	instance Instance // nil if the feature did not open
}

// Use calls into a feature. It fails if the feature has stopped, or stops meanwhile.
func Use[I, A any](ctx context.Context, h *Handle, f func(ctx context.Context, instance I) (A, error)) (A, error) {
	return member.Guard(ctx, h.isolated, func(ctx context.Context) (A, error) { return f(ctx, h.instance.(I)) })
}

// Other returns a feature that is listed before the one that opens.
func (e Env) Other(name string) (*Handle, error) {
	for _, h := range e.set.handles {
		if h.Name == name {
			return h, nil
		}
	}
	return nil, fmt.Errorf("it needs the %s feature, which this daemon does not have", name)
}

// IsStopped reports whether another node answered that the feature has stopped there.
func IsStopped(err error) bool {
	remote, ok := errors.AsType[*peer.RemoteError](err)
	return ok && errors.Is(remote, problem.FeatureStopped)
}

func (h *Handle) source() string { return "feature " + h.Name }

func (h *Handle) open(env Env) {
	h.core.Concerns.Raise(h.source(), nil) // clears what the previous daemon reported
	h.isolated = h.core.Isolate(h)
	env.Member, env.Operator = h.isolated, operator{env.Operator, h.isolated}
	instance, err := member.Guard(env.Member.Context(), h.isolated, func(context.Context) (Instance, error) {
		return h.feature.Open(env)
	})
	if err != nil {
		h.isolated.Fail(err)
		return
	}
	h.instance = instance
}

func (h *Handle) start(links Links) {
	if cleaner, ok := h.instance.(Cleaner); ok {
		h.core.Go(func(ctx context.Context) { h.cleanUpAfterFailure(ctx, cleaner) })
	}
	h.run(func() {
		if c, ok := h.instance.(Connector); ok {
			c.Connect(links)
		}
		h.instance.Start()
	})
}

// run calls into the feature unless it has stopped. A failure is reported by Failed.
func (h *Handle) run(f func()) {
	_, _ = member.Guard(h.core.Context(), h.isolated, func(context.Context) (struct{}, error) {
		f()
		return struct{}{}, nil
	})
}

// Failed implements member.Supervisor.
func (h *Handle) Failed(err error) error {
	node := h.core.Name()
	h.core.Log().Error("a feature has stopped; groups are not affected", "feature", h.Name, "error", err,
		"remedy", h.restart)
	c := problem.FeatureStopped.About(node).From(err).With("feature", h.Name).With("effect", h.Effect).With("restart", h.restart)
	if len(h.Files) > 0 {
		c = c.With("files", "If it stops again, move "+filepath.Join(h.stateDir, strings.Join(h.Files, " and "))+
			" away before the restart. ")
	}
	h.core.Concerns.Raise(h.source(), []concern.Concern{concern.Of(c)})
	stopped := problem.Received(CodeStopped, "the "+h.Name+" feature has stopped on node "+node)
	return api.Errorf(api.CodeInternal, "%v (%v). To bring it back, run on %s: %s", stopped, err, node, h.restart)
}

// cleanUpAfterFailure runs the cleanup if the feature stops before the daemon does.
func (h *Handle) cleanUpAfterFailure(ctx context.Context, cleaner Cleaner) {
	<-h.isolated.Context().Done()
	for waited := time.Duration(0); ctx.Err() == nil && h.isolated.Busy() && waited < drainLimit; waited += drainPace {
		time.Sleep(drainPace)
	}
	if ctx.Err() == nil {
		defer h.isolated.Recover()
		cleaner.Cleanup(ctx)
	}
}

// operator refuses the requests of a stopped feature, whose remaining goroutines may act on half-changed data.
type operator struct {
	Operator
	member *member.Member
}

func (o operator) Do(ctx context.Context, who api.Caller, r api.Request) (api.Reply, error) {
	if err := o.member.Stopped(); err != nil {
		return api.Reply{}, err
	}
	return o.Operator.Do(ctx, who, r)
}
