package mountset

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

var vg = executor.Resource{Name: "vg", Group: "rg"}

func member(point string, mounted bool) Member {
	m := Member{Resource: vg, Mounted: mounted}
	m.FileSystem = &cluster.FileSystem{Name: point, MountPoint: point}
	return m
}

// mounts returns what Mount mounts. Once /db is mounted, /db/link leads to /z.
func mounts(ctx context.Context, k *Keeper, own []Member, others ...Member) (points []string) {
	_ = k.Mount(ctx, vg, own, others, func(f *cluster.FileSystem) string {
		if slices.Contains(points, "/db") {
			return strings.Replace(f.MountPoint, "/db/link", "/z", 1)
		}
		return f.MountPoint
	}, func(r executor.Resource) error {
		points = append(points, r.FileSystem.MountPoint)
		return nil
	})
	return points
}

func sees(t *testing.T, k *Keeper, status executor.Status, err error, members ...Member) {
	t.Helper()
	res := k.Watch(vg, append(members, member("/home", true)), executor.Result{Status: executor.Running})
	if res.Status != status || !errors.Is(res.Err, err) {
		t.Errorf("%+v, want %s and %v", res, status, err)
	}
}

func TestOrderFollowsLinksThatAMountBrings(t *testing.T) {
	got := mounts(t.Context(), NewKeeper(nil, nil), []Member{member("/db/link/x", false)}, member("/z", false), member("/d", false), member("/db", false))
	if !slices.Equal(got, []string{"/db", "/z", "/db/link/x"}) {
		t.Error(got)
	}
}

func TestFileSystemIsWatchedFromItsMountToItsRemoval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, dir := NewKeeper(nil, nil), t.TempDir()
		off := member(dir, false)
		sees(t, k, executor.Running, nil)
		sees(t, k, executor.Running, nil, off)
		sees(t, k, executor.Running, nil, member(dir, true))
		sees(t, k, executor.Degraded, executor.ErrUnmounted, off)
		time.Sleep(Grace)
		sees(t, k, executor.Stopped, executor.ErrUnmounted, off)
		if got := mounts(executor.WithPutBack(t.Context()), k, []Member{off, member("/new", false)}); !slices.Equal(got, []string{dir}) {
			t.Errorf("put back: %v", got)
		}
		off.Lingers = true
		sees(t, k, executor.Stopped, nil, off)
		sees(t, k, executor.Running, nil)
	})
}

func TestUpgradeStopsNothingForAFileSystemThatMayBeNew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, list := NewKeeper(nil, nil), []Member{member(t.TempDir(), false), member(t.TempDir(), false)}
		if err := os.WriteFile(list[1].FileSystem.MountPoint+"/file", nil, 0o600); err != nil {
			t.Fatal(err)
		}
		sees(t, k, executor.Degraded, executor.ErrUnmounted, list...)
		time.Sleep(Grace)
		sees(t, k, executor.Stopped, executor.ErrUnmounted, list...)
		if got := mounts(executor.WithPutBack(t.Context()), k, list); !slices.Equal(got, []string{list[0].FileSystem.MountPoint}) {
			t.Errorf("put back: %v", got)
		}
		sees(t, k, executor.Degraded, nil, list...) // the mount has failed
	})
}

func TestOneFailedMountKeepsOnlyItsInnerOnesAway(t *testing.T) {
	k, list := NewKeeper(nil, nil), []Member{member("/a", false), member("/a/in", false), member("/b", false)}
	mounts(t.Context(), k, list)
	var tried []string
	err := k.Mount(executor.WithPutBack(t.Context()), vg, list, nil, func(f *cluster.FileSystem) string { return f.MountPoint },
		func(r executor.Resource) error {
			if tried = append(tried, r.FileSystem.MountPoint); r.FileSystem.MountPoint == "/a" {
				return os.ErrInvalid
			}
			return nil
		})
	if !errors.Is(err, os.ErrInvalid) || !slices.Equal(tried, []string{"/a", "/b"}) {
		t.Errorf("tried %v: %v", tried, err)
	}
}

func TestOldFilesBeneathLeaveTimeForARemoval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, dir := NewKeeper(nil, nil), t.TempDir()
		write := func(when time.Time) {
			file := dir + "/file"
			if err := errors.Join(os.WriteFile(file, nil, 0o600), os.Chtimes(file, when, when), os.Chtimes(dir, when, when)); err != nil {
				t.Fatal(err)
			}
		}
		write(time.Now().Add(-time.Hour))
		sees(t, k, executor.Running, nil, member(dir, true))
		sees(t, k, executor.Degraded, executor.ErrUnmounted, member(dir, false))
		time.Sleep(Grace)
		sees(t, k, executor.Stopped, nil, member(dir, false))
		sees(t, k, executor.Running, nil, member(dir, true))
		write(time.Now())
		sees(t, k, executor.Stopped, nil, member(dir, false))
	})
}

func TestExportedFileSystemIsNeeded(t *testing.T) {
	r := vg
	r.Definition = &cluster.Definition{NFSExports: []cluster.NFSExport{{Name: "e", Directory: "/a/pub"}},
		ResourceGroups: []cluster.ResourceGroup{{Name: vg.Group, NFSExports: []string{"e"}}}}
	for point, want := range map[string]bool{"/a": true, "/a/pub": true, "/a/p": false, "/b": false} {
		if err := unmountedError(r, []string{point}); errors.Is(err, executor.ErrExportUnmounted) != want {
			t.Errorf("%s: %v", point, err)
		}
	}
}
