package boot

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
)

// Attack A6: a boot's proof is accepted only as the answer to the leader's newest nonce, only once, and only from the
// node that got the nonce.
func TestA6BootNonces(t *testing.T) {
	c := membertest.New(t, "n1", "n2", "n3")
	c.Found(membertest.Definition("n1", "n2", "n3"))
	m := New(c.Member("n1"), Needs{Leader: &newcomer{}})
	ask := func(node string) string {
		r := m.hello(node, helloRequest{BootID: "b", Life: "l"})
		if r.Leader != "" || r.Nonce == "" || r.Definition == nil {
			t.Fatalf("hello: %+v", r)
		}
		return r.Nonce
	}
	prove := func(node, nonce string) bootReply {
		return m.boot(t.Context(), node, bootRequest{Nonce: nonce, BootID: "b", AllStopped: true})
	}
	old, other := ask("n2"), ask("n3")
	newest := ask("n2")
	if old == newest || newest == other {
		t.Fatal("nonces repeat")
	}
	for what, r := range map[string]bootReply{"an older question": prove("n2", old), "no question": prove("n2", ""), "another node's": prove("n2", other)} {
		if r.Refused == "" {
			t.Errorf("the answer to %s was taken: %+v", what, r)
		}
	}
	if r := prove("n2", newest); r.Refused == "" {
		t.Error("a nonce lived on after a wrong answer")
	}
	if m.nonces["n3"].nonce != other {
		t.Error("one node's answer took another's nonce away")
	}
}

// A boot keeps its life across daemon restarts. A new boot gets a new life, and so does a boot that was told to start
// again.
func TestLifeSurvivesDaemonRestart(t *testing.T) {
	dir := t.TempDir()
	open := func(boot string) *Life {
		l, err := OpenLife(dir, boot)
		if err != nil {
			t.Fatal(err)
		}
		return l
	}
	first := open("b1")
	if again := open("b1"); again.Key() != first.Key() {
		t.Errorf("another life after a restart: %s, %s", first.Key(), again.Key())
	}
	old := first.Key()
	begin, err := first.Next()
	if err != nil || first.Key() != old {
		t.Fatalf("a life that is only stored: %s after %s, %v", first.Key(), old, err)
	}
	begin()
	second := open("b1")
	if second.Key() != first.Key() {
		t.Errorf("the new life was not kept: %s, %s", first.Key(), second.Key())
	}
	if third := open("b2"); third.Key() == second.Key() || !strings.HasPrefix(third.Key(), "b2/") {
		t.Errorf("another boot: %s", third.Key())
	}
	if err := os.WriteFile(filepath.Join(dir, "life.json"), []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	if spoilt := open("b2"); spoilt.Key() == "b2/" {
		t.Error("a damaged file gave an empty life")
	}
}

// Only some endings of the previous boot count as a reset.
func TestCountedReset(t *testing.T) {
	note := func(boot string) FormerEnd {
		return FormerEnd{Note: &ResetNote{BootID: boot, Why: "the lease ran out"}}
	}
	old := func() *state.Node { return &state.Node{Name: "n", Incarnation: 4, BootID: "b4"} }
	fenced, timed := old(), old()
	fenced.Dead, timed.Dead = &state.Death{Kind: state.ProofFenced}, &state.Death{Kind: state.ProofTime}
	for _, c := range []struct {
		what string
		n    *state.Node
		end  FormerEnd
		boot string
		want string
	}{
		{"nothing is known", old(), FormerEnd{}, "b5", ""},
		{"a note of the boot before", old(), note("b4"), "b5", "the lease ran out"},
		{"the same after its death was proven by time", timed, note("b4"), "b5", "the lease ran out"},
		{"a note of an older boot", old(), note("b3"), "b5", ""},
		{"a note of an older boot, and the device has fired", old(), FormerEnd{Note: note("b3").Note, Fired: true}, "b5", "its watchdog device says that it has fired"},
		{"the device has fired", old(), FormerEnd{Fired: true}, "b5", "its watchdog device says that it has fired"},
		{"it was fenced", fenced, FormerEnd{Note: note("b4").Note, Fired: true}, "b5", ""},
		{"a new life of the same boot", old(), FormerEnd{Fired: true}, "b4", ""},
		{"the first boot", &state.Node{Name: "n"}, FormerEnd{Fired: true}, "b1", ""},
		{"a node that the log does not know", nil, FormerEnd{Fired: true}, "b1", ""},
	} {
		if got := countedReset(c.n, bootRequest{BootID: c.boot, FormerEnd: c.end}); got != c.want {
			t.Errorf("%s: %q, want %q", c.what, got, c.want)
		}
	}
	var back bootRequest
	b, err := json.Marshal(bootRequest{BootID: "b5", Note: note("b4").Note, Fired: true})
	if err == nil {
		err = json.Unmarshal(b, &back)
	}
	if err != nil || !back.Fired || back.Note == nil || *back.Note != *note("b4").Note {
		t.Errorf("over the wire: %s, %+v, %v", b, back, err)
	}
}

func TestBootTellsHowTheLastOneEnded(t *testing.T) {
	note := FormerEnd{Note: &ResetNote{BootID: "b1", Why: "its daemon hung"}}
	dead := func(kind state.ProofKind) state.Node {
		return state.Node{Dead: &state.Death{Kind: kind, Sentence: "ipmi1 says off"}}
	}
	for _, c := range []struct {
		n    state.Node
		end  FormerEnd
		want string
	}{
		{dead(state.ProofTime), note, "its daemon hung, so its deadman reset it"},
		{dead(state.ProofFenced), FormerEnd{}, "a fence device made sure that it was off: ipmi1 says off"},
		{state.Node{Resetting: "db could not be stopped"}, note, "the cluster had it reset: db could not be stopped"},
		{dead(state.ProofTime), FormerEnd{Fired: true}, "its watchdog device says that it has fired"},
		{dead(state.ProofCleanStop), FormerEnd{}, "in order"},
		{dead(state.ProofTime), FormerEnd{Note: &ResetNote{BootID: "b0", Why: "long ago"}}, "without a trace"},
	} {
		c.n.Incarnation, c.n.BootID = 1, "b1"
		if got := ended(&c.n, bootRequest{BootID: "b2", FormerEnd: c.end}); !strings.Contains(got, c.want) {
			t.Errorf("%q, want %q", got, c.want)
		}
	}
}
