package status

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman"
	"github.com/holdfast-ha/holdfast/pkg/quorum/peer"
)

// board returns the Board of a node whose deadman is not connected.
func board(t *testing.T, node string) *Board {
	t.Helper()
	m, err := New(membertest.New(t, node).Member(node), Needs{LogDir: t.TempDir(), Watchdog: noDeadman{}, Links: noRefusals{}})
	if err != nil {
		t.Fatal(err)
	}
	return m
}

type noDeadman struct{}

func (noDeadman) Seen() (i deadman.Info, s deadman.Status, warnings []string, ok bool) {
	return i, s, nil, false
}

type noRefusals struct{}

func (noRefusals) Refused() peer.Refused { return peer.Refused{} }
func (noRefusals) RefusedBy() []string   { return nil }

type countFunc func(event string)

func (f countFunc) Event(name string) { f(name) }
