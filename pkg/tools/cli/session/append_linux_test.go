package session

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// A pipe that nobody reads stands for the stalled disk. The call returns, and its line arrives later.
func TestStalledLogDoesNotBlockCommand(t *testing.T) {
	path := filepath.Join(t.TempDir(), "clutils.log")
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	log, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	const getPipeSize = 1032 // F_GETPIPE_SZ
	room, _, errno := syscall.Syscall(syscall.SYS_FCNTL, log.Fd(), getPipeSize, 0)
	if errno != 0 {
		t.Fatal(errno)
	}
	if _, err := log.Write(make([]byte, room)); err != nil {
		t.Fatal(err)
	}
	if err := appendLine(path, "start\n"); err != nil {
		t.Fatal(err)
	}
	got := make([]byte, int(room)+len("start\n"))
	if _, err := io.ReadFull(log, got); err != nil || !strings.HasSuffix(string(got), "start\n") {
		t.Errorf("the line did not arrive after the stall: %v", err)
	}
}
