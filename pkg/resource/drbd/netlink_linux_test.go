package drbd

import (
	"bytes"
	"errors"
	"testing"

	"golang.org/x/sys/unix"
)

// Every kernel has the family that lists the others.
func TestNetlinkReachesTheKernel(t *testing.T) {
	if reply, err := (system{}).Netlink(t.Context(), "nlctrl", familyRequest("nlctrl")); err != nil || !bytes.Contains(reply, cString("nlctrl")) {
		t.Errorf("%q, %v", reply, err)
	}
	if _, err := (system{}).Netlink(t.Context(), "no-such-family", nil); !errors.Is(err, unix.ENOENT) {
		t.Errorf("without the module: %v", err)
	}
}
