package aix

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	fake "github.com/holdfast-ha/holdfast/test/fake/aix"
)

// reserving returns machines with exclusive reservations, of which the first uses vg0.
func reserving(t *testing.T, n int, question, answer string) []*machine {
	t.Helper()
	ms := machines(t, n)
	for i, m := range ms {
		m.answer(question, answer)
		m.change(func(w *fake.World) {
			w.ODM.Key = uint64(0xa1 + i)
			for _, d := range w.Shared.Disks {
				d.Policy = "PR_exclusive"
			}
		})
	}
	started(t, ms[0].sys.VolumeGroups(), vg(0))
	return ms
}

func (m *machine) take(r executor.Resource) error {
	x := m.sys.VolumeGroups()
	found, err := x.Reservations(m.t.Context(), r)
	if err != nil {
		return err
	}
	return x.Preempt(m.t.Context(), r, found)
}

func (m *machine) writes() bool {
	file := filepath.Join(m.t.TempDir(), "block")
	if err := os.WriteFile(file, []byte("data"), 0o600); err != nil {
		m.t.Fatal(err)
	}
	_, err := m.command("dd", "if="+file, "of=/dev/rlv0")
	return err == nil
}

func (m *machine) holders() string {
	return see(m, func(w *fake.World) string {
		return w.Shared.Disks[pvid(0)].Reserve + " " + w.Shared.Disks[pvid(1)].Reserve
	})
}

func TestPreemptSucceedsOnlyIfTheLoserCannotWrite(t *testing.T) {
	for _, c := range []struct {
		question, answer string
		works            bool
	}{
		{"pr-keys", "decimal", true}, {"pr-keys", "hexadecimal", true}, {"pr-register", "by-itself", true},
		{"pr-register", "not-at-all", false}, {"pr-close", "yes", false},
	} {
		t.Run(c.question+" "+c.answer, func(t *testing.T) {
			t.Parallel()
			ms := reserving(t, 2, c.question, c.answer)
			if !ms[0].writes() {
				t.Fatal("the holder cannot write")
			}
			if err := ms[1].take(vg(0)); (err == nil) != c.works || err == nil && ms[0].writes() {
				t.Errorf("%v; the holders are %s", err, ms[1].holders())
			}
		})
	}
}

func TestNoDiskIsTakenUnlessAllCanBe(t *testing.T) {
	for want, spoil := range map[string]func(w *fake.World){
		"does not answer":        func(w *fake.World) { w.Run.Faults = []*fake.Fault{{Command: "devrsrv", Arg: "hdisk3", Mode: "fail"}} },
		"check its paths":        func(w *fake.World) { w.Shared.Disks[pvid(1)].Missing = []string{"node2"} },
		"has no exclusive":       func(w *fake.World) { w.Shared.Disks[pvid(1)].Reserve = "" },
		"is not set up":          func(w *fake.World) { w.ODM.DiskKeys = map[string]uint64{pvid(1): 0} },
		"does not list the disk": func(w *fake.World) { delete(w.ODM.Disks, "hdisk3") },
		"devrsrv shows \"\"":     func(w *fake.World) { w.Run.Faults = []*fake.Fault{{Command: "devrsrv", Mode: "lie", Text: "hello"}} },
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			ms := reserving(t, 2, "pr-keys", "decimal")
			ms[1].change(spoil)
			if err := ms[1].take(vg(0)); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(ms[1].holders(), "node2") {
				t.Errorf("%v; the holders are %s", err, ms[1].holders())
			}
		})
	}
}

func TestPreemptIsReadBack(t *testing.T) {
	ms := reserving(t, 2, "pr-keys", "decimal")
	ms[1].fault(fake.Fault{Command: "devrsrv", Arg: "-s 5 -r 162 -k 161 -t 2 -l hdisk3", Mode: "lie"})
	if err := ms[1].take(vg(0)); err == nil || !strings.Contains(err.Error(), "hdisk3 is not reserved for this node alone") {
		t.Errorf("%v; the holders are %s", err, ms[1].holders())
	}
}

func TestPreemptFindsADiskThatTheHolderHasAdded(t *testing.T) {
	ms := reserving(t, 2, "pr-keys", "decimal")
	ms[0].change(func(w *fake.World) {
		w.Shared.Disks[pvid(99)], w.ODM.Disks["hdisk99"] = &fake.Disk{Policy: "PR_exclusive"}, pvid(99)
	})
	ms[0].must("extendvg", "vg0", "hdisk99")
	if err := ms[1].take(vg(0)); err == nil || !strings.Contains(err.Error(), pvid(99)) {
		t.Errorf("%v", err)
	}
}

func TestPreemptWorksWithTheLosersOwnKey(t *testing.T) {
	ms := reserving(t, 2, "pr-keys", "decimal")
	ms[1].change(func(w *fake.World) { w.ODM.Key = 0xa1 })
	if err := ms[1].take(vg(0)); err != nil || ms[0].writes() {
		t.Errorf("%v; the holders are %s", err, ms[1].holders())
	}
}

func TestLateOrderDoesNotHitTheNextOwner(t *testing.T) {
	ms := reserving(t, 3, "pr-keys", "decimal")
	late := ms[2].sys.VolumeGroups()
	found, err := late.Reservations(t.Context(), vg(0))
	if err == nil {
		err = ms[1].take(vg(0))
	}
	if err != nil {
		t.Fatal(err)
	}
	if err := late.Preempt(t.Context(), vg(0), found); err == nil || ms[1].holders() != "node2 node2" {
		t.Errorf("%v; the holders are %s", err, ms[1].holders())
	}
}

func TestStartPassesTheReservationOnWithoutClearingIt(t *testing.T) {
	ms := reserving(t, 3, "pr-keys", "decimal")
	if err := ms[1].take(vg(0)); err != nil {
		t.Fatal(err)
	}
	ms[2].fault(fake.Fault{Command: "devrsrv", Arg: "-f", Mode: "fail"})
	r := vg(0)
	r.VolumeGroup.Preempt = true
	if res := ms[2].sys.VolumeGroups().Start(t.Context(), r); res.Status == executor.Running {
		t.Fatal("it has taken the disks without a proof")
	}
	if res := ms[2].sys.VolumeGroups().Start(executor.WithProof(t.Context(), "disks"), r); res.Status != executor.Running {
		t.Fatalf("%+v", res)
	}
	if ms[2].holders() != "node3 node3" || ms[0].writes() || !ms[2].writes() {
		t.Errorf("the holders are %s", ms[2].holders())
	}
}

func TestLoserThatRegistersAgainIsExpelled(t *testing.T) {
	ms := reserving(t, 2, "pr-type", "registrants-only")
	if err := ms[1].take(vg(0)); err != nil { // the loser hangs, so its LVM notices nothing
		t.Fatalf("%v; the holders are %s", err, ms[1].holders())
	}
	if ms[0].change((*fake.World).PathReturns); !ms[0].writes() {
		t.Fatal("the emulator does not admit the loser again")
	}
	if disks, _ := ms[0].sys.VolumeGroups().ExpelOthers(t.Context(), vg(0)); disks != nil {
		t.Errorf("the loser has taken %v", disks)
	}
	for _, want := range []int{2, 0} {
		if disks, err := ms[1].sys.VolumeGroups().ExpelOthers(t.Context(), vg(0)); err != nil || len(disks) != want || ms[0].writes() {
			t.Errorf("%v, %v; the holders are %s", disks, err, ms[1].holders())
		}
	}
}
