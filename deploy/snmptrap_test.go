package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestSNMPCommunityIsNotInProcessList(t *testing.T) {
	bin, calls := fakeBin(t, map[string]string{"snmptrap": ""})
	conf, tmp := filepath.Join(t.TempDir(), "conf"), t.TempDir()
	if err := os.WriteFile(conf, []byte("RECEIVER=127.0.0.1\nCOMMUNITY=MARK\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	c := exec.Command("./examples/notify/snmptrap")
	c.Env = []string{"PATH=" + bin + ":/usr/bin:/bin", "HOLDFAST_SNMPTRAP_CONF=" + conf, "TMPDIR=" + tmp}
	if out, err := c.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if left, _ := os.ReadDir(tmp); strings.Contains(read(t, calls), "MARK") || len(left) > 0 {
		t.Errorf("it ran %s and left %v", read(t, calls), left)
	}
}
