package backupjob

import (
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker/orders"
	"github.com/holdfast-ha/holdfast/test/fake/sshd"
)

// This test uses the real ssh. Each failure must name its remedy.
func TestBackupOfRemoteHost(t *testing.T) {
	if _, err := exec.LookPath("ssh"); err != nil || os.Geteuid() != 0 {
		t.Skip("it needs ssh, and root to restore owners")
	}
	server, err := sshd.Start(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Close)
	_, port, err := net.SplitHostPort(server.Addr)
	if err != nil {
		t.Fatal(err)
	}
	before := sshCommand
	t.Cleanup(func() { sshCommand = before })
	use := func(options ...string) {
		sshCommand = append(slices.Clone(before), append(options, "-F", server.Config, "-p", port)...)
	}
	dir := t.TempDir()
	store, files := dir+"/store", dir+"/it's here"
	for _, d := range []string{store, files} {
		if err := os.Mkdir(d, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	write(t, files+"/a", "content")
	write(t, files+"/b.tmp", "left out")
	do := func(o task) orders.Report {
		o.Report, o.Store, o.State, o.Owner = dir+"/report", store, "/proc", "c"
		o.About, o.Compress, o.Keep = catalog.About{Job: "others", Of: "127.0.0.1", Node: "n1"}, "gzip", 2
		if err := work(t.Context(), o); err != nil {
			t.Fatal(err)
		}
		return orders.ReadReport(o.Report)
	}
	use()
	if r := do(task{Do: "create"}); r.Error != "" {
		t.Fatal(r.Error)
	}
	take := task{Do: "take", Host: "127.0.0.1", Files: []string{files}, Exclude: []string{"*.tmp"}}
	r := do(take)
	if r.Error != "" || r.Files != 1 || r.Checked == 0 || r.Image.Root != "/" {
		t.Fatalf("%+v", r)
	}
	to := t.TempDir()
	if r := do(task{Do: "restore", Image: r.Image.Ref().String(), Restore: catalog.Restoring{Trust: unsigned, To: to}}); r.Error != "" {
		t.Fatal(r.Error)
	}
	if text, err := os.ReadFile(to + files + "/a"); string(text) != "content" {
		t.Errorf("%q %v", text, err)
	}
	whole := task{Host: "127.0.0.1", About: catalog.About{Node: "n1"}}
	if _, table, err := whole.ask(t.Context()); err != nil || !strings.Contains(table, " / ") {
		t.Errorf("%q %v", table, err)
	}
	if do := whole.remedy("ssh: Could not resolve hostname db9: Name or service not known"); !strings.Contains(do, "Check the name in HOSTS") {
		t.Error(do)
	}
	for want, c := range map[string]func(*task){
		"on 127.0.0.1: tar has failed with exit status 2": func(o *task) { o.Files = []string{files, dir + "/missing"} },
		"Its host key is not known there. Run \"ssh 127":  func(*task) { use("-oUserKnownHostsFile=/dev/null") },
		"as root, compare the fingerprint":                func(*task) { use("-oHostKeyAlias=other") },
		"Run \"ssh-copy-id 127.0.0.1\" on node n1":        func(*task) { use("-oPubkeyAuthentication=no") },
	} {
		use()
		o := take
		c(&o)
		if r := do(o); !strings.Contains(r.Error, want) || r.Image != nil {
			t.Errorf("want %q: %+v", want, r)
		}
	}
}
