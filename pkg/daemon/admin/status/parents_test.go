package status

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func TestChildIsInAnOutageOnlyIfAnAncestorHasFailed(t *testing.T) {
	def := &cluster.Definition{Dependencies: []cluster.Dependency{{Parent: "erp", Child: "web"}, {Parent: "db", Child: "erp"}}}
	for parent, want := range map[api.SpanState]api.SpanState{api.SpanPlanned: api.SpanPlanned, api.SpanOnline: api.SpanPlanned,
		api.SpanOutage: api.SpanOutage, api.SpanSilent: api.SpanOutage} {
		spans := map[string]api.Span{"db": {State: parent}, "erp": {State: spanWithParent}, "web": {State: spanWithParent}}
		if followParents(def, spans); spans["erp"].State != want || spans["web"].State != want {
			t.Errorf("db is %s: %+v", parent, spans)
		}
	}
}
