package preflight

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/ondisk"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

func TestRepositoryUnderAnotherNameIsUnsafe(t *testing.T) {
	dir := t.TempDir()
	image, link := filepath.Join(dir, "image"), filepath.Join(dir, "link")
	if err := os.WriteFile(image, make([]byte, 1<<20), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(image, link); err != nil {
		t.Fatal(err)
	}
	d := &cluster.Definition{Nodes: []cluster.Node{{Name: "a"}}, FileSystems: []cluster.FileSystem{{Name: "fs", Device: link, MountPoint: t.TempDir()}},
		ResourceGroups: []cluster.ResourceGroup{{Name: "g", Nodes: []string{"a"}, FileSystems: []string{"fs"}}}}
	check := func() report {
		return checkNode(t.Context(), request{Definition: d, Group: "g", Node: "a"}, executor.Registry{}, nil)
	}
	if r := check(); !r.Disks[link].Blank {
		t.Errorf("the disk is not found blank: %+v", r)
	}
	d.Repositories = []cluster.Repository{{Name: "repo", Device: image}}
	if r := check(); len(r.Steps) != 1 || !r.Steps[0].Unsafe || r.Disks[link].Blank {
		t.Errorf("got %+v, want one unsafe step and no offer to format", r)
	}
}

func TestFileSystemWithFilesIsNotFresh(t *testing.T) {
	if _, err := os.Stat("/sbin/mkfs.ext2"); err != nil {
		t.Skip("needs mkfs.ext2")
	}
	files := t.TempDir()
	for _, wantFresh := range []bool{true, false} {
		image := filepath.Join(t.TempDir(), "image")
		if out, err := exec.CommandContext(t.Context(), "/sbin/mkfs.ext2", "-q", "-d", files, image, "4M").CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		if c, _, err := ondisk.Read(image); err != nil || c.Blank || c.NoFiles != wantFresh {
			t.Errorf("got %+v, %v; want fresh %v", c, err, wantFresh)
		}
		if err := os.WriteFile(filepath.Join(files, "data"), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func TestRootOwnerIsReadWithoutMounting(t *testing.T) {
	dir := t.TempDir()
	prototype := filepath.Join(dir, "prototype")
	if err := os.WriteFile(prototype, []byte("none\n0 0\nd--755 70777 888\n$\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, command := range map[string][]string{
		"ext2 with small blocks": {"/sbin/mkfs.ext2", "-q", "-b", "1024", "-E", "root_owner=70777:888"},
		"ext4":                   {"/sbin/mkfs.ext4", "-q", "-b", "4096", "-E", "root_owner=70777:888"},
		"xfs":                    {"/sbin/mkfs.xfs", "-q", "-p", prototype},
	} {
		t.Run(name, func(t *testing.T) {
			if _, err := os.Stat(command[0]); err != nil {
				t.Skip("needs " + command[0])
			}
			image := filepath.Join(t.TempDir(), "image")
			if err := errors.Join(os.WriteFile(image, nil, 0o600), os.Truncate(image, 300<<20)); err != nil {
				t.Fatal(err)
			}
			if _, got, _ := ondisk.Read(image); got != nil {
				t.Errorf("a blank disk has the owner %+v", got)
			}
			if out, err := exec.CommandContext(t.Context(), command[0], append(command[1:], image)...).CombinedOutput(); err != nil {
				t.Fatalf("%v: %s", err, out)
			}
			_, got, _ := ondisk.Read(image)
			if got == nil || got.UID != "70777" || got.GID != "888" || got.Permissions == 0 {
				t.Fatalf("got %+v", got)
			}
			if changed := time.Unix(got.Changed, 0); time.Since(changed).Abs() > 24*time.Hour {
				t.Errorf("the new top directory has the time %v", changed)
			}
		})
	}
}

func TestFailedCopyIsRecognizedAndCanBeCompleted(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root may mount")
	}
	image, source := filepath.Join(t.TempDir(), "image"), t.TempDir()
	large := filepath.Join(source, "large")
	run := func(script string) string {
		t.Helper()
		command := exec.CommandContext(t.Context(), "unshare", "--mount", "sh", "-c", script)
		command.Env = append(os.Environ(), "TMPDIR="+t.TempDir(), "PATH="+os.Getenv("PATH")+":/sbin")
		out, err := command.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v: %s", script, err, out)
		}
		return string(out)
	}
	command := moveCommand(image, source)
	copyAndWant := func(text string, unfinished bool) {
		t.Helper()
		if out := run(command); !strings.Contains(out, text) {
			t.Fatalf("want %q, got %s", text, out)
		}
		if _, top, _ := ondisk.Read(image); top == nil || (top.Permissions == 0) != unfinished {
			t.Fatalf("after %q the top directory is %+v", text, top)
		}
	}
	run("mkfs.ext4 -q " + image + " 8M && yes | head -c 16M >" + large)
	copyAndWant("STOP", true)
	run("echo small >" + large)
	copyAndWant("The copy is complete.\nThe original is now in "+source+".old", false)
	run("grep small " + source + ".old/large && test -d " + source + " -a ! -e " + large)
	copyAndWant("already been made", false)
	run("rm -r " + source + ".old && echo other >" + large)
	copyAndWant("no complete copy", false) // a complete copy is never overwritten
	run("grep other " + large)
}

func TestLocalDataNamesTheProcessThatUsesIt(t *testing.T) {
	dir := t.TempDir()
	f, err := os.Create(filepath.Join(dir, "table"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if l := readLocalData(t.Context(), dir); l.Files != 1 || l.Process == "" {
		t.Errorf("got %+v, want one file that is in use", l)
	}
}
