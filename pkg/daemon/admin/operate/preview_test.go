package operate

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// A preview shows what the planner would decide, and changes nothing.
func TestPreviewChangesNothing(t *testing.T) {
	c, all := nodes(t)
	before := c.Member("n2").View().Index
	for _, tc := range []struct {
		q          api.PreviewRequest
		steps      string
		refused    string
		lacks      api.Role
		unknown    string
		afterwards string
	}{
		{q: api.PreviewRequest{Op: api.OpStart}, steps: "start g1 on n1, start g2 on n1", afterwards: "g1 runs on n1, g2 runs on n1"},
		{q: api.PreviewRequest{Op: api.OpConfirmDown, Node: "n3"}, refused: "this node hears it", lacks: api.RoleAdmin},
		{q: api.PreviewRequest{Op: api.OpMove, Groups: []string{"g9"}, Node: "n1"}, unknown: "g9"},
		{q: api.PreviewRequest{Op: api.OpClear, Node: "n9"}, unknown: "n9"},
	} {
		p, err := all["n2"].Preview(t.Context(), api.Caller{User: "otto", Role: api.RoleOperate}, tc.q)
		if tc.unknown != "" {
			if api.CodeOf(err) != api.CodeNotFound || !strings.Contains(err.Error(), tc.unknown) {
				t.Errorf("%+v: %v", tc.q, err)
			}
			continue
		}
		var steps, groups []string
		for _, s := range p.Steps {
			steps = append(steps, s.String())
		}
		for _, g := range p.Groups {
			groups = append(groups, g.String())
		}
		if err != nil || strings.Join(steps, ", ") != tc.steps || strings.Join(groups, ", ") != tc.afterwards || p.Lacks != tc.lacks ||
			(p.Refused == "") != (tc.refused == "") || !strings.Contains(p.Refused, tc.refused) {
			t.Errorf("%+v: %+v %v", tc.q, p, err)
		}
	}
	if now := c.Member("n2").View().Index; now != before {
		t.Errorf("the log went from %d to %d", before, now)
	}
}

// There is no preview without a leader, because a stale one would mislead.
func TestPreviewRequiresLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, all := nodes(t)
		c.Lead("")
		p, err := all["n2"].Preview(t.Context(), api.Caller{Role: api.RoleOperate}, api.PreviewRequest{Op: api.OpStart})
		if err == nil {
			t.Errorf("%+v %v", p, err)
		}
	})
}
