package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

func TestEachNodeTakesOnlyWhatDiffersThere(t *testing.T) {
	content := func(state api.DifferenceState) api.Difference {
		return api.Difference{Subject: "/f", State: state, File: true, Copies: true}
	}
	open := func(state api.DifferenceState) api.Difference {
		return api.Difference{Subject: "/f", State: state, OpenOn: "b", Copies: true}
	}
	const warns, accepted = api.DifferenceWarns, api.DifferenceAccepted
	listed := api.Difference{Subject: "/f", State: warns, OpenOn: "b"}
	other, named := api.Difference{Subject: "/g", State: warns, File: true, Copies: true}, []string{"/f"}
	for name, c := range map[string]struct {
		source string
		named  []string
		b, c   []api.Difference
		want   string
	}{
		"the same everywhere":        {"a", nil, []api.Difference{content(warns)}, []api.Difference{content(warns)}, "[b c a] [{b /f true false} {c /f true false}]"},
		"a third node's own version": {"a", nil, []api.Difference{content(warns)}, []api.Difference{content(accepted), other}, "[{b /f true false} {c /g true false}]"},
		"content and rights":         {"a", nil, []api.Difference{open(warns), content(warns)}, nil, "[{b /f true true}]"},
		"accepted rights stay":       {"a", named, []api.Difference{open(accepted), content(warns)}, nil, "[b a] [{b /f true false}]"},
		"a node's own key is closed": {"a", named, []api.Difference{open(warns), content(api.DifferenceNote)}, nil, "[{b /f false true}]"},
		"a key with a list":          {"a", named, []api.Difference{listed, content(api.DifferenceNote)}, nil, "Take the rights away on b"},
		"open on each":               {"b", named, []api.Difference{listed, {Subject: "/f", State: warns, OpenOn: "a"}}, nil, "Take the rights away on a"},
		"from the open node":         {"b", named, []api.Difference{open(warns)}, nil, "use SOURCE=a"},
		"from it, without a name":    {"b", nil, []api.Difference{open(warns)}, nil, "no file of shop"},
	} {
		r, err := request(&api.Differences{Group: "shop", Holder: "a", Nodes: []api.NodeDifferences{{Node: "a"}, {Node: "b", Differences: c.b}, {Node: "c", Differences: c.c}}}, c.source, c.named)
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(r.Nodes, r.Collection.Parts)
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestLineNumbersAreRanges(t *testing.T) {
	if got := fmt.Sprint(lineNumbers([]int{1, 4, 5, 6, 9}, "a"), lineNumbers([]int{2}, "b"), lineNumbers(nil, "c")); got != "[lines 1, 4-6, 9 on a] [line 2 on b] []" {
		t.Error(got)
	}
}
