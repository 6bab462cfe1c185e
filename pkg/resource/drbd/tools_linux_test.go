package drbd

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/syncs"
)

// These tests use real programs where they are installed. None needs the module.

func program(t *testing.T, name string, args ...string) *exec.Cmd {
	path, err := (&host{}).tool(name)
	if err != nil {
		t.Skip(err)
	}
	return exec.Command(path, args...)
}

func mustRun(t *testing.T, c *exec.Cmd) string {
	t.Helper()
	out, err := c.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v: %s", c, err, out)
	}
	return string(out)
}

// A recorder is a Runner that lists commands, and answers each with a fixed text.
type recorder struct {
	answer string
	lines  []string
}

func (r *recorder) Run(_ context.Context, c executor.Command) executor.Outcome {
	r.lines = append(r.lines, filepath.Base(c.Path)+" "+strings.Join(c.Args, " "))
	return executor.Outcome{Executed: true, Output: r.answer}
}
func (r *recorder) Blocked(executor.Scope) error                { return nil }
func (r *recorder) Unfinished(executor.Scope) []executor.Record { return nil }

func kernelOf(t *testing.T, version string, run Runner) kernel {
	h := &host{runner: run, root: t.TempDir()}
	for _, name := range []string{"/proc/drbd", "/sbin/drbdsetup", "/sbin/drbdmeta"} {
		if err := writeIfChanged(h.path(name), []byte("version: "+version)); err != nil {
			t.Fatal(err)
		}
	}
	return kernel{host: h, Mirror: &executor.Mirror{Name: "shop", Disk: "/dev/vg0/shop",
		Node: "a", Address: "fd00::1", Peer: "b", PeerAddress: "fd00::2"}}
}

// sortedWords makes command lines comparable whose options are in another order.
func sortedWords(line string) string {
	words := strings.Fields(strings.NewReplacer("--force", "", `\`, "").Replace(line))
	words[0] = strings.TrimSuffix(filepath.Base(words[0]), "-84")
	slices.Sort(words)
	return strings.Join(words, " ")
}

func TestCommandsAreThoseOfDrbdadm(t *testing.T) {
	for _, version := range []string{"8.4.11", "9.1.0"} {
		run := &recorder{answer: "exists -\n"}
		k := kernelOf(t, version, run)
		if err := k.up(t.Context(), &Metadata{Format: k.host.metadataFormat(), numbers: numbers{5, 2}}); err != nil {
			t.Fatal(err)
		}
		if err := k.startVerify(t.Context(), status{minor: 7788, peerNumber: 2}); err != nil {
			t.Fatal(err)
		}
		var theirs []string
		for _, args := range [][]string{{"up"}, {"-W--start=0", "verify"}} {
			dry := program(t, "drbdadm", slices.Concat([]string{"--dry-run", "--config-file", k.host.path(includeFile)}, args, []string{"holdfast-shop"})...)
			dry.Env = append(os.Environ(), "DRBD_DRIVER_VERSION_OVERRIDE="+version)
			for line := range strings.Lines(mustRun(t, dry)) {
				theirs = append(theirs, sortedWords(line))
			}
		}
		for _, line := range run.lines[1:] {
			if !slices.Contains(theirs, sortedWords(line)) {
				t.Errorf("%s: drbdadm would not run %s, but:\n%s", version, line, strings.Join(theirs, "\n"))
			}
		}
	}
}

func TestMinorOfAnotherResourceIsAvoided(t *testing.T) {
	k := kernelOf(t, "8.4.11", &recorder{answer: "exists device name:theirs volume:0 minor:7788 disk:UpToDate\n" +
		"exists device name:theirs volume:1 minor:1 disk:UpToDate\nexists -\n"})
	if minor, err := k.freeMinor(t.Context()); err != nil || minor == 7788 {
		t.Errorf("got %d, %v", minor, err)
	}
}

func TestIncompleteStateIsNotTakenForStopped(t *testing.T) {
	if _, err := kernelOf(t, "8.4.11", &recorder{}).status(t.Context()); err == nil {
		t.Error("an empty answer was accepted")
	}
}

func TestContentOfRealDisks(t *testing.T) {
	disk := filepath.Join(t.TempDir(), "disk")
	const size = 400<<20 + 512
	mustRun(t, program(t, "truncate", "--size=419430912", disk))
	mustRun(t, program(t, "mkfs.ext4", "-q", "-O", "^has_journal", disk, "20M"))
	if c, err := readContent(disk); err != nil || c.dataBytes != 20<<20 || c.Metadata != nil {
		t.Errorf("ext4: %+v, %v", c, err)
	}
	for format, args := range map[string][]string{"v08": nil, "v09": {"1"}} {
		if err := erase(disk, size); err != nil {
			t.Fatal(err)
		}
		mustRun(t, program(t, "drbdmeta", append([]string{"--force", "-", format, disk, "internal", "create-md"}, args...)...))
		if c, err := readContent(disk); err != nil || c.Holds != "" || c.Metadata == nil || *c.Metadata != (Metadata{Format: format, New: true, Current: 4}) {
			t.Errorf("%s: %+v, %v", format, c.Metadata, err)
		}
		// 419430400 - 4 KiB for the header - 32 KiB for the activity log - 16 KiB for the bitmap
		dump := mustRun(t, program(t, "drbdmeta", "--force", "-", format, disk, "internal", "dump-md"))
		if size-MetadataBytes(size) != 419377152 || !strings.Contains(dump, "bm_offset 419377152") {
			t.Errorf("%s: the metadata begins at %d, but drbdmeta says:\n%s", format, size-MetadataBytes(size), dump)
		}
	}
}

func TestHandlerWakesTheDaemonAndFails(t *testing.T) {
	k := kernelOf(t, "8.4.11", nil)
	text, err := k.config(1, numbers{})
	_, handler, _ := strings.Cut(string(text), `fence-peer "`)
	handler, _, _ = strings.Cut(handler, `";`)
	rung := make(chan struct{}, 1)
	for _, listening := range []bool{false, true} {
		if listening && err == nil {
			err = system{}.Listen(t.Context(), k.bell(), func() { syncs.Wake(rung) })
		}
		run := exec.Command("/bin/sh", "-c", handler)
		if _ = run.Run(); err != nil || run.ProcessState.ExitCode() != 1 {
			t.Fatalf("%s: %v, %v", handler, run.ProcessState, err)
		}
	}
	<-rung
}
