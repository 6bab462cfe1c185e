//go:build linux

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/test/compat"
)

// beginMixed starts a cluster with a release, and upgrades all members but one. If none is named, the dice choose it.
func beginMixed(t *testing.T, from compat.Release, seed uint64, s setup, released string) *revertRun {
	s.programs = upgradablePrograms(t, from)
	r := beginReverts(t, seed, s)
	if r.released = released; released == "" {
		r.released = r.shuffled(r.nodes...)[0]
	}
	t.Logf("%s runs release %s", r.released, from)
	for _, n := range r.upgraded() {
		r.upgrade(n)
	}
	return r
}

func (r *revertRun) upgraded() []string {
	return slices.DeleteFunc(slices.Clone(r.nodes), func(n string) bool { return n == r.released })
}

// upgrade replaces a member's daemon. Its deadman is replaced at the next boot.
func (r *revertRun) upgrade(node string) {
	var old string // the format alone does not tell the daemons apart if the release has the current one
	r.await("the log knows the released daemon of "+node, func() string {
		if s := r.stateOf(node); s != nil {
			old = s.Node(node).Version
		}
		return lacks(old != "", "it does not")
	})
	check(r.t, os.WriteFile(filepath.Join(r.setup.programs, "upgraded-"+node), nil, 0o644))
	r.killDaemons(node)
	r.await("the log knows the new daemon of "+node, func() string {
		s := r.stateOf(node)
		return lacks(s != nil && s.Node(node).Format == state.Format && s.Node(node).Version != old, "it does not")
	})
	r.whole()
}

// upgradablePrograms returns a directory in which each node finds the release's daemons, until the file upgraded-NODE is
// there.
func upgradablePrograms(t *testing.T, r compat.Release) string {
	dir := t.TempDir()
	must(t, "cp", "-a", *binDir+"/.", dir)
	must(t, "cp", "-a", releasedDaemons(t, r), dir+"/released")
	check(t, os.Mkdir(dir+"/current", 0o755))
	for _, name := range daemons {
		check(t, os.Rename(filepath.Join(dir, name), filepath.Join(dir, "current", name)))
		script := fmt.Sprintf("#!/bin/sh\n[ -e %s$(hostname) ] && exec %s \"$@\"\nexec %s \"$@\"\n",
			program("upgraded-"), program("current/"+name), program("released/"+name))
		check(t, os.WriteFile(filepath.Join(dir, name), []byte(script), 0o755))
	}
	return dir
}

var (
	daemons         = []string{"clstrmgrd", "clworker", "cldeadman"}
	buildingDaemons sync.Mutex
)

// releasedDaemons returns a directory with the daemons of a release. They are built once for each checkout.
func releasedDaemons(t *testing.T, r compat.Release) string {
	if why := r.Missing(t); why != "" {
		t.Skip(why)
	}
	buildingDaemons.Lock()
	defer buildingDaemons.Unlock()
	dir, err := filepath.Abs("../../.cache/daemons-" + r.String() + "-" + runtime.GOARCH)
	check(t, err)
	if isThere(dir) {
		return dir
	}
	work := t.TempDir()
	check(t, os.WriteFile(filepath.Join(work, "source.tar"), r.Archive(t), 0o600))
	must(t, "tar", "-x", "-f", filepath.Join(work, "source.tar"), "-C", work)
	ready := fmt.Sprint(dir, ".", os.Getpid()) // another test binary may do the same, so only complete directories get the name
	build := []string{"build", "-C", work, "-trimpath", "-o", ready + "/"}
	for _, name := range daemons {
		build = append(build, "./cmd/"+name)
	}
	must(t, "go", build...)
	if os.Rename(ready, dir) != nil {
		check(t, os.RemoveAll(ready))
	}
	return dir
}

var entryFormat = regexp.MustCompile(`"format":(\d+),"command"`)

// newestFormatOf returns the newest format among the entries in the node's on-disk log.
func (w *world) newestFormatOf(node string) (newest int) {
	log, err := os.ReadFile(w.NodePath(node, "lib", "raft/raft.db"))
	check(w.t, err)
	for _, found := range entryFormat.FindAllSubmatch(log, -1) {
		format, err := strconv.Atoi(string(found[1]))
		check(w.t, err)
		newest = max(newest, format)
	}
	return newest
}

func (w *world) storesOnly(format int) {
	for _, n := range w.nodes {
		if newest := w.newestFormatOf(n); newest == 0 || newest > format {
			w.t.Errorf("the log of %s has format %d, but the release reads only up to %d", n, newest, format)
		}
	}
}
