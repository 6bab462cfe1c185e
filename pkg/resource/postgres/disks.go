package postgres

import (
	"context"
	"path/filepath"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
)

const (
	// linksLimit is how long a test waits to learn where the data lies now.
	linksLimit = 200 * time.Millisecond
	// walLimit is how long the WAL's disk may keep the primary from going on without a standby, at each step.
	walLimit = time.Second
)

// TestDisks implements executor.DiskTester for the disks of this node's copy, in either role.
func (x *Applications) TestDisks(ctx context.Context, r executor.Resource, _ executor.DiskUse) (found []executor.DiskTest) {
	ctx, a := x.enter(ctx, r)
	defer pgserver.CatchPanic(ctx, func(err error) {
		found = []executor.DiskTest{{Disk: "of " + string(a.dir), Answer: executor.DiskUntested, Why: err.Error()}}
	})
	if x.o.Disks == nil {
		return nil
	}
	return x.o.Disks.TestDirectories(ctx, a.places(ctx).All())
}

// EndlessQueues implements executor.Queuer.
func (x *Applications) EndlessQueues(ctx context.Context, r executor.Resource) []string {
	ctx, a := x.enter(ctx, r)
	defer pgserver.CatchPanic(ctx, nil)
	if x.o.Disks == nil {
		return nil
	}
	return x.o.Disks.EndlessQueuesBelow(ctx, r, a.places(ctx).All())
}

// places returns where the copy lies. The links are on the very disk that may hang, so the last answer stands meanwhile.
func (a app) places(ctx context.Context) pgserver.Places {
	ctx, cancel := context.WithTimeout(ctx, linksLimit)
	defer cancel()
	_ = a.looks.Do(ctx, "places", func() error {
		defer pgserver.CatchPanic(ctx, nil)
		found := a.dir.Places()
		a.lastPlaces.Store(&found)
		return nil
	})
	if p := a.lastPlaces.Load(); p != nil {
		return *p
	}
	return pgserver.Places{Data: string(a.dir), WAL: filepath.Join(string(a.dir), "pg_wal")}
}

// cannotCommit reports whether the disk of the WAL is silent.
func (a app) cannotCommit(ctx context.Context) bool {
	if a.o.Disks == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, walLimit)
	defer cancel()
	return slices.ContainsFunc(a.o.Disks.TestDirectories(ctx, []string{a.places(ctx).WAL}), func(t executor.DiskTest) bool {
		return t.Answer == executor.DiskSilent
	})
}
