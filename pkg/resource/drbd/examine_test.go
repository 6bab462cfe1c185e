package drbd

import (
	"errors"
	"os"
	"slices"
	"testing"
)

func TestGracefulUnitsAreFoundUnlessMasked(t *testing.T) {
	h := &host{root: t.TempDir()}
	err := errors.Join(os.MkdirAll(h.path("/etc/systemd/system"), 0o755), os.Symlink("usr/lib", h.path("/lib")),
		os.Symlink(os.DevNull, h.path("/etc/systemd/system/drbd-graceful-down.service")))
	for _, unit := range []string{"drbd", "drbd-graceful-down", "drbd-graceful-disconnect"} {
		err = errors.Join(err, writeIfChanged(h.path("/usr/lib/systemd/system/"+unit+".service"), []byte("[Unit]")))
	}
	if got := h.stoppers(); err != nil || !slices.Equal(got, []string{"drbd-graceful-disconnect.service"}) {
		t.Errorf("got %v, %v", got, err)
	}
}
