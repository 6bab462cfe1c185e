//go:build linux

package e2e

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

// versionOfAll returns the version that all programs in a directory print.
func versionOfAll(t *testing.T, dir string) (version string) {
	t.Helper()
	sources, err := filepath.Glob("../../cmd/*")
	check(t, err)
	for _, source := range sources {
		words := strings.Fields(must(t, filepath.Join(dir, filepath.Base(source)), "--version"))
		if len(words) < 2 || words[0] != filepath.Base(source) || version != "" && words[len(words)-1] != version {
			t.Fatalf("%s says %q, and the others %q", source, words, version)
		}
		version = words[len(words)-1]
	}
	return version
}

func TestProgramsPrintOneVersion(t *testing.T) {
	long(t)
	versionOfAll(t, *binDir)
	if _, err := os.Stat("../../.git/HEAD"); err != nil {
		t.Skip("the go command records a version only in a clone, and not in a worktree or an archive")
	}
	dir := t.TempDir()
	must(t, "env", "GOBIN="+dir, "go", "install", "-C", "../..", "-buildvcs=true", "-ldflags=-s -w", "./cmd/...")
	if version := versionOfAll(t, dir); !strings.HasPrefix(version, "v") {
		t.Errorf("after go install, the version is %q", version)
	}
}

func TestPackagesPassLintianAndRpmlint(t *testing.T) {
	long(t)
	needPrograms(t, "lintian", "rpmlint", "cpio")
	haveNFPM(t)
	dist := "DIST=" + t.TempDir()
	must(t, "make", "-s", "-C", "../..", "package-built", "BIN="+*binDir, dist, "PACKAGE_PLATFORMS="+runtime.GOARCH)
	must(t, "make", "-s", "-C", "../..", "lint-packages", dist)
}
