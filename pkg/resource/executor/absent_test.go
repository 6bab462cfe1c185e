package executor

import (
	"errors"
	"os"
	"testing"
)

func TestMissingProgramIsNotCalledUnsafe(t *testing.T) {
	for component, want := range map[string]string{"/opt/check": "/opt/check does not exist", "/opt": "/opt does not exist (part of /opt/check)"} {
		if err := missing("/opt/check", component, os.ErrNotExist); err.Error() != want || !errors.Is(err, ErrUnsafe) {
			t.Errorf("got %q, want %q", err, want)
		}
	}
}
