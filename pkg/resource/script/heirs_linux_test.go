package script_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/host"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
	"github.com/holdfast-ha/holdfast/pkg/resource/script"
)

// su - clears the environment, so on AIX nothing was known of a database's processes. env -i stands in for it.
func TestDaemonWithoutMarksOnlyDescribesTheApplication(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("only root may start a process as another user")
	}
	dir, commands, state := executortest.ScriptDir(t), t.TempDir(), t.TempDir()
	must(t, os.Symlink("/usr/bin/ps", filepath.Join(commands, "ps")))
	host.Use(host.AIX, commands)
	t.Cleanup(func() { host.Use("", "") })
	named := func(name string) executor.Resource { return executor.Resource{Name: name} }
	daemon := func() world {
		run, err := executor.NewRunner(executor.RunnerOptions{Dir: state, Node: "n1", CgroupRoot: "none", BootID: "boot"})
		must(t, err)
		t.Cleanup(run.Close)
		w := world{dir: dir, run: run}
		w.x = script.New(script.Options{Runner: run, DiskUsers: func(context.Context, executor.Resource) []int {
			return slices.Concat(w.instances(named("db")), w.instances(named("backup")))
		}})
		return w
	}
	launch := func(name string, user, n int) string {
		return fmt.Sprintf("env -i /usr/bin/setpriv --reuid=%d /bin/sh -c 'exec sleep %d' >/dev/null 2>&1 & "+
			"until grep -qz '^sleep$' /proc/$!/cmdline; do sleep 0.01; done; echo $! >>%s/%s.pids\n", user, 1000+n, dir, name)
	}
	w := daemon()
	all := func() []int {
		return slices.Concat(w.instances(named("db")), w.instances(named("listener")), w.instances(named("backup")))
	}
	t.Cleanup(func() {
		for _, pid := range all() {
			_ = syscall.Kill(pid, syscall.SIGKILL)
		}
	})
	// Root's backup uses the disks too, and the listener does not.
	r := w.app(t, "db", launch("db", 4711, 1)+launch("listener", 4711, 2)+launch("backup", 0, 3), "exit 0")
	r.App.StopTimeout = 2 * time.Second
	expect(t, w.x.Start(t.Context(), r), executor.Running, "")
	described := func() []int { return w.run.Describe(executor.ScopeOf(r)).Processes() }
	server := w.instances(r)
	if got := described(); len(server) != 1 || !slices.Equal(got, server) || len(w.x.Presumed(r)) != 1 {
		t.Fatalf("it is described by %v, not %v, and by the programs %v", got, server, w.x.Presumed(r))
	}
	// A later daemon knows the very process, and not a second one with the same command line.
	must(t, exec.Command("sh", "-c", launch("listener", 4711, 1)).Run())
	w = daemon()
	if got := w.x.Living(r); len(got) != 0 || !slices.Equal(described(), server) {
		t.Fatalf("after a restart of the daemon, monitors see %v, and it is described by %v instead of %v", got, described(), server)
	}
	must(t, w.x.Cleanup(t.Context(), r, ""))
	began := time.Now()
	if expect(t, w.x.Stop(t.Context(), r), executor.Stopped, ""); len(all()) != 4 {
		t.Errorf("of four processes that nothing proves to be the application's, only %v run", all())
	}
	if took := time.Since(began); took < r.App.StopTimeout {
		t.Errorf("the server got only %v before the unmount", took)
	}
}
