package arming

import (
	"os"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
)

// The note about a reset survives a reboot, and an unreadable note is ignored.
func TestResetNote(t *testing.T) {
	dir := t.TempDir()
	own := membertest.New(t, "n1").Member("n1")
	open := func(boot string) *notes { return openNotes(own, dir, boot) }
	if m := open("b1"); m.former != (resetNote{}) || m.why != "" {
		t.Errorf("without a note: %+v", m.former)
	}
	if err := open("b1").write("the lease ran out"); err != nil {
		t.Fatal(err)
	}
	if m := open("b1"); m.former != (resetNote{}) || m.why != "the lease ran out" {
		t.Errorf("in the same boot: %+v, %q", m.former, m.why)
	}
	if m := open("b2"); m.former != (resetNote{"b1", "the lease ran out"}) || m.why != "" || !m.old {
		t.Errorf("in the next boot: %+v", m.former)
	}
	m := open("b2")
	for range 2 {
		if err := m.write(""); err != nil {
			t.Fatal(err)
		}
	}
	if m := open("b3"); m.former != (resetNote{}) {
		t.Errorf("after it was taken away: %+v", m.former)
	}
	if err := os.WriteFile(m.file(), []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	if m := open("b3"); m.former != (resetNote{}) || m.why != "" {
		t.Errorf("a damaged note: %+v", m.former)
	}
}
