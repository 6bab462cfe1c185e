package startup

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/platform/host"
)

type bootedFor time.Duration

func (c *bootedFor) Now() lease.Instant { return lease.Instant(*c) }

// With a default node file, each boot on AIX has its own id, which is the same for every caller.
func TestBootIDOnAIX(t *testing.T) {
	dir := t.TempDir()
	boots := func(at string) {
		script := "#!/bin/sh\necho '   .        system boot " + at + "'\n"
		if err := os.WriteFile(filepath.Join(dir, "who"), []byte(script), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	node := func() *config.Node {
		n, err := config.DecodeNode("node.yaml", []byte("system: aix\ncommand_dir: "+dir+"\nstate_dir: "+t.TempDir()))
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	n := node()
	UseSystem(n)
	t.Cleanup(func() { UseSystem(&config.Node{}) })
	clock := bootedFor(time.Minute)
	read := func(n *config.Node) string {
		t.Helper()
		id, err := ReadBootID(t.Context(), n, &clock)
		if err != nil || len(id) < 32 {
			t.Fatalf("%q, %v", id, err)
		}
		return id
	}
	boots("Nov 14 09:01")
	first := read(n)
	if clock += bootedFor(time.Hour); read(n) != first {
		t.Error("another id within a boot: groups that run would be taken for dead")
	}
	if read(node()) == first {
		t.Error("two nodes that were booted in the same minute have one id")
	}
	boots("Nov 14 10:30")
	clock = bootedFor(2 * time.Hour) // later in its boot than any read during the first
	second := read(n)
	if second == first {
		t.Error("another boot has the id of the one before")
	}
	clock = bootedFor(time.Second)
	if read(n) == second {
		t.Error("a second boot in the same minute has the id of the first")
	}
	boots("")
	if _, err := ReadBootID(t.Context(), n, &clock); err == nil || !strings.Contains(err.Error(), "boot_id_file") {
		t.Errorf("a boot that the system does not name: %v", err)
	}
}

func TestEmptyBootIDFileIsRejected(t *testing.T) {
	file := filepath.Join(t.TempDir(), "id")
	if err := os.WriteFile(file, []byte("\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	clock := bootedFor(0)
	if id, err := ReadBootID(t.Context(), &config.Node{BootIDFile: file}, &clock); err == nil {
		t.Errorf("the id is %q", id)
	}
}

// The kernel's own id is unique, so it needs no record.
func TestKernelBootIDIsUsedUnchanged(t *testing.T) {
	if host.OnAIX() {
		t.Skip("AIX has none")
	}
	b, err := host.Here().Boot(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	clock := bootedFor(0)
	if id, err := ReadBootID(t.Context(), &config.Node{}, &clock); err != nil || id != b.Mark {
		t.Errorf("%q, %v, want %q", id, err, b.Mark)
	}
}
