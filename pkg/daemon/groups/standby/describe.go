package standby

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
)

const methodDescribe = "standby-describe"

var _ replica.Arbiter = (*Standbys)(nil)

type describeQuestion struct {
	Group string `json:"group"`
	// Applied is the index up to which the standby must know the log, to recognise the holder.
	Applied uint64 `json:"applied"`
	Behind  bool   `json:"behind,omitempty"`
}

type description struct {
	Standby json.RawMessage `json:"standby"`
}

// Description implements replica.Arbiter.
func (s *Standbys) Description(ctx context.Context, group, node string, behind bool) (json.RawMessage, error) {
	answer, err := member.Ask[description](ctx, s.own, node, methodDescribe, describeQuestion{group, s.own.View().Index, behind})
	return answer.Standby, err
}

// serveDescribe also answers for a suspended group, whose holder still judges the copies.
func (s *Standbys) serveDescribe(ctx context.Context, from string, q describeQuestion) (description, error) {
	ctx, cancel := context.WithTimeout(ctx, noticeLimit)
	defer cancel()
	if !s.own.View().Instance(q.Group, from).Held {
		s.own.Await(ctx, q.Applied)
	}
	view := s.own.View()
	if !view.Instance(q.Group, from).Held {
		return description{}, fmt.Errorf("node %s does not hold group %s", from, q.Group)
	}
	if r := replica.Of(view.Definition, q.Group, s.own.Name()); r != nil {
		r = replica.Following(view.Definition, *r, view.Group(q.Group).RanOn)
		if x, ok := s.needs.Executors[r.Kind].(replica.Describer); ok {
			standby, err := x.Describe(ctx, *r, q.Behind)
			return description{standby}, err
		}
	}
	return description{}, fmt.Errorf("node %s keeps no standby of group %s", s.own.Name(), q.Group)
}
