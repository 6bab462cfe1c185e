package drbd

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// These tests let the real drbdmeta write metadata of format v09.

// realNine returns a disk of the node with the number own, which has a bitmap for each peer. The state is that towards the
// first peer, as in drbdadm get-gi: the current generation, the parent, two older ones, and flags.
func realNine(t *testing.T, state string, own int, peers ...int) string {
	disk := filepath.Join(t.TempDir(), "disk")
	meta := func(args ...string) string {
		t.Helper()
		c := program(t, "drbdmeta", append([]string{"--force", "-", "v09", disk, "internal"}, args...)...)
		var complaints strings.Builder
		c.Stderr = &complaints
		out, err := c.Output()
		if err != nil {
			t.Fatalf("%s: %v: %s", c, err, &complaints)
		}
		return string(out)
	}
	mustRun(t, program(t, "truncate", "--size=32M", disk))
	meta("create-md", fmt.Sprint(len(peers)))
	dump := strings.Replace(meta("dump-md"), "node-id -1;", fmt.Sprintf("node-id %d;", own), 1)
	for i, peer := range peers {
		entry := fmt.Sprintf("peer[%d] {\n    bitmap-index ", peer)
		dump = strings.Replace(dump, entry+"-1", entry+fmt.Sprint(i), 1)
	}
	if err := os.WriteFile(disk+".dump", []byte(dump), 0o600); err != nil {
		t.Fatal(err)
	}
	meta("restore-md", disk+".dump")
	meta("set-gi", fmt.Sprint("--node-id=", peers[0]), state)
	return disk
}

// The flags of a disk that is whole and up to date.
const (
	flagsAtRest    = ":1:1:0:0:1:0:0:0"
	flagsPrimary   = ":1:1:1:0:1:0:0:0"
	flagsConnected = ":1:1:0:0:1:0:0:1"
)

func TestRealMetadataOfVersionNine(t *testing.T) {
	for _, c := range []struct {
		state string
		peers []int
		want  Metadata
	}{
		{"A1:B1:0:0" + flagsPrimary, []int{0}, Metadata{Whole: true, Current: 0xa0, Parent: 0xb0, Peers: 1, inUse: true, numbers: numbers{1, 0}}},
		{"A0:0:0:0" + flagsConnected, []int{30}, Metadata{Whole: true, Current: 0xa0, Peers: 1, inUse: true, numbers: numbers{4, 30}}},
		{"A0:A1:0:0" + flagsAtRest, []int{1, 2}, Metadata{Whole: true, Current: 0xa0, Peers: 2, numbers: numbers{0, 1}}},
		{"A0:0:0:0:0:0", []int{1}, Metadata{Current: 0xa0, Peers: 1, numbers: numbers{2, 1}}},
	} {
		found, err := readMetadata(realNine(t, c.state, c.want.numbers.own, c.peers...))
		if err != nil {
			t.Fatal(err)
		}
		if c.want.Format, c.want.history = "v09", found.history; *found != c.want {
			t.Errorf("%s: got %+v, want %+v", c.state, *found, c.want)
		}
	}
}

func TestRealDiskOfVersionNineMustBeTheRecordedCopy(t *testing.T) {
	for _, c := range []struct {
		name, record, state string
		// starts is about a current copy, and kept about a stale one.
		starts, kept bool
	}{
		{"the same", "a0 detached", "A0:0:0:0" + flagsAtRest, true, false},
		{"after a crash", "a0", "A1:0:0:0" + flagsPrimary, true, false},
		{"an unrecorded generation", "a0", "B1:A1:0:0" + flagsPrimary, true, true},
		{"a later one", "a0", "D0:0:B0:A0" + flagsAtRest, true, true},
		{"an earlier one", "b0", "A0:0:90:0" + flagsAtRest, false, true},
		{"another disk", "a0", "F0:E0:D0:C0" + flagsAtRest, false, true},
		{"a primary's snapshot", "a0 detached", "A1:0:0:0" + flagsPrimary, false, true},
		{"a standby's snapshot", "a0 detached", "A0:0:0:0" + flagsConnected, false, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			found, err := readMetadata(realNine(t, c.state, 1, 0))
			if err != nil {
				t.Fatal(err)
			}
			playOn(t, true, func(g *rig, a, b *node) {
				g.format()
				for _, n := range []*node{a, b} {
					g.must(n.SetAttribute("", n.Name, generationAttribute, &copies.Value{Text: c.record}))
				}
				g.edit(func() { g.set.Chosen = "" })
				if err := a.x.mirror(a.r).admit(t.Context(), found); (err == nil) != c.starts {
					t.Errorf("as the current copy: %v", err)
				}
				if err := b.x.mirror(b.r).admit(t.Context(), found); err != nil || b.View("").Copies.IsKept("b") != c.kept {
					t.Errorf("as a stale copy: %v, %+v", err, b.View("").Copies)
				}
			})
		})
	}
}

// A standby with other numbers relies on this.
func TestNewMetadataForgetsNumbersAndGenerations(t *testing.T) {
	disk := realNine(t, "A0:B0:C0:D0"+flagsAtRest, 2, 1, 3)
	run := &recorder{answer: "exists -\n"}
	k := kernelOf(t, "9.2.19", run)
	k.Mirror = &executor.Mirror{Disk: disk}
	if err := k.createMetadata(t.Context()); err != nil {
		t.Fatal(err)
	}
	args := strings.Fields(run.lines[len(run.lines)-1])[1:]
	args[1] = "-" // no device
	mustRun(t, program(t, "drbdmeta", args...))
	if found, err := readMetadata(disk); err != nil || *found != (Metadata{Format: "v09", New: true, Current: 4}) {
		t.Errorf("%+v, %v", found, err)
	}
}
