package main

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/config"
)

// Pipes that nobody reads stand in for a stalled log disk and a stalled journal.
func TestStalledLogOrJournalDoesNotBlock(t *testing.T) {
	node := &config.Node{LogDir: t.TempDir()}
	path := filepath.Join(node.LogDir, "log", "debug")
	if os.Mkdir(filepath.Dir(path), 0o700) != nil || syscall.Mkfifo(path, 0o600) != nil {
		t.Fatal("cannot make the FIFO")
	}
	disk, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer disk.Close()
	journal, stderr := io.Pipe()
	defer journal.Close()
	log, err := openLog(node, "debug", stderr)
	if err != nil {
		t.Fatal(err)
	}
	for range 3000 {
		log.Info("a line", "text", strings.Repeat("x", 1000))
		fmt.Fprintln(log.stderr, "a line")
	}
	log.flush(exitLimit)
	for lines := bufio.NewScanner(disk); lines.Scan(); {
		if strings.Contains(lines.Text(), "lines were dropped here") {
			return
		}
	}
	t.Error("the log does not tell of its gap")
}
