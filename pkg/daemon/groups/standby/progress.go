package standby

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
	"github.com/holdfast-ha/holdfast/pkg/util/redact"
)

// How far a copy has caught up changes every second, for hours, and decides nothing. So the holder sends it straight to
// the other nodes for their status, and not through the log.

const (
	methodProgress = "standby-progress"
	progressAgain  = 10 * time.Second // an unchanged sentence is repeated for daemons that have started since
	progressLimit  = time.Second
)

// news is the progress of one copy, as sent last.
type news struct {
	Group      string `json:"group"`
	Generation uint64 `json:"generation"`
	Node       string `json:"node"`
	Sentence   string `json:"sentence,omitempty"`
	Idle       bool   `json:"idle,omitempty"`
	at         time.Time
}

func newsOf(group string, generation uint64, node string) *news {
	return &news{Group: group, Generation: generation, Node: node}
}

func (s *Standbys) tellProgress(ctx context.Context, n *news, p replica.Progress) {
	sentence := redact.ForLog(phrase.OneLine(p.Sentence))
	if n.Sentence == sentence && n.Idle == p.Idle && (sentence == "" || time.Since(n.at) < progressAgain) {
		return
	}
	n.Sentence, n.Idle, n.at = sentence, p.Idle, time.Now()
	ctx, cancel := context.WithTimeout(ctx, progressLimit)
	defer cancel()
	view := s.own.View()
	alive := slices.DeleteFunc(view.NodeNames(), func(node string) bool { return !view.Node(node).Alive() })
	member.AskAll[struct{}](ctx, s.own, alive, methodProgress, n)
}

func (s *Standbys) serveProgress(_ context.Context, from string, n news) (struct{}, error) {
	s.own.OnLoop(func() {
		view := s.own.View()
		if i := view.Instance(n.Group, from); !i.Held || i.Generation != n.Generation || view.Node(n.Node) == nil {
			return
		}
		all := map[member.Copy]member.Progress{}
		if old := s.own.Shared.CatchingUp.Load(); old != nil {
			maps.Copy(all, *old)
		}
		of := member.Copy{Group: n.Group, Node: n.Node}
		p := member.Progress{Generation: n.Generation, Sentence: n.Sentence, Idle: n.Idle, Since: all[of].Since}
		if p != all[of] {
			p.Since = time.Now()
		}
		all[of] = p
		s.own.Shared.CatchingUp.Store(&all)
		s.own.Shared.StatusChanged()
	})
	return struct{}{}, nil
}
