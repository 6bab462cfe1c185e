package rebuild

import "testing"

func TestFindBootFiles(t *testing.T) {
	for _, initrd := range []string{"initrd.cgz", "initrd.xz", "initrd.lz4"} {
		got, ok := FindBootFiles("'/'\n'/isolinux'\n'/isolinux/" + initrd + "'\n'/isolinux/isolinux.cfg'\n'/isolinux/kernel'\n")
		if want := (BootFiles{"/isolinux/kernel", "/isolinux/" + initrd, "/isolinux/isolinux.cfg"}); !ok || got != want {
			t.Errorf("%+v, want %+v", got, want)
		}
	}
	if got, ok := FindBootFiles("'/'\n'/boot/grub/grub.cfg'\n'/initrd.cgz'\n'/kernel'\n'/ppc/bootinfo.txt'\n"); ok {
		t.Errorf("an ISO for Power has %+v", got)
	}
}
