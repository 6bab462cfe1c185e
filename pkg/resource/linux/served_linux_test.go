package linux

import (
	"bytes"
	"context"
	"errors"
	"os"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	fake "github.com/holdfast-ha/holdfast/test/fake/lvm"
)

func expecting(t *testing.T, id string) context.Context {
	t.Helper()
	if id == "" {
		t.Fatal("the data has no identity")
	}
	return executor.WithExpected(t.Context(), executor.Expected{ID: id})
}

func mustRefuseData(t *testing.T, res executor.Result) {
	t.Helper()
	if _, other := errors.AsType[*executor.OtherDataError](res.Err); !other || res.Status != executor.Stopped {
		t.Errorf("a start on other data: %+v", res)
	}
}

func TestOtherFileSystemIsNeitherCheckedNorMounted(t *testing.T) {
	needLoop(t)
	dir := t.TempDir()
	right, other, blank, name := image(t, dir, "right"), image(t, dir, "other"), dir+"/blank", dir+"/name"
	check(t, os.WriteFile(blank, make([]byte, 4<<20), 0o600))
	link := func(to string) {
		_ = os.Remove(name)
		check(t, os.Symlink(to, name))
	}
	link(right)
	r := fileSystem("fs", name, dir+"/mnt", "ext4", "loop")
	x := started(t, r)
	id := x.Identify(t.Context(), r)
	if link(other); x.Identify(t.Context(), r) != id {
		t.Error("the identity follows the name, and not the mount")
	}
	check(t, x.Stop(t.Context(), r).Err)
	if now := x.Identify(t.Context(), r); now != "" {
		t.Errorf("nothing is mounted, but the identity is %s", now)
	}
	for _, wrong := range []string{other, blank} {
		link(wrong)
		before, _ := os.ReadFile(wrong)
		mustRefuseData(t, x.Start(expecting(t, id), r))
		if after, _ := os.ReadFile(wrong); len(before) == 0 || !bytes.Equal(before, after) {
			t.Errorf("%s was written to", wrong)
		}
	}
	link(right)
	check(t, x.Start(expecting(t, id), r).Err)
}

func TestOtherVolumeGroupIsNotTakenOver(t *testing.T) {
	hosts, r := lvmHosts(t, 2), lvmGroup(0)
	n1, n2 := hosts[0], hosts[1]
	check(t, n1.x.Start(t.Context(), r).Err)
	ctx := expecting(t, n1.x.Identify(t.Context(), r))
	check(t, n1.x.Stop(ctx, r).Err)
	check(t, n1.x.Start(ctx, r).Err)
	check(t, n1.x.Stop(ctx, r).Err)

	n1.group(0, func(g *fake.Group) { g.UUID = "another" + g.UUID[7:] })
	mustRefuseData(t, n2.x.Start(ctx, r))
	n1.group(0, func(g *fake.Group) {
		if g.SystemID != "n1" {
			t.Errorf("its system id has become %s", g.SystemID)
		}
	})
}
