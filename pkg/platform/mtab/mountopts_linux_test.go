package mtab

import (
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

func TestKernelValidatesOptions(t *testing.T) {
	fd, err := unix.Fsopen("ext4", unix.FSOPEN_CLOEXEC)
	if err != nil {
		t.Skip("this needs root and a kernel with ext4 and fsopen: ", err)
	}
	defer unix.Close(fd)
	if unix.FsconfigSetFlag(fd, "unheard-of") == nil {
		t.Skip("before Linux 5.17, ext4 reads its options only when it mounts")
	}
	for options, refused := range map[string]string{
		"": "",
		"defaults,noatime,nodev,nofail,_netdev,loop,x-systemd.device-timeout=5,data=ordered,commit=30,discard": "",
		`context="system_u:object_r:tmp_t:s0:c127,c456",errors=remount-ro,user_xattr,nouser`:                   "",
		"rw,noatmie":    "noatmie",
		"data=sideways": "data=sideways",
	} {
		if err := CheckOptions("ext4", options); (err == nil) != (refused == "") || err != nil && !strings.Contains(err.Error(), refused) {
			t.Errorf("%q: got %v, want a refusal of %q", options, err, refused)
		}
	}
	if err := CheckOptions("no-such-type", "noatmie"); err != nil {
		t.Errorf("a driver that cannot be asked refuses: %v", err)
	}
}
