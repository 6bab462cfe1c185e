package feature

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/metrics"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
)

// A Set is the features of one member, as the core sees them. Its methods may wait for a feature, so the loop must not
// call them.
type Set struct {
	member  *member.Member
	handles []*Handle
}

// Open opens the features in their order. One that fails is stopped; the others and the daemon go on.
func Open(features []Feature, env Env) *Set {
	s := &Set{member: env.Member}
	env.set = s
	for _, f := range features {
		h := &Handle{Description: f.Describe(), feature: f, core: env.Member, stateDir: env.Node.StateDir,
			restart: restartCommand(env.Node)}
		h.open(env)
		s.handles = append(s.handles, h)
	}
	return s
}

// restartCommand restarts the daemon quickly enough for it to keep its lease.
func restartCommand(n *config.Node) string {
	switch {
	case n.OnAIX():
		return "touch /var/run/holdfast/restarting; stopsrc -s clstrmgrES; until startsrc -s clstrmgrES; do sleep 1; done"
	case n.Instance() != "":
		return "systemctl restart holdfast-witness@" + n.Instance()
	}
	return "systemctl restart holdfast"
}

// Start starts the features that have opened.
func (s *Set) Start(links Links) {
	for _, h := range s.handles {
		h.start(links)
	}
}

// A Daemon has a Set while it belongs to a cluster.
type Daemon interface {
	// Features fails if the node belongs to no cluster.
	Features() (*Set, error)
}

// Answers returns the API calls of the features with which the daemon opens its sets.
func Answers(features []Feature, d Daemon) []api.Answer {
	var out []api.Answer
	for i, f := range features {
		for _, c := range f.Describe().Calls {
			out = append(out, api.Answer{Call: c.call, Do: func(ctx context.Context, who api.Caller, q any) (any, error) {
				s, err := d.Features()
				if err != nil {
					return nil, err
				}
				return Use(ctx, s.handles[i], func(ctx context.Context, instance Instance) (any, error) {
					return c.method(instance, ctx, who, q)
				})
			}})
		}
	}
	return out
}

// Requests returns the operators' requests that features carry out.
func (s *Set) Requests() map[api.Op]func(context.Context, api.Caller, api.Request) (api.Reply, error) {
	out := map[api.Op]func(context.Context, api.Caller, api.Request) (api.Reply, error){}
	for _, h := range s.handles {
		for _, o := range h.Operations {
			out[o.op] = func(ctx context.Context, who api.Caller, r api.Request) (api.Reply, error) {
				return Use(ctx, h, func(ctx context.Context, instance Instance) (api.Reply, error) {
					return o.method(instance, ctx, who, r)
				})
			}
		}
	}
	return out
}

// having returns the features whose instances implement I.
func having[I any](s *Set) []*Handle {
	return slices.DeleteFunc(slices.Clone(s.handles), func(h *Handle) bool {
		_, ok := h.instance.(I)
		return !ok
	})
}

// FitsAlone lets the features check the first definition of a cluster.
func FitsAlone(ctx context.Context, features []Feature, env Env, node string, d *cluster.Definition, file string) error {
	for _, f := range features {
		if founder, ok := f.(Founder); ok {
			if err := founder.FitsAlone(ctx, env, node, d, file); err != nil {
				return err
			}
		}
	}
	return nil
}

// Fits lets the features check a new definition. A stopped feature refuses nothing: it must not block all changes.
func (s *Set) Fits(ctx context.Context, d *cluster.Definition, file string) error {
	for _, h := range having[Checker](s) {
		_, err := Use(ctx, h, func(ctx context.Context, c Checker) (struct{}, error) {
			return struct{}{}, c.Fits(ctx, d, file)
		})
		if err != nil && h.isolated.Stopped() == nil {
			return err
		}
	}
	return nil
}

// GuardStart calls start, which starts cluster services on the nodes (none: all), unless a feature refuses. A stopped
// feature refuses only for the node that it had reserved.
func (s *Set) GuardStart(ctx context.Context, nodes []string, start func() (api.Reply, error)) (api.Reply, error) {
	if len(nodes) == 0 {
		nodes = s.member.View().NodeNames()
	}
	for _, h := range having[ServiceGuard](s) {
		done, refusal := h.admitStart(ctx, nodes)
		if refusal != "" {
			return api.Reply{Refused: refusal}, nil
		}
		defer h.run(done)
	}
	return start()
}

