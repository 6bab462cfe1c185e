package resources

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

func TestLimitsSuitAllSizes(t *testing.T) {
	const mib, gib, tib = 1 << 20, 1 << 30, 1 << 40
	for _, c := range []struct {
		u            usage
		before, want string
	}{
		{usage{bytes: room{6 * mib, 100 * mib}}, "", ""},
		{usage{bytes: room{4 * mib, 100 * mib}}, "", lacksSpace},
		{usage{bytes: room{6 * mib, 100 * mib}}, lacksSpace, lacksSpace},
		{usage{bytes: room{8 * mib, 100 * mib}}, lacksSpace, ""},
		{usage{bytes: room{tib, 100 * tib}}, "", ""},
		{usage{bytes: room{400 * gib, 100 * tib}}, "", lacksSpace},
		{usage{bytes: room{gib, 2 * gib}, inodes: room{10, 65536}}, "", lacksInodes},
		{usage{}, lacksSpace, ""},
	} {
		if got := c.u.lacks(c.before); got != c.want {
			t.Errorf("%+v after %q: %q, want %q", c.u, c.before, got, c.want)
		}
	}
}

func TestDirectoryWithoutMountHasNoLimit(t *testing.T) {
	if u, err := usageOf(t.TempDir()); u != (usage{}) || err != nil && !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("%+v, %v", u, err)
	}
}

func fullDisk(string) (usage, error) { return usage{bytes: room{0, 1 << 30}}, nil }

func TestFullFileSystemIsNamedUntilTheGroupRunsAgain(t *testing.T) {
	wk, _ := workerWithDisk(t, state.Instance{State: state.Online, Held: true})
	wk.full.measure = fullDisk
	view := wk.View()
	target, _ := wk.Target(view.Definition, "db", 0)
	if why := wk.nameFull(target, "it failed"); !strings.HasPrefix(why, "/data has almost no free space") || !strings.HasSuffix(why, "it failed") {
		t.Errorf("the reason is %q", why)
	}
	want := func(when, command string) {
		t.Helper()
		if got := wk.fullConcerns(view); command == "" && len(got) > 0 || command != "" && (len(got) != 1 || !strings.Contains(got[0].Command, command)) {
			t.Errorf("%s: %+v", when, got)
		}
	}
	want("online", `OBJECT="file_system data"`)
	view.Definition.Waivers = []cluster.Waiver{{Check: problem.CheckFileSystemRoom, Object: "file_system data"}}
	want("accepted", "")
	if why := wk.nameFull(target, "it failed"); why != "it failed" {
		t.Errorf("although it is full by design, the reason is %q", why)
	}
	view.Definition.Waivers[0].Expires = "2001-01-01"
	g := view.Groups["db"]
	g.Instances, g.Phase = nil, state.PhaseError
	want("failed", "APPLICATIONS=")
	g.Instances = map[string]*state.Instance{"n2": {State: state.Online, Held: true}}
	want("online elsewhere", "")
}

func TestHangingFileSystemIsAskedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var calls atomic.Int32
		hang, end := context.WithCancel(t.Context())
		defer end()
		s, began := shortages{measure: func(string) (usage, error) { calls.Add(1); <-hang.Done(); return usage{}, nil }}, time.Now()
		for range 3 {
			if got := s.lacks("/data", lacksSpace); got != lacksSpace {
				t.Errorf("it lacks %q", got)
			}
		}
		if calls.Load() != 1 || time.Since(began) != measureLimit {
			t.Errorf("%d calls in %v", calls.Load(), time.Since(began))
		}
	})
}
