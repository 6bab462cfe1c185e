package compat

import (
	"bytes"
	"fmt"
	"os/exec"
	"testing"
)

// A Release is a commit whose programs and data are in use.
type Release struct {
	Name   string // as the documentation calls it
	Commit string
	Format int // the newest log format that it understands
}

// The releases.
var (
	First  = Release{"38ff65e", "38ff65ebe524cc075b8731ecbca4759c726d9408", 8}
	Second = Release{"c3489eb", "c3489ebf7ff605aea722d09009b4c4748b626452", 9}
	Third  = Release{"2439e28b", "2439e28b85de2117f4998d4018ea15818f0f7a96", 10}
	Fourth = Release{"4f6b9466", "4f6b9466b9c68db34fd99a502f34ed09fb15086f", 11}
	Fifth  = Release{"bce3a645", "bce3a645394ed8197af651a8f317c26a156a9907", 12}
	Sixth  = Release{"244cac90", "244cac90a78a92a9a3786b6cc7025bc2da311f6a", 13}
)

// Releases lists all releases, oldest first.
var Releases = []Release{First, Second, Third, Fourth, Fifth, Sixth}

// Newest returns the last release.
func Newest() Release { return Releases[len(Releases)-1] }

// String returns the release's name.
func (r Release) String() string { return r.Name }

// Missing returns "" if the checkout has the release's commit, and otherwise a line that says what is skipped. The test
// must run two directories below the root of the checkout.
func (r Release) Missing(t *testing.T) string {
	if _, err := git(t, "cat-file", "-e", r.Commit+"^{commit}"); err != nil {
		return fmt.Sprintf("left out: the comparison with release %s: this checkout lacks its commit (a shallow clone? git fetch --unshallow)", r)
	}
	return ""
}

// Archive returns a tar archive of the release's sources: all of them, or those below the given paths. It skips the
// test if the release is Missing.
func (r Release) Archive(t *testing.T, paths ...string) []byte {
	t.Helper()
	if why := r.Missing(t); why != "" {
		t.Skip(why)
	}
	out, err := git(t, append([]string{"archive", r.Commit}, paths...)...)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func git(t *testing.T, args ...string) ([]byte, error) {
	// In CI the checkout may belong to another user.
	cmd := exec.CommandContext(t.Context(), "git", append([]string{"-c", "safe.directory=*", "-C", "../.."}, args...)...)
	var errs bytes.Buffer
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("git %s: %w: %s", args[0], err, &errs)
	}
	return out, nil
}
