package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	fake "github.com/holdfast-ha/holdfast/test/fake/aix"
)

// With -w the capture kit creates a file system, runs the checks that need one, and leaves nothing behind.
func TestCaptureWithFileSystem(t *testing.T) {
	dir, cfg := emulator(t)
	command(t, dir, "varyonvg", "datavg")
	run := func(file string, args ...string) []fake.Record {
		t.Helper()
		c := exec.Command("sh", append([]string{"aix/capture.sh", "-t", "20"}, append(args, file)...)...)
		c.Env = []string{"PATH=" + dir + ":/usr/bin:/bin"}
		if out, err := c.CombinedOutput(); err != nil || strings.Contains(string(out), "still") {
			t.Fatalf("%v: %s", err, out)
		}
		f, err := os.Open(file)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		records, err := fake.ReadCapture(f)
		if err != nil {
			t.Fatal(err)
		}
		return records
	}
	seen := map[string]fake.Record{}
	for _, r := range run(filepath.Join(t.TempDir(), "capture.txt"), "-w", "datavg") {
		if r.Command == "mount" && len(r.Args) == 4 {
			r.Command = "mount device"
		}
		seen[r.Command] = r
	}
	if r := seen["crfs"]; r.Status != 0 || !strings.Contains(r.Out, "File system created") {
		t.Errorf("%+v", r)
	}
	if r := seen["mount device"]; r.Status != 1 || !strings.Contains(r.Err, "Cannot determine the log") {
		t.Errorf("whether mount finds the log is not recorded: %+v", r)
	}
	if r := seen["rmfs"]; r.Status != 0 {
		t.Errorf("%+v", r)
	}
	change(t, cfg, func(w *fake.World) {
		if g := w.Shared.Groups["id1"]; g.Volumes["hfcapturelv"] != nil || len(w.ODM.FileSystems) != 0 || len(w.Run.Mounts) != 0 {
			t.Errorf("left: %+v, %+v, %+v", g.Volumes, w.ODM.FileSystems, w.Run.Mounts)
		}
		w.Shared.Groups["id1"].Volumes["hfcapturelv"] = &fake.Volume{Type: "jfs2"}
		w.ODM.FileSystems["/theirs"] = &fake.Stanza{Dev: "/dev/hfcapturelv", Vfs: "jfs2", Mount: "false"}
	})
	for _, r := range run(filepath.Join(t.TempDir(), "capture.txt"), "-w", "datavg") { // a volume with that name is already in use
		if r.Command == "rmfs" || r.Command == "mklv" {
			t.Errorf("%s was run", r.Command)
		}
	}
}
