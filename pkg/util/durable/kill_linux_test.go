package durable_test

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// TestMain lets the test binary act as a daemon that writes promises until it is killed.
func TestMain(m *testing.M) {
	if path := os.Getenv("HOLDFAST_TEST_PROMISES"); path != "" {
		promise(path)
	}
	os.Exit(m.Run())
}

// After this promise the writer waits for the end of its input, and the test fills the disk.
const pauseAfter = 5

func promise(path string) {
	for i := 1; ; i++ {
		if err := durable.Write(path, fmt.Appendf(nil, "%d %04000d", i, i), 0o600); err != nil {
			fmt.Println("full")
			os.Exit(0)
		}
		fmt.Println(i)
		if i == pauseAfter {
			_, _ = io.Copy(io.Discard, os.Stdin)
		}
	}
}

// The disk fills up while promises are being written, and the writer is killed at a random moment. The file is always
// intact, and holds either the newest promise reported as written or the next one.
func TestAcknowledgedWritesSurviveKillOnFullDisk(t *testing.T) {
	dir := disk(t, "ext4", 32)
	path := filepath.Join(dir, "promise")
	used := 0
	for round := range 12 {
		if err := durable.Reserve(dir, 4<<20); err != nil {
			t.Fatal(err)
		}
		cmd := exec.CommandContext(t.Context(), os.Args[0])
		cmd.Env = append(os.Environ(), "HOLDFAST_TEST_PROMISES="+path)
		pause, err := cmd.StdinPipe()
		if err != nil {
			t.Fatal(err)
		}
		out, err := cmd.StdoutPipe()
		if err == nil {
			err = cmd.Start()
		}
		if err != nil {
			t.Fatal(err)
		}
		lines, last := bufio.NewScanner(out), 0
		for lines.Scan() {
			if lines.Text() == "full" {
				break
			}
			if _, err := fmt.Sscan(lines.Text(), &last); err != nil {
				t.Fatal(err)
			}
			if last == pauseAfter {
				// A writer that goes on meanwhile can pass the point of its death before the disk is full. So it
				// does that only in every second round.
				if round%2 == 1 {
					_ = pause.Close()
				}
				stuff(t, dir)
				_ = pause.Close()
			}
			if last == 8+round {
				_ = cmd.Process.Kill()
			}
		}
		_ = cmd.Wait()
		if durable.Reserved(dir) < 4<<20 {
			used++
		}
		text, err := os.ReadFile(path)
		whole := func(n int) bool { return string(text) == fmt.Sprintf("%d %04000d", n, n) }
		if err != nil || !whole(last) && !whole(last+1) {
			t.Fatalf("round %d: promise %d was reported, the file says %.20q (%d bytes), %v", round, last, text, len(text), err)
		}
		left, _ := filepath.Glob(filepath.Join(dir, ".new-*"))
		for _, f := range append(left, filepath.Join(dir, "stuff")) {
			if err := os.Remove(f); err != nil && !strings.HasSuffix(f, "stuff") {
				t.Fatal(err)
			}
		}
	}
	if used == 0 {
		t.Error("the disk was never full")
	}
}
