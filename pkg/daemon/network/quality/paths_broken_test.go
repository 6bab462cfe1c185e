package quality

import (
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

func living(names ...string) *state.State {
	view := &state.State{Definition: membertest.Definition(names...), Nodes: map[string]*state.Node{}}
	for _, name := range names {
		view.Nodes[name] = &state.Node{Incarnation: 1}
	}
	return view
}

// reports turns "a>b" into a's report that it has no path to b, and "a~b" into one that only some paths work.
func reports(text string) (list BrokenPaths) {
	for word := range strings.FieldsSeq(text) {
		code := problem.NoDirectPath.Code
		if word[1] == '~' {
			code = problem.PathDown.Code
		}
		list = append(list, concern.Raised{Code: code, Object: word[2:], Node: word[:1], Source: source})
	}
	return list
}

func TestBridge(t *testing.T) {
	for _, c := range []struct{ nodes, voters, broken, want string }{
		{"a b c", "a b c", "", ""},
		{"a b c", "a b c", "a>b", "c"},
		{"a b c", "a b c", "c>a", "b"},
		{"a b c", "a b c", "a~b b~a", ""},
		{"a b c d", "a b c", "a>b", ""}, // d has no vote, but relays
		{"a b c d e", "a b c d e", "a>b a>c a>d", ""},
		{"a b c d e", "a b c d e", "a>d a>e b>d b>e", "c"},
	} {
		voters := strings.Fields(c.voters)
		if got := reports(c.broken).Bridge(living(strings.Fields(c.nodes)...), voters, len(voters)/2+1); got != c.want {
			t.Errorf("%+v: the bridge is %q", c, got)
		}
	}
}

func TestEachBrokenPathIsListedOnce(t *testing.T) {
	var got []string
	for _, r := range reports("a>b b>a a~d b~d c~d d~a d~b d~c").Merged() {
		got = append(got, r.What)
	}
	if want := []string{"d does not reach a, b, c on every network", "a has no direct connection to b"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestPathToSilentMemberIsNotReported(t *testing.T) {
	view := living("a", "b", "c")
	delete(view.Nodes, "c")
	broken, rest := SeparatePaths(view, append(reports("a>b a>c c>b"), concern.Raised{Source: "other"}))
	if len(broken) != 1 || broken[0].Object != "b" || len(rest) != 1 {
		t.Errorf("broken: %+v; the rest: %+v", broken, rest)
	}
}

func TestLossyPathIsNotReportedOnceTheSideIsKnown(t *testing.T) {
	all := []concern.Raised{{Concern: concern.Of(problem.LinkLossy.About("net1")), Node: "a", Source: concern.LinkSource("net1")}}
	for _, pair := range []string{"ab", "ca", "bc"} {
		all = append(all, concern.Raised{Concern: concern.Of(problem.PathLossy.About(pair[1:])), Node: pair[:1], Source: source})
	}
	if broken, rest := SeparatePaths(living("a", "b", "c"), all); len(broken) != 1 || broken[0].Node != "b" || len(rest) != 1 {
		t.Errorf("got %v and %v", broken, rest)
	}
}
