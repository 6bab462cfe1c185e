package postgres

import (
	"context"
	"errors"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// disks stands in for the system's test. Each directory is a disk of its own.
type disks struct{ silent string }

func (d *disks) TestDirectories(_ context.Context, paths []string) (out []executor.DiskTest) {
	for _, path := range paths {
		test := executor.DiskTest{Disk: path, Answer: executor.DiskAnswers}
		if path == d.silent {
			test.Answer = executor.DiskSilent
		}
		out = append(out, test)
	}
	return out
}

func (*disks) EndlessQueuesBelow(context.Context, executor.Resource, []string) []string { return nil }

// knowPlaces waits for the look at the links, which a test of the disks does only briefly.
func (a app) knowPlaces(t *testing.T) {
	a.places(t.Context())
	a.looks.Hold(t.Context(), "places")()
}

func TestDisksOfTheWALAndOfTablespacesAreTested(t *testing.T) {
	a, wal, space := newApp(t, &holder{}), t.TempDir(), t.TempDir()
	data := string(a.dir)
	if err := errors.Join(os.Symlink(wal, data+"/pg_wal"), os.Mkdir(data+"/pg_tblspc", 0o700), os.Symlink(space, data+"/pg_tblspc/16384")); err != nil {
		t.Fatal(err)
	}
	a.o.Disks = &disks{}
	a.knowPlaces(t)
	defer a.looks.Hold(t.Context(), "places")() // from now on the links do not answer
	var got []string
	for _, test := range a.TestDisks(t.Context(), a.r, executor.DiskIdle) {
		got = append(got, test.Disk)
	}
	if !slices.Equal(got, []string{data, wal, space}) {
		t.Errorf("tested were %q", got)
	}
}

func TestPrimaryWithASilentDiskLeavesNoStandbyBehind(t *testing.T) {
	v := pair
	v.Alive, v.Copies = v.Nodes, &copies.Set{Current: v.Nodes, Standbys: map[string]copies.Standby{"b": {State: copies.Running}}}
	for name, c := range map[string]struct {
		silent, names string
		stale         bool
	}{
		"the WAL's disk is silent":         {"/pg_wal", `"b"`, false},
		"it answers":                       {"/other", `"b"`, true},
		"commits have not waited for that": {"/pg_wal", "", true},
	} {
		h := &holder{}
		l, lost := &leader{app: newApp(t, h)}, inStep(304)
		l.r.App.Params["pgdba"], l.o.Disks = "no-such-user", &disks{silent: string(l.dir) + c.silent}
		lost.Senders, lost.Names = nil, c.names
		l.watch.tracker = *soundTracker()
		l.watch.tracker.take(v, lost, c.names, always)
		if err := l.fitStandbys(t.Context(), v, l.server(), false); err != nil || len(h.stale) > 0 != c.stale {
			t.Errorf("%s: left behind are %q, %v", name, h.stale, err)
		}
	}
}

func TestActionThatHangsIsGivenUp(t *testing.T) {
	a := newApp(t, &holder{})
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		disk := make(chan struct{})
		defer close(disk)
		res := a.act(ctx, func(context.Context) executor.Result { <-disk; return executor.Result{Status: executor.Stopped} })
		if res.Status != executor.Unknown || res.Err == nil {
			t.Errorf("%+v", res)
		}
	})
}
