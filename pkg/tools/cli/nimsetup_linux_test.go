package cli

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	fake "github.com/holdfast-ha/holdfast/test/fake/nim"
)

// nimSays runs a command line and checks its status and output.
func nimSays(t *testing.T, l *lab, line string, status int, words ...string) string {
	t.Helper()
	got := l.run(strings.Fields(line)...)
	missing := func(w string) bool { return !strings.Contains(got.out+got.errors, w) }
	if got.status != status || slices.ContainsFunc(words, missing) {
		t.Errorf("%s: want status %d and %q: %+v", line, status, words, got)
	}
	return got.out
}

// nimFile writes a file of the emulated machine.
func nimFile(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(nimOptions.Root, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

const nimMedia = `{"installp/ppc/bos": "7.3.2.0", "installp/ppc/bos.sysmgt": "7.3.2.0"}`

func freshAIX(t *testing.T, faults ...*fake.Fault) (l *lab, line string, changes func() []string) {
	l, calls := nimLab(t, func(s *fake.State) {
		*s = *fake.Fresh()
		s.Faults, s.Interfaces["en1"] = faults, "10.2.2.2"
	})
	line = "add nim_master LOCATION=" + nimOptions.Root + " FROM=" + nimFile(t, "a.iso", nimMedia)
	return l, line, func() []string {
		return slices.DeleteFunc(calls(), func(c string) bool { return strings.HasPrefix(c, "loop") })
	}
}

func TestNIMSetupChecksAndShowsFirst(t *testing.T) {
	l, line, changes := freshAIX(t)
	t.Log(nimSays(t, l, line+" DRY_RUN=yes", exit.OK, "nimconfig -a netname=master_net", "(done already)"))
	nimSays(t, l, line, exit.Missing, "startsrc -t tftp\n", "use -f")
	nimSays(t, l, "-f "+line+" INTERFACE=en7", exit.Incorrect, "no IPv4 address")
	nimSays(t, l, "-f "+line+" INTERFACE=en1", exit.Incorrect, "both directions")
	nimSays(t, l, "-f "+line+" NIM_NETWORK=base", exit.Incorrect, "each name once")
	nimSays(t, l, "-f "+line+".missing", exit.Incorrect, "not an ISO file")
	nimFile(t, "a.iso", strings.ReplaceAll(nimMedia, "7.3.2", "7.3.3"))
	nimSays(t, l, "-f "+line, exit.Incorrect, "update it first")
	nimFile(t, "etc/niminfo", "export NIM_CONFIGURATION=standalone\n")
	nimSays(t, l, "-f "+line, exit.Dependency, "client of another NIM master")
	if c := changes(); len(c) > 0 {
		t.Errorf("%q", c)
	}
}

func TestNIMSetupResumesAfterFailures(t *testing.T) {
	l, line, changes := freshAIX(t,
		&fake.Fault{Command: "installp", Arg: "-ag", Mode: "lie", Times: 1},
		&fake.Fault{Command: "nimconfig", Mode: "fail", Times: 1},
		&fake.Fault{Command: "startsrc", Arg: "tftp", Mode: "lie", Times: 1},
		&fake.Fault{Command: "nim", Arg: "-t spot", Mode: "half", Times: 1})
	for _, step := range []string{"filesets", "configure the master", "start tftp", "a SPOT"} {
		nimSays(t, l, "-f "+line, exit.Failed, step+") failed", "the same clmgr command again")
	}
	nimSays(t, l, "-f "+line, exit.OK, "is a NIM master.")
	nimSays(t, l, "add nim_client aix01", exit.OK)
	nimSays(t, l, "-f install nim_client aix01 LPP_SOURCE=base MEMBER=no", exit.OK, "base_spot")
	changes()
	nimSays(t, l, line, exit.OK, "already")
	if c := changes(); len(c) > 0 {
		t.Errorf("%q", c)
	}
}
