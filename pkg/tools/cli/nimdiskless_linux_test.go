package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
	fake "github.com/holdfast-ha/holdfast/test/fake/nim"
)

const (
	initThin  = "install nim_client thin MEMBER=no SPOT=aix730202spot ROOT=root PAGING=paging"
	clearThin = "clear nim_client thin MEMBER=no"
)

// A disklessLab is an emulated master with the diskless client thin, and a resource of each type, named after its type.
type disklessLab struct {
	*lab
	t   *testing.T
	dir string
}

func newDisklessLab(t *testing.T) disklessLab {
	l, _ := nimLab(t, func(s *fake.State) { s.Hosts["thin"], s.Filesets = "10.9.9.9", []string{fake.ISCSITarget} })
	d := disklessLab{l, t, nimOptions.Root}
	for _, kind := range []string{"root", "paging", "home", "tmp", "dump", "shared_home", "shared_root SOURCE=aix730202spot"} {
		name := strings.Fields(kind)[0]
		d.says("add nim_resource "+name+" LOCATION="+d.dir+"/"+name+" TYPE="+kind, exit.OK, "ready for use")
	}
	d.says("add nim_client thin TYPE=diskless", exit.OK, "ROOT=name")
	return d
}

func (d disklessLab) says(line string, status int, words ...string) string {
	d.t.Helper()
	return nimSays(d.t, d.lab, line, status, words...)
}

func (d disklessLab) change(f func(*fake.State)) {
	d.t.Helper()
	if err := fake.Change(d.dir, f); err != nil {
		d.t.Fatal(err)
	}
}

// has checks whether files exist on the master.
func (d disklessLab) has(want bool, paths ...string) {
	d.t.Helper()
	for _, p := range paths {
		if _, err := os.Stat(filepath.Join(d.dir, p)); (err == nil) != want {
			d.t.Errorf("%s should exist: %v, but: %v", p, want, err)
		}
	}
}

func (d disklessLab) answer(answer string, meanwhile func()) (text string, status int) {
	env := session.Env{Name: "clmgr", Terminal: true, Stdin: slowTypist{strings.NewReader(answer + "\n"), meanwhile}}
	got := d.call(d.t.Context(), env, strings.Fields(clearThin)...)
	return got.out + got.errors, got.status
}

func TestNIMDisklessResetAsksFirst(t *testing.T) {
	d := newDisklessLab(t)
	d.says(clearThin, exit.OK) // nothing to lose
	d.says(initThin+" HOME=home TMP=tmp DUMP=dump PAGING_SIZE=512", exit.OK, "is initialised")
	if size, err := os.ReadFile(d.dir + "/paging/thin/swapnfs0"); string(size) != "512" {
		t.Errorf("the paging file: %q, %v", size, err)
	}
	d.says("query nim_client thin", exit.OK, "diskless")
	own := []string{"root/thin", "paging/thin", "home/thin", "tmp/thin", "dump/thin"}
	d.says(clearThin, exit.Failed, append(own, "add --yes")...)
	d.says("modify cluster DIALECT=powerha", exit.OK)
	d.says(clearThin, exit.Failed, "add --yes")
	d.says("--plan --yes "+clearThin, exit.Incorrect)
	d.change(func(s *fake.State) { s.Running = []string{"thin"} })
	if text, status := d.answer("no", func() {}); status != exit.Failed || !strings.Contains(text, "root/thin") || !strings.Contains(text, "is running") {
		t.Errorf("status %d: %s", status, text)
	}
	d.has(true, own...)
	if text, status := d.answer("yes", func() {}); status != exit.OK {
		t.Errorf("status %d: %s", status, text)
	}
	d.has(false, own...)

	nimFile(t, "shared_home/letter", "")
	d.says(strings.Replace(initThin, "ROOT=root", "ROOT=shared_root HOME=shared_home", 1), exit.OK)
	if text, status := d.answer("yes", func() {
		d.change(func(s *fake.State) { s.Allocated["thin"] = append(s.Allocated["thin"], "home") })
	}); status != exit.Failed || !strings.Contains(text, "changed meanwhile") || strings.Contains(text, "shared_") {
		t.Errorf("status %d: %s", status, text)
	}
	d.says("--yes "+clearThin, exit.OK)
	d.has(false, "paging/thin")
	d.has(true, "shared_root/etc", "shared_home/letter")
	d.says("-f delete nim_client thin", exit.OK)
	d.says("delete nim_resource shared_home", exit.Missing, "NIM may also delete")
	d.says("-f delete nim_resource root", exit.OK)
}

// No other command deletes a client's root, on the master or through the outpost, whatever NIM's state says.
func TestNIMKeepsDisklessRoot(t *testing.T) {
	d := newDisklessLab(t)
	d.says(initThin, exit.OK)
	nimFile(t, "root/thin/letter", "")
	d.change(func(s *fake.State) { s.Object("thin").Set("Cstate", "ready for a NIM operation"); s.Calls = nil })
	d.says("-f "+initThin, exit.Dependency, "is initialised")
	others := func() {
		d.says("-f install nim_client thin IMAGE=aix01_sysb MEMBER=no", exit.Incorrect, "is diskless")
		d.says("-f update nim_client thin LPP_SOURCE=aix730202lpp MEMBER=no", exit.Incorrect, "is diskless")
		d.says("-f delete nim_client thin", exit.Dependency, "save what you need")
		d.says("modify nim_resource aix730202spot LPP_SOURCE=aix730202lpp", exit.Dependency, "thin runs from")
	}
	others()
	d.says("-f delete nim_resource root", exit.Dependency, "thin runs from")
	becomePeer(t, d.lab, "RESOURCES=yes CLIENTS=thin,aix02 DIRECTORIES=/export/nim,"+d.dir)
	others()
	for _, line := range []string{clearThin, initThin, "add nim_client aix02 TYPE=diskless", "verify nim CLIENT=thin",
		"add nim_resource new TYPE=root LOCATION=" + d.dir + "/new", "delete nim_resource shared_home"} {
		d.says("-f "+line, exit.Incorrect, "Run the command on the NIM master")
	}
	d.has(true, "root/thin/letter")
	d.change(func(s *fake.State) {
		if len(s.Calls) > 0 {
			t.Errorf("something was done: %q", s.Calls)
		}
	})
}

