package arch

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// The lease depends on everything that the daemon links: a library's initialisation, its goroutines and its bugs. So the
// daemon's modules are listed in daemon-modules.txt, and a new one needs a decision. Work that needs a large library
// belongs in clworker.
func TestDaemonLinksOnlyListedModules(t *testing.T) {
	text, err := os.ReadFile("daemon-modules.txt")
	if err != nil {
		t.Fatal(err)
	}
	for _, target := range []string{"linux/amd64", "aix/ppc64"} {
		system, arch, _ := strings.Cut(target, "/")
		listed := map[string]bool{}
		for line := range strings.Lines(string(text)) {
			line, _, _ = strings.Cut(line, "#")
			if f := strings.Fields(line); len(f) == 1 || len(f) > 1 && slices.Contains(f[1:], system) {
				listed[f[0]] = true
			}
		}
		list := exec.CommandContext(t.Context(), "go", "list", "-deps", "-f",
			"{{.ImportPath}} {{with .Module}}{{if not .Main}}{{.Path}}{{end}}{{end}}", module+"cmd/clstrmgrd")
		list.Env, list.Stderr = append(os.Environ(), "GOOS="+system, "GOARCH="+arch, "CGO_ENABLED=0"), os.Stderr
		out, err := list.Output()
		if err != nil {
			t.Fatal(err)
		}
		linked := map[string]bool{}
		for line := range strings.Lines(string(out)) {
			pkg, from, _ := strings.Cut(strings.TrimSpace(line), " ")
			if slices.Contains(workerOnly, strings.TrimPrefix(pkg, module)) {
				t.Errorf("on %s the daemon links %s, which belongs in clworker", system, pkg)
			}
			if from != "" && !listed[from] && !linked[from] {
				t.Errorf("on %s the daemon links %s (package %s). Move the code that needs it to clworker, "+
					"or add the module to daemon-modules.txt", system, from, pkg)
			}
			linked[from] = true
		}
		for name := range listed {
			if !linked[name] {
				t.Errorf("on %s the daemon no longer links %s: remove it from daemon-modules.txt", system, name)
			}
		}
	}
}

// workerOnly lists the packages that the module list cannot keep out of the daemon, because they are ours or in the
// standard library.
var workerOnly = []string{"pkg/maintenance/archive", "pkg/maintenance/archive/stores", "pkg/maintenance/rebuild/netboot", "pkg/maintenance/nim", "pkg/maintenance/backupjob",
	"pkg/maintenance/notify/deliver", "pkg/maintenance/update/install", "pkg/maintenance/rebuild/rescue", "pkg/check/drift/footprint", "pkg/check/drift/firewall", "pkg/check/drift/assistant", "pkg/tools/cli", "net/smtp", "net/mail"}
