package proc

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/prometheus/procfs"
)

func TestOwnProcessIsReadAsProcfsReadsIt(t *testing.T) {
	if pids, err := System.PIDs(); !slices.Contains(pids, os.Getpid()) {
		t.Errorf("%v, %v", pids, err)
	}
	self, _ := procfs.Self()
	want, err := self.Stat()
	if got := System.Stat(self.PID); err != nil || !got.Alive || got.Command != want.Comm || got.Parent != want.PPID || got.Started != want.Starttime {
		t.Errorf("got %+v, want %+v (%v)", got, want, err)
	}
	if _, err := Table(t.TempDir() + "/missing").PIDs(); err == nil {
		t.Error("a table that cannot be read counts as empty")
	}
}

func TestOddNamesAndEndedProcesses(t *testing.T) {
	for text, want := range map[string]Stat{"": {}, "7 (a": {}, "7 (a) Z 1": {Command: "a", Parent: 1}, "7 (a) Z (b) S 2": {Command: "a) Z (b", Alive: true, Parent: 2}} {
		if got := ParseStat(text); got != want {
			t.Errorf("%q: %+v", text, got)
		}
	}
}

func TestSocketsOfDatagramClientsAreNoServers(t *testing.T) {
	dir := t.TempDir()
	socket := func(local, remote string, inode int) string {
		return fmt.Sprintf(" 1: %s %s 07 00000000:00000000 00:00000000 00000000 0 0 %d 2 0000000000000000 0\n", local, remote, inode)
	}
	for name, text := range map[string]string{
		"sys/net/ipv4/ip_local_port_range": "9000\t40000\n",
		"net/udp": "sl local_address\n" + socket("00000000:0035", "00000000:0000", 1) + socket("00000000:2710", "00000000:0000", 2) +
			socket("00000000:C350", "00000000:0000", 3) + socket("00000000:007B", "0A0A0A0A:007B", 4),
	} {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := Table(dir).DatagramServers(); err != nil || !slices.Equal(got, []uint32{1, 3}) {
		t.Errorf("got %v (%v), want the sockets of ports 53 and 50000", got, err)
	}
}
