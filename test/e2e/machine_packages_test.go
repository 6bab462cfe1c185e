//go:build linux

package e2e

import (
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"testing"

	"github.com/holdfast-ha/holdfast/test/compat"
)

// This file builds the packages that machines install: those of the programs under test, and those of the releases that
// people upgrade from.

// The versions that the packages are given here, and the directories below /mnt/outside in which the machines find them.
const (
	oldVersion = "1.0.0"
	newVersion = "1.1.0"
)

var nfpm sync.Once

// haveNFPM installs the packaging tool, once for all tests.
func haveNFPM(t testing.TB) {
	t.Helper()
	nfpm.Do(func() { must(t, "make", "-s", "-C", "../..", "nfpm") })
}

// newPackages builds the packages of the programs under test, and hands them to the machines.
func newPackages(t testing.TB, all ...*machine) {
	t.Helper()
	haveNFPM(t)
	dir := t.TempDir()
	must(t, "make", "-s", "-C", "../..", "package-built", "BIN="+*binDir, "DIST="+dir, "PACKAGE_VERSION="+newVersion, "PACKAGE_PLATFORMS="+runtime.GOARCH, "FORMATS=deb")
	handOver(t, dir, newVersion, all)
}

func handOver(t testing.TB, dir, version string, all []*machine) {
	t.Helper()
	for _, m := range all {
		must(t, "cp", "-a", dir, filepath.Join(m.dir, "outside", version))
	}
}

// oldPackages hands the packages of a release to the machines. They are built once per checkout, with the installed Go.
// If the checkout lacks the release, it hands over the new packages under the old version number and returns false.
func oldPackages(t *testing.T, r compat.Release, all ...*machine) (genuine bool) {
	t.Helper()
	haveNFPM(t)
	cache, err := filepath.Abs("../../.cache")
	check(t, err)
	dist := filepath.Join(cache, "released-"+r.String()+"-"+runtime.GOARCH)
	if _, err := os.Stat(dist); err == nil {
		handOver(t, dist, oldVersion, all)
		return true
	}
	work := t.TempDir()
	packages := []string{"DIST=" + work + "/dist", "PACKAGE_VERSION=" + oldVersion, "PACKAGE_PLATFORMS=" + runtime.GOARCH, "FORMATS=deb"}
	if why := r.Missing(t); why != "" {
		t.Logf("%s; the old version is today's code under another number", why)
		must(t, "make", append([]string{"-s", "-C", "../..", "package-built", "BIN=" + *binDir}, packages...)...)
		handOver(t, work+"/dist", oldVersion, all)
		return false
	}
	nfpms, err := filepath.Glob(filepath.Join(cache, "nfpm-*"))
	if err != nil || len(nfpms) == 0 {
		t.Fatalf("there is no nfpm in %s: %v", cache, err)
	}
	check(t, os.WriteFile(filepath.Join(work, "source.tar"), r.Archive(t), 0o600))
	must(t, "tar", "-x", "-f", filepath.Join(work, "source.tar"), "-C", work)
	must(t, "make", append([]string{"-s", "-C", work, "packages", "CACHE=" + work + "/.cache", "NFPM=" + nfpms[0], "VERSION=" + r.String(),
		"RELEASE_GO=local"}, packages...)...)
	ready := dist + ".new" // another test binary may do the same, so only complete directories get the name
	must(t, "sh", "-c", `rm -rf "$1.$$" && cp -a "$2" "$1.$$" && { mv -T "$1.$$" "$3" 2>/dev/null || rm -rf "$1.$$"; }`, "sh", ready, work+"/dist", dist)
	handOver(t, dist, oldVersion, all)
	return true
}
