package rebuild

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func TestRebuildSparesDataThatNoOtherNodeHas(t *testing.T) {
	for want, sets := range map[string][]*copies.Set{
		"only current copy": {{Version: 2, Current: []string{"n1"}}},
		"a kept copy":       {{Version: 2, Current: []string{"n2"}, Kept: []string{"n1"}}},
		"":                  {nil, {Version: 2, Current: []string{"n1", "n2"}}, {Version: 2, Current: []string{"n2"}}},
	} {
		for _, set := range sets {
			view := &state.State{Definition: &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{{Name: "db"}}},
				Groups: map[string]*state.Group{"db": {Copies: set}}}
			if got := endangersData(view, "n1"); !strings.Contains(got, want) || want == "" && got != "" {
				t.Errorf("%+v: %q", set, got)
			}
		}
	}
}
