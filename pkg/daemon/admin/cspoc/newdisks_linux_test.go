package cspoc

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/linux"
)

func TestJudgeDisks(t *testing.T) {
	disks := []string{"/dev/mapper/a", "/dev/mapper/b"}
	free := diskAnswer{Seen: true}
	for _, c := range []struct {
		name    string
		needs   bool
		answers []diskAnswer
		err     error
		want    string
	}{
		{"free everywhere", true, []diskAnswer{free, free}, nil, ""},
		{"not seen where the group never is", false, []diskAnswer{free, {}}, nil, ""},
		{"not seen where it may go", true, []diskAnswer{free, {}}, nil, "does not see /dev/mapper/b"},
		{"in use", false, []diskAnswer{free, {Seen: true, Use: "process 7 (oracle) has it"}}, nil, "node n2: process 7 (oracle) has it"},
		{"silent", false, nil, errors.New("no route"), "does not say whether it uses the disks (no route)"},
		{"half an answer", false, []diskAnswer{free}, nil, "does not say"},
	} {
		err := judgeDisks("n2", c.needs, disks, c.answers, c.err)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

// A real disk (a loop device) is checked for existing data, for use by the definition, and for being open.
func TestUnusedDisks(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("only root may use a loop device")
	}
	dir := t.TempDir()
	file := filepath.Join(dir, "disk")
	if err := errors.Join(os.WriteFile(file, nil, 0o600), os.Truncate(file, 8<<20)); err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command("losetup", "--find", "--show", file).Output()
	if err != nil {
		t.Skip("there are no loop devices here")
	}
	disk := strings.TrimSpace(string(out))
	t.Cleanup(func() { _ = exec.Command("losetup", "--detach", disk).Run() })
	name := filepath.Join(dir, "by-id")
	if err := os.Symlink(disk, name); err != nil {
		t.Fatal(err)
	}
	disks := linux.NewRawDisk(linux.RawDiskOptions{Dir: dir})
	m := newStorage(membertest.New(t, "n1").Member("n1"), &Needs{Worker: diskProber{disks}})
	def := &cluster.Definition{Nodes: []cluster.Node{{Name: "n1"}}}
	g := &cluster.ResourceGroup{Name: "g", Nodes: []string{"n1"}}
	expect := func(want string) {
		t.Helper()
		err := m.unusedDisks(t.Context(), def, g, []string{name})
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%v, wanted %q", err, want)
		}
	}
	expect("")
	def.RawDisks = []cluster.RawDisk{{Name: "redo", Device: disk}}
	expect("is the raw disk redo")
	def.RawDisks = nil
	f, err := os.OpenFile(disk, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	expect("has open for writing")
	f.Close()
	if out, err := exec.Command("mkfs.ext4", "-q", disk).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	expect("there is an ext2, ext3 or ext4 file system")
}

// diskProber is a Worker that probes with one executor.
type diskProber struct{ disks executor.Executor }

func (diskProber) Blocked(executor.Resource) error { return nil }

func (p diskProber) Probe(ctx context.Context, r executor.Resource) (executor.Status, string) {
	res := p.disks.Probe(ctx, r)
	return res.Status, res.Detail
}
