package grants

import (
	"context"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// A search finds the leader for one request. The log may name an old leader or none, and a lease must not wait until it
// knows better. So if the likeliest node refuses or is silent, the others are asked in turn. No question is withdrawn,
// because a silent node may only be slow.
type search struct {
	*Requests
	asked   map[string]time.Time // nodes that have not answered yet, and since when
	refused string               // the node that has just answered without a grant
	replies chan reply
}

// A reply is one node's answer. It is empty if the call failed.
type reply struct {
	Answer
	node        string
	incarnation uint64 // as the request named it
}

// A hint is the node that granted last, or that another node called the leader. It holds until the log names a new one.
type hint struct{ node, named string }

// likeliest returns the node that probably leads, or "".
func (s *search) likeliest() string {
	named := s.Leader()
	if h := s.hint.Load(); h != nil && (named == "" || named == h.named) {
		return h.node
	}
	if named == "" && s.Term() != nil {
		return s.Name()
	}
	return named
}

// next returns the node to ask now, or "" to wait.
func (s *search) next() string {
	free := func(node string) bool { return node != "" && node != s.refused && s.asked[node].IsZero() }
	if node := s.likeliest(); free(node) {
		return node
	}
	for _, since := range s.asked {
		if time.Since(since) < s.Params().MaxAge/2 {
			return ""
		}
	}
	if named := s.Leader(); free(named) {
		return named
	}
	names := s.needs.Addresses.Members()
	for range names {
		if node := names[int(s.askNo.Add(1))%len(names)]; node != s.Name() && free(node) {
			return node
		}
	}
	return ""
}

// sendNext sends the request to one more node, if that is due. The node may be this one.
func (s *search) sendNext(ctx context.Context, req lease.Request) {
	r := reply{node: s.next(), incarnation: req.Incarnation}
	if s.refused = ""; r.node == "" {
		return
	}
	s.asked[r.node] = time.Now()
	s.Go(func(context.Context) {
		if r.node == s.Name() {
			r.Answer = s.needs.Granter.Grant(ctx, r.node, req)
		} else if a, err := member.Ask[Answer](ctx, s.Member, r.node, Method, req); err == nil {
			r.Answer = a
		}
		select {
		case s.replies <- r:
		case <-ctx.Done():
		}
	})
}

// record notes what a reply says about the leader.
func (s *search) record(r reply) {
	delete(s.asked, r.node)
	s.refused = r.node
	switch h := s.hint.Load(); {
	case r.Grant != nil:
		s.hint.Store(&hint{r.node, s.Leader()})
	case r.Leader != "" && r.Leader != "?":
		s.hint.Store(&hint{r.Leader, s.Leader()})
	case h != nil && h.node == r.node:
		s.hint.CompareAndSwap(h, nil)
	}
}
