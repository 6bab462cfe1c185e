package cli

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	fake "github.com/holdfast-ha/holdfast/test/fake/nim"
)

// nimContent returns the full contents of the emulated master in dir.
func nimContent(t *testing.T, dir string) (text string) {
	if err := fake.Change(dir, func(s *fake.State) {
		for _, o := range s.Objects {
			text += fmt.Sprintln(o.Name, o.Get("Rstate"), o.Get("Cstate"), o.Get("comments"))
		}
		text += fmt.Sprint(s.Allocated, s.Mounts)
	}); err != nil {
		t.Fatal(err)
	}
	made, _ := filepath.Glob(filepath.Join(dir, "*", "new*"))
	media, _ := filepath.Glob(filepath.Join(dir, "*.iso"))
	return text + fmt.Sprint(made, media)
}

// On the master and through its outpost, each fault ends with advice and a status, and leaves nothing half defined.
func TestNIMFaults(t *testing.T) {
	const (
		media  = "add nim_resource new FROM=DIR/a.iso LOCATION=DIR"
		update = "update nim_client aix02 LPP_SOURCE=aix730202lpp MEMBER=no"
	)
	fault := func(arg, mode, text string) func(*fake.State) {
		return func(s *fake.State) { s.Faults = []*fake.Fault{{Command: "nim", Arg: arg, Mode: mode, Text: text}} }
	}
	for name, c := range map[string]struct {
		change func(*fake.State)
		line   string
		status int
		advice string
	}{
		"status 0 with an error": {fault("-t spot", "lie", fake.FileSystemFull), media, exit.Failed, "chfs"},
		"status 0 and no result": {fault("-t spot", "lie", ""), media, exit.Failed, "Read /var/adm/ras/nim.log"},
		"file system full":       {fault("-t spot", "half", fake.FileSystemFull), media, exit.Failed, "chfs"},
		"ulimit":                 {fault("-t lpp_source", "half", fake.FileTooLarge), media, exit.Failed, "fsize"},
		"three deep":             {fault("-t spot", "half", fake.ThreeDeep), media, exit.Failed, "clmgr verify nim"},
		"interim fix":            {fault("-o cust", "fail", fake.LockedByFix), update, exit.Failed, "emgr -r -L"},
		"locked": {func(s *fake.State) { s.Object("aix02").Set("locked", "4711") },
			update, exit.Failed, "Wait until it has ended"},
		"SPOT in use": {func(s *fake.State) {
			s.Object("aix730202spot").Set("alloc_count", "1")
			s.Allocated = map[string][]string{"aix02": {"aix730202spot"}}
		}, "modify nim_resource aix730202spot LPP_SOURCE=aix730202lpp COMMENTS=new", exit.Dependency, "aix02. Wait"},
		"Cstate that never ends": {func(s *fake.State) { s.Object("aix02").Set("Cstate", "in the process of booting") },
			update, exit.Failed, "clmgr clear nim_client aix02"},
		"a file where the copy should go": {nil, "add nim_resource new TYPE=lpp_source SOURCE=DIR LOCATION=DIR/a.iso",
			exit.Incorrect, "Choose a new directory"},
	} {
		t.Run(name, func(t *testing.T) {
			l, _ := nimLab(t, c.change)
			dir := filepath.Dir(nimFile(t, "a.iso", nimMedia))
			before, line := nimContent(t, dir), strings.ReplaceAll(c.line, "DIR", dir)
			nimSays(t, l, line, c.status, c.advice)
			becomePeer(t, l, "RESOURCES=yes CLIENTS=aix02 DIRECTORIES=/export/nim,"+dir)
			nimSays(t, l, line, c.status, c.advice)
			if now := nimContent(t, dir); now != before {
				t.Errorf("before:\n%s\nnow:\n%s", before, now)
			}
		})
	}
}
