package recovery

import (
	"encoding/json"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
)

// No log traffic is exchanged with a member, however clear its own answer, until all members have been asked.
func TestA10NoLogTrafficBeforeAllMembersAreAsked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &Recovery{Member: member.New(member.Config{})}
		m.memory.id, m.memory.asked, m.memory.cleared = &consensus.Identity{}, map[string]bool{"n2": true}, make(chan struct{})
		if m.HasAsked("n2") {
			t.Error("a round is confirmed for n2 while others have not answered")
		}
		began := time.Now()
		if err := m.MayTalk("n2"); err == nil || time.Since(began) != rememberOne {
			t.Errorf("talks to n2 after %v: %v", time.Since(began), err)
		}
		go func() { time.Sleep(time.Millisecond); close(m.memory.cleared) }()
		if err := m.MayTalk("n2"); err != nil {
			t.Error(err)
		}
		if !m.HasAsked("n2") || m.HasAsked("n3") {
			t.Error("asked is not asked")
		}
	})
}

// entries is a log of which nothing is applied.
type entries struct {
	list [][]byte
	fail error
}

func (e entries) Voter() bool       { return true }
func (e entries) Committed() uint64 { return 0 }

func (e entries) Aged() uint64 { return 0 }

func (e entries) LastEntry() (index, term uint64, err error) { return uint64(len(e.list)), 1, nil }

func (e entries) Tail(f func(index, term uint64, data []byte)) error {
	for i, b := range e.list {
		f(uint64(i+1), 1, b)
	}
	return e.fail
}

// Unapplied entries of a log count too. A log that cannot be read to its end gives no answer yet.
func TestA10AnswersIncludeUnappliedEntries(t *testing.T) {
	value := func(n uint64) string { return bootValue("n1-aa", consensus.Boot{Number: n, Random: "r"}) }
	entry := func(node, v string) []byte {
		b, err := (&state.Command{BootRandom: &state.BootRandom{Node: node, Value: v}}).Encode()
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	body, err := json.Marshal(rememberRequest{Server: "n1-aa"})
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		log  [][]byte
		fail error
		want rememberReply
	}{
		"nothing":                    {nil, nil, rememberReply{}},
		"the newest of several":      {[][]byte{entry("n1", value(3)), entry("n1", value(4)), entry("n1", value(2))}, nil, rememberReply{Boot: value(4)}},
		"another node's":             {[][]byte{entry("n2", value(9))}, nil, rememberReply{}},
		"another server of the node": {[][]byte{entry("n1", bootValue("n1-bb", consensus.Boot{Number: 9}))}, nil, rememberReply{}},
		"no commands":                {[][]byte{nil, []byte("x")}, nil, rememberReply{}},
		"cut meanwhile":              {[][]byte{entry("n1", value(3))}, errors.New("gone"), rememberReply{NotYet: true}},
	} {
		out, err := AnswerMemory("n1", body, state.New(), entries{c.log, c.fail}, false)
		var got rememberReply
		if err != nil || json.Unmarshal(out, &got) != nil || got.Boot != c.want.Boot || got.NotYet != c.want.NotYet ||
			!got.NotYet && got.Log.Index != uint64(len(c.log)) {
			t.Errorf("%s: %+v %v, want %+v", name, got, err, c.want)
		}
	}
}

// A server's start in the log reads back as it was written, and another server's start reads as none.
func TestLoggedBoot(t *testing.T) {
	b := consensus.Boot{Number: 7, Random: "00ff"}
	for _, c := range []struct {
		value string
		want  consensus.Boot
		bad   bool
	}{
		{value: bootValue("n1-aa", b), want: b},
		{value: bootValue("n1-bb", b)},
		{value: ""},
		{value: "n1-aa 7", bad: true},
		{value: "n1-aa x 00ff", bad: true},
	} {
		if got, err := loggedBoot("n1-aa", c.value); got != c.want || (err != nil) != c.bad {
			t.Errorf("%q: %+v, %v", c.value, got, err)
		}
	}
}