func TestNIMDisklessMistakes(t *testing.T) {
	d := newDisklessLab(t)
	if err := os.Mkdir(d.dir+"/home/thin", 0o700); err != nil {
		t.Fatal(err)
	}
	d.change(func(s *fake.State) {
		s.Add("far", "class", "resources", "type", "tmp", "Rstate", "ready for use", "location", d.dir+"/far", "server", "aix01")
		s.Calls = nil
	})
	d.says("add nim_client x TYPE=dataless", exit.Incorrect, "standalone or diskless")
	d.says("add nim_resource x TYPE=root LOCATION="+d.dir, exit.Incorrect, "not an empty directory")
	d.says("add nim_resource x TYPE=shared_root LOCATION="+d.dir+"/x", exit.Incorrect, "needs SOURCE=")
	d.says("add nim_resource x TYPE=shared_root SOURCE=root LOCATION="+d.dir+"/x", exit.Incorrect, "a spot is needed")
	d.says("install nim_client thin ROOT=root SPOT=aix730202spot", exit.Missing, "PAGING=")
	d.says(initThin+" IMAGE=aix01_sysb", exit.Incorrect, "with disks")
	d.says(initThin+" PAGING_SIZE=1G", exit.Incorrect, "megabytes")
	d.says(initThin+" HOME=tmp", exit.Incorrect, "home or shared_home")
	d.says(initThin+" HOME=home", exit.Incorrect, "home/thin exists already")
	d.says(initThin+" TMP=far", exit.Incorrect, "is on aix01")
	d.says(strings.Replace(initThin, "thin", "aix02", 1), exit.Incorrect, "has disks")
	d.says(strings.Replace(initThin, "MEMBER=no", "NODE=node2", 1), exit.Incorrect, "needs its own disk")
	d.says("--yes clear nim_client thin NODE=node1", exit.Dependency, "rg1 is ONLINE")
	d.change(func(s *fake.State) {
		if len(s.Calls) > 0 {
			t.Errorf("something was done: %q", s.Calls)
		}
	})
}

// A failed initialisation leaves nothing, so that it can be repeated. A failed reset is not reported as done.
func TestNIMDisklessFaults(t *testing.T) {
	d := newDisklessLab(t)
	fault := func(arg, mode, text string) {
		d.change(func(s *fake.State) {
			s.Faults = []*fake.Fault{{Command: "nim", Arg: arg, Mode: mode, Text: text, Times: 1}}
		})
	}
	fault("dkls_init", "late", fake.FileSystemFull)
	d.says(initThin, exit.Failed, "chfs")
	d.has(false, "root/thin", "paging/thin")
	fault("dkls_init", "lie", "")
	d.says(initThin, exit.Failed, "has no spot")
	d.change(func(s *fake.State) { s.Object("shared_root").Set("spot", "another") })
	d.says(strings.Replace(initThin, "ROOT=root", "ROOT=shared_root", 1), exit.Failed, "not made from the SPOT")
	d.says(initThin, exit.OK)

	d.change(func(s *fake.State) {
		s.Faults = []*fake.Fault{{Command: "lsnim", Arg: "-c resources", Mode: "fail", Times: 1}}
	})
	d.says(clearThin, exit.Failed, "lsnim -c resources")
	d.has(true, "root/thin")
	fault("deallocate", "lie", "")
	d.says("--yes "+clearThin, exit.Failed, "still has")
	fault("check", "fail", "")
	d.says("--yes "+clearThin, exit.OK)
	d.has(false, "root/thin")
}

func TestVerifyNIMDiskless(t *testing.T) {
	d := newDisklessLab(t)
	const verify = "verify nim CLIENT=thin"
	d.says(verify, exit.OK, "N11", "not initialised", "(not running)")
	d.says("verify nim CLIENT=aix02", exit.OK, "PASSED")
	d.says("verify nim CLIENT=nobody", exit.NotFound)
	d.says(initThin, exit.OK)
	d.change(func(s *fake.State) { s.Running = []string{"thin"} })
	if out := d.says(verify, exit.OK, "(currently running)"); strings.Contains(out, "N11") {
		t.Error(out)
	}
	for _, state := range []string{"anything else", "ready for a NIM operation"} { // no advice to reset a healthy client
		d.change(func(s *fake.State) { s.Object("thin").Set("Cstate", state) })
		if out := d.says("verify nim", exit.Failed, "N02"); regexp.MustCompile(`\bthin\b`).MatchString(out) { // no port of the emulator answers
			t.Error(out)
		}
	}
	nimFile(t, "etc/bootptab", "")
	d.says(verify, exit.OK, "not in /etc/bootptab")
	for _, path := range []string{"root/thin", "paging/thin/swapnfs0"} {
		if err := os.RemoveAll(filepath.Join(d.dir, path)); err != nil {
			t.Fatal(err)
		}
	}
	d.change(func(s *fake.State) {
		s.Allocated["thin"] = slices.DeleteFunc(s.Allocated["thin"], func(r string) bool { return r == "aix730202spot" })
	})
	for _, line := range []string{verify, "verify nim"} {
		d.says(line, exit.Failed, "root/thin cannot be used", "it is empty", "of the type spot")
	}
}
