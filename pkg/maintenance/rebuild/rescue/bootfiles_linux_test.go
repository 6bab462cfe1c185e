package rescue

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

func TestBootFilesOfRealISOs(t *testing.T) {
	xorriso, err := exec.LookPath("xorriso")
	if err != nil {
		t.Skip("xorriso is not installed")
	}
	for initrd, others := range map[string][]string{
		"isolinux/initrd.cgz": {"isolinux/kernel", "isolinux/isolinux.cfg"},
		"isolinux/initrd.xz":  {"isolinux/kernel"},
		"initrd.cgz":          {"kernel", "ppc/bootinfo.txt"}, // Power
	} {
		dir := t.TempDir()
		iso, file := filepath.Join(dir, "rescue.iso"), filepath.Join(dir, "content")
		if err := os.WriteFile(file, []byte("content"), 0o600); err != nil {
			t.Fatal(err)
		}
		args := []string{"-outdev", iso}
		for _, name := range append(others, initrd) {
			args = append(args, "-map", file, "/"+name)
		}
		if out, err := exec.Command(xorriso, args...).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		ok, err := extractBootFiles(t.Context(), xorriso, iso, dir)
		text, _ := os.ReadFile(filepath.Join(dir, "initrd"))
		if want := filepath.Dir(initrd) == "isolinux"; err != nil || ok != want || want && string(text) != "content" {
			t.Errorf("%s: %v %v %q", initrd, ok, err, text)
		}
	}
}
