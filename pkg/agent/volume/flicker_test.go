package volume

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/repository"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// Each letter is a second: s a short silence, A apart, and a dot contact.
func TestOnlyRepeatedCutsFlicker(t *testing.T) {
	for seconds, want := range map[string]bool{
		"sAAAAAAAAAAA.":                      false,
		"sAAA..s.":                           false,
		"sAAA..sA...":                        true,
		"s.s..s.s":                           true,
		"sAAA..sA.....":                      false,
		"sA..............................sA": false,
		"sA.sAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA.s": true,
	} {
		var f flicker
		var got bool
		for i, sign := range seconds {
			got = f.observe(sign != '.', sign == 'A', lease.Instant(time.Duration(i+1)*time.Second))
		}
		if got != want {
			t.Errorf("%s: %v", seconds, got)
		}
	}
}

func TestOnlyADeposedLeaderAsksByMail(t *testing.T) {
	for term, want := range map[uint64]bool{0: false, 2: false, 4: true} {
		m := leading(t, state.New())
		m.disk.lastNet.Store(int64(m.Now().Add(-time.Minute)))
		m.disk.beats["n2"] = diskBeat{beat: repository.Beat{Leads: term}, at: m.Now()}
		if m.AskByMail(lease.Request{}, nil) != want || m.sendsByMail() != want {
			t.Errorf("the leader of term 3 beside one of term %d: want mail %v", term, want)
		}
	}
}
