package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	fake "github.com/holdfast-ha/holdfast/test/fake/aix"
)

// ksh returns the shell that is closest to AIX's.
func ksh(t *testing.T) string {
	t.Helper()
	all := shells(t)
	return all[len(all)-1]
}

// shutdown shuts the node down with a fake clmgr, which runs offline when it is asked to stop cluster services.
func (l *lpar) shutdown(offline string, env ...string) string {
	l.t.Helper()
	write(l.t, filepath.Join(l.root, "opt/holdfast/bin/clmgr"), `#!/bin/sh
case "$*" in
*LOCAL_NODE*) echo node1 ;;
*STATE*) echo NORMAL ;;
*QUORUM*) echo yes ;;
offline*) echo "clmgr $*"; `+offline+` ;;
esac
`, 0o755)
	c := exec.Command(filepath.Join(l.bin, "shutdown"), "-Fr")
	c.Env = append(env, "PATH="+l.bin+":/usr/bin:/bin", "HOLDFAST_ROOT="+l.root)
	out, err := c.CombinedOutput()
	if err != nil || !strings.Contains(string(out), fake.Halted) {
		l.t.Errorf("the shutdown was cancelled: %v: %s", err, out)
	}
	return string(out)
}

func TestAIXShutdownMovesGroupsFirst(t *testing.T) {
	for name, theirs := range map[string]string{"no file": "", "a script": "#!/bin/sh -e\necho theirs\nexit 0\n", "no first line": "echo theirs\n"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newLPAR(t, ksh(t))
			rc := filepath.Join(l.root, "etc/rc.shutdown")
			if theirs != "" {
				write(t, rc, theirs, 0o700)
			}
			l.pack("1.0")
			script := filepath.Join(l.unpack("holdfast"), "install.sh")
			l.run(false, script, "install")
			l.run(false, script, "install")
			out := l.shutdown("exit 1")
			before, after, _ := strings.Cut(out, "clmgr offline node node1 WHEN=now MANAGE=move")
			if strings.Count(out, "clmgr offline") != 1 || strings.Contains(before, "theirs") || strings.Contains(after, "theirs") != (theirs != "") {
				t.Errorf("the shutdown says: %s", out)
			}
			if _, err := os.Stat(filepath.Join(l.root, "var/lib/holdfast/stopped-by-shutdown")); err != nil {
				t.Errorf("cluster services would not start at the next boot: %v", err)
			}
			if out := l.shutdown("exec sleep 10 >&- 2>&-", "HOLDFAST_SHUTDOWN_LIMIT=1"); !strings.Contains(out, "have not stopped in time") {
				t.Errorf("with groups that do not stop: %s", out)
			}
			l.run(false, script, "remove")
			if left, _ := os.ReadFile(rc); string(left) != theirs {
				t.Errorf("after the removal the file has %q", left)
			}
		})
	}
}

func TestShutdownScriptsThatCannotCallHoldfast(t *testing.T) {
	l := newLPAR(t, ksh(t))
	l.pack("1.0")
	script, rc := filepath.Join(l.unpack("holdfast"), "install.sh"), filepath.Join(l.root, "etc/rc.shutdown")
	const perl = "#!/usr/bin/perl\nexit 0;\n"
	write(t, rc, perl, 0o600)
	if out := l.run(false, script, "install"); !strings.Contains(out, "not a shell script") || !strings.Contains(out, "chmod u+x") || read(t, rc) != perl {
		t.Errorf("%s\n%s", out, read(t, rc))
	}
}
