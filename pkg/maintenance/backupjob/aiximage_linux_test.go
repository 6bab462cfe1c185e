package backupjob

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker/orders"
)

func TestWholeAIXNodeUsesMksysb(t *testing.T) {
	o, before := task{AIX: true, State: "/var/lib"}, rootExcludes
	t.Cleanup(func() { rootExcludes = before })
	rootExcludes = t.TempDir() + "/exclude.rootvg"
	if _, err := o.origin(t.Context()); err == nil || !strings.Contains(err.Error(), "echo '^./var/lib/' >>") {
		t.Errorf("an image with the node's keys: %v", err)
	}
	write(t, rootExcludes, "^./tmp/\n^./var/lib/\n")
	if from, err := o.origin(t.Context()); err != nil || from.format != "mksysb" || from.aix == nil {
		t.Errorf("%+v, %v", from, err)
	}
	o.Exclude = []string{"/tmp"}
	if _, err := o.origin(t.Context()); err == nil || !strings.Contains(err.Error(), "/etc/exclude.rootvg") {
		t.Error(err)
	}
}

// Scripts stand in for ssh and for AIX's programs. TestBackupOfRemoteHost uses the real ssh, and pkg/maintenance/archive tests the
// failures of mksysb.
func TestRemoteAIXHostUsesMksysb(t *testing.T) {
	bin, scratch, store := t.TempDir(), t.TempDir(), t.TempDir()
	program := func(name, script string) {
		if err := os.WriteFile(bin+"/"+name, []byte("#!/bin/sh\n"+script+"\n"), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	login := `PATH=` + bin + `:$PATH exec sh -c "$5"`
	program("ssh", login)
	program("uname", "echo AIX")
	program("lsvgfs", "echo /usr/of/aix")
	program("mksysb", `[ "$2 $3" = "-p -X" ] && echo rootvg >"$4"; echo '0512-038 mksysb: Backup Completed Successfully.'`)
	program("lsmksysb", "echo 'VOLUME GROUP: rootvg'")
	program("restorevgfiles", `cp "$2" "$4/$5"`)
	program("cmp", `[ "$1 $(cat "$2")" = "/image.data rootvg" ]`)
	before := sshCommand
	t.Cleanup(func() { sshCommand = before })
	sshCommand = []string{bin + "/ssh"}
	s, err := archive.Create(t.Context(), store, "c")
	if err != nil {
		t.Fatal(err)
	}
	o := task{Host: "db9", Compress: "zstd", About: catalog.About{Subject: catalog.Subject{Job: "others", Of: "db9"}}}
	take := func(want string) {
		t.Helper()
		if err := o.take(t.Context(), s, nil, &orders.Report{}); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		if left, _ := os.ReadDir(scratch); len(left) > 0 {
			t.Errorf("left on the machine: %v", left)
		}
	}
	take("clmgr modify backup others SCRATCH=")
	o.Scratch = scratch
	take("")
	program("mksysb", `echo root >"$3"`)
	take("does not report success")
	program("ssh", "ulimit -f 2048; "+strings.Replace(login, "sh -c", "setpriv --bounding-set -sys_resource sh -c", 1))
	if os.Geteuid() == 0 { // only root can drop the right to raise the limit
		take("set fsize = -1")
	}
	images, _ := filepath.Glob(store + "/others/db9/*/image.mksysb")
	if len(images) != 1 {
		t.Fatal(images)
	}
	if text, err := os.ReadFile(images[0]); string(text) != "rootvg\n" {
		t.Errorf("%q, %v", text, err)
	}
}
