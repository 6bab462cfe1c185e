package apiserver

import (
	"cmp"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// weigh adds the advice to each event, and the severity of its kind unless the backend has raised that.
func weigh(list []api.Event) {
	for i := range list {
		e := &list[i]
		h := cluster.FindHappening(e.Kind)
		if h == nil {
			continue
		}
		e.Severity, e.Advice = cmp.Or(e.Severity, api.Severity(strings.ToUpper(string(h.Severity)))), h.AdviceFor(e.Node, e.Group)
	}
}

// events reads a part of the history.
func (s *Server) events(since uint64, limit int) (api.EventList, error) {
	list, err := s.cfg.Backend.Events(since, limit)
	weigh(list.Events)
	return list, err
}
