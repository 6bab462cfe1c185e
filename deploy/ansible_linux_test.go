package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// installedCollection builds the collection, and installs it into a new home directory. It returns a shell for it.
func installedCollection(t *testing.T, programs ...string) (run func(script string) string) {
	t.Helper()
	for _, program := range append(programs, "ansible-galaxy") {
		if _, err := exec.LookPath(program); err != nil {
			t.Skip(program + " is not installed")
		}
	}
	home := t.TempDir()
	run = func(script string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), "sh", "-ec", script)
		cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + home, "LANG=C.UTF-8",
			"ANSIBLE_COLLECTIONS_PATH=" + home + "/.ansible/collections", "PYTHONDONTWRITEBYTECODE=1"}
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", script, err, out)
		}
		return string(out)
	}
	run(`package/ansible.sh ~ 1.2.3; ansible-galaxy collection install ~/holdfast-ha-1.2.3.tar.gz`)
	return run
}

func TestAnsibleCollectionPassesItsLinter(t *testing.T) {
	run := installedCollection(t, "ansible-lint")
	run(`ansible-galaxy collection verify --offline holdfast.ha; cp -R ansible ~/source; cd ~/source; ansible-lint --offline --nocolor`)
	actions, err := filepath.Glob("ansible/plugins/action/*.py")
	if err != nil || len(actions) == 0 {
		t.Fatal(actions, err)
	}
	listed := run(`ansible-doc --list holdfast.ha`)
	for _, action := range actions {
		if name := "holdfast.ha." + strings.TrimSuffix(filepath.Base(action), ".py") + " "; !strings.Contains(listed, name) {
			t.Errorf("%shas no documentation:\n%s", name, listed)
		}
	}
}

func TestAnsibleDecisions(t *testing.T) {
	run := installedCollection(t)
	run(`PYTHONPATH=~/.ansible/collections/ansible_collections/holdfast/ha $(sed -n '1s/^#! *//p' "$(command -v ansible-galaxy)") testdata/ansible_decisions.py`)
}

// The page shows the files that the lab tests run.
func TestAnsiblePageShowsTheExamples(t *testing.T) {
	page := read(t, "../docs/tasks/ansible.md")
	for _, name := range []string{"inventory.ini", "cluster.yaml", "site.yml", "patch.yml"} {
		if text := strings.TrimPrefix(read(t, "ansible/examples/"+name), "---\n"); !strings.Contains(page, "\n"+text+"```") {
			t.Errorf("the page does not show %s as it is", name)
		}
	}
}
