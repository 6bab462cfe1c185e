package compat

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

// keyList names each stored key with its format. TestStoredKeys in package state keeps it complete.
const keyList = "pkg/core/state/testdata/keys.txt"

// releasedKeyList is where the last release has it.
const releasedKeyList = "pkg/state/downgrade/keys.txt"

// A released daemon accepts every entry of its format, and then stops at a key that it does not know.
func TestReleasedFormatsAreClosed(t *testing.T) {
	r := Newest()
	if why := r.Missing(t); why != "" {
		t.Skip(why)
	}
	released, err := git(t, "show", r.Commit+":"+releasedKeyList)
	if err != nil {
		t.Fatal(err)
	}
	today, err := os.ReadFile("../../" + keyList)
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range changedKeys(string(released), string(today), r.Format) {
		t.Errorf("%s: %s, but release %s has closed the formats up to %d. Keep its lines, and give new keys format %d",
			keyList, line, r, r.Format, r.Format+1)
	}
}

func TestChangesOfClosedFormatsAreDetected(t *testing.T) {
	const released = "9 a\n10 b\n"
	for today, want := range map[string][]string{
		released + "11 c\n": nil,
		released + "10 c\n": {`"10 c" is new`},
		released + "8 c\n":  {`"8 c" is new`},
		"9 a\n11 b\n":       {`"10 b" is gone`},
	} {
		if got := changedKeys(released, today, 10); !slices.Equal(got, want) {
			t.Errorf("%q: got %q, want %q", today, got, want)
		}
	}
}

// changedKeys describes how two lists of keys differ in the formats up to closed.
func changedKeys(released, today string, closed int) (changes []string) {
	was, now := strings.Split(released, "\n"), strings.Split(today, "\n")
	for _, line := range was {
		if !slices.Contains(now, line) {
			changes = append(changes, fmt.Sprintf("%q is gone", line))
		}
	}
	for _, line := range now {
		var format int
		if _, err := fmt.Sscan(line, &format); err == nil && format <= closed && !slices.Contains(was, line) {
			changes = append(changes, fmt.Sprintf("%q is new", line))
		}
	}
	return changes
}