func (h *Handle) admitStart(ctx context.Context, nodes []string) (done func(), refusal string) {
	type verdict struct {
		done    func()
		refusal string
	}
	v, err := Use(ctx, h, func(ctx context.Context, g ServiceGuard) (v verdict, _ error) {
		v.done, v.refusal = g.AdmitStart(ctx, nodes)
		return v, nil
	})
	if err == nil {
		return v.done, v.refusal
	}
	defer h.isolated.Recover()
	if node := h.instance.(ServiceGuard).Reserved(); slices.Contains(nodes, node) {
		refusal = "cluster services of node " + node + " cannot be started, because work on that node may be unfinished: " +
			err.Error()
	}
	return nil, refusal
}

// Reserved returns one of the nodes (none: all) on which a feature is at work, or "".
func (s *Set) Reserved(nodes []string) string {
	for _, h := range having[ServiceGuard](s) {
		node, _ := Use(s.member.Context(), h, func(_ context.Context, g ServiceGuard) (string, error) { return g.Reserved(), nil })
		if node != "" && (len(nodes) == 0 || slices.Contains(nodes, node)) {
			return node
		}
	}
	return ""
}

// GuardStop says why the groups of the nodes must not be moved away; empty if they may.
func (s *Set) GuardStop(nodes []string) string {
	for _, h := range having[ServiceGuard](s) {
		why, _ := Use(s.member.Context(), h, func(_ context.Context, g ServiceGuard) (string, error) {
			return g.GuardStop(nodes), nil
		})
		if why != "" {
			return why
		}
	}
	return ""
}

// ServeRescue answers a machine without a certificate, if a feature claims its request.
func (s *Set) ServeRescue(ctx context.Context, remote string, request []byte) (answer []byte, claimed bool, err error) {
	h := s.claimer(request)
	if h == nil {
		return nil, false, nil
	}
	answer, err = Use(ctx, h, func(ctx context.Context, r Rescuer) ([]byte, error) {
		return r.ServeRescue(ctx, remote, request)
	})
	return answer, true, h.forStrangers(err)
}

// ServeImage streams an image to a machine without a certificate.
func (s *Set) ServeImage(ctx context.Context, remote string, request []byte, w io.Writer) error {
	h := s.claimer(request)
	if h == nil {
		return errors.New("the request for an image is damaged")
	}
	stream := &stream{member: h.isolated, to: w}
	_, err := Use(ctx, h, func(ctx context.Context, r Rescuer) (struct{}, error) {
		return struct{}{}, r.ServeImage(ctx, remote, request, stream)
	})
	stream.mu.Lock() // waits for a write that began before the feature stopped
	defer stream.mu.Unlock()
	return h.forStrangers(err)
}

// A stream keeps a stopped feature from writing to a connection that the core has taken back.
type stream struct {
	member *member.Member
	mu     sync.Mutex
	to     io.Writer
}

func (s *stream) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.member.Stopped(); err != nil {
		return 0, err
	}
	return s.to.Write(b)
}

func (s *Set) claimer(request []byte) *Handle {
	for _, h := range s.handles {
		if h.claims(request) {
			return h
		}
	}
	return nil
}

// claims needs no instance, so it also works after the feature has stopped.
func (h *Handle) claims(request []byte) bool {
	defer h.isolated.Recover()
	c, ok := h.feature.(Claimer)
	return ok && c.Claims(request)
}

// forStrangers keeps the text of a panic from callers that have not authenticated.
func (h *Handle) forStrangers(err error) error {
	if err != nil && h.isolated.Stopped() != nil {
		return errors.New("the " + h.Name + " feature has stopped on this member; see clmgr check")
	}
	return err
}

// Waiting returns the lengths of the features' queues. A stopped feature reports none.
func (s *Set) Waiting(d *cluster.Definition) []metrics.Waiting {
	var out []metrics.Waiting
	for _, h := range having[Queue](s) {
		list, _ := Use(s.member.Context(), h, func(_ context.Context, q Queue) ([]metrics.Waiting, error) {
			return q.Waiting(d), nil
		})
		out = append(out, list...)
	}
	return out
}
