package executor

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/holdfast-ha/holdfast/pkg/platform/shellscript"
)

// A detached command follows the rules of keepalived, for which many checks and notify scripts were written: what it
// starts belongs to the machine, and not to the cluster.

// servicePath is the PATH that systemd gives to a service, and that keepalived passes on to its scripts.
const servicePath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// CheckWrapped applies the rules of CheckScript to the programs that a command runs on a node through a
// wrapper, such as env or a shell. A missing one is left to the wrapper, which may be prepared for that.
func CheckWrapped(node, path string, args []string) error {
	for _, p := range shellscript.Wrapped(slices.Concat([]string{path}, args)) {
		file, check := inServicePath(p.Name), CheckScript
		if p.Read {
			check = checkAllowedOwners
		}
		if file == "" || p.Node != "" && p.Node != node {
			continue
		}
		if err := check(file); err != nil && !errors.As(err, new(absentError)) {
			return err
		}
	}
	return nil
}

// CheckWrappedOwners refuses a command that runs, through a wrapper and with its own rights, a file that others than root
// can change. It needs no more of such a file, because the command may do without it.
func CheckWrappedOwners(node, path string, args []string) error {
	for _, p := range shellscript.Wrapped(slices.Concat([]string{path}, args)) {
		if !filepath.IsAbs(p.Name) || p.Node != "" && p.Node != node {
			continue
		}
		if info, err := os.Stat(p.Name); err != nil || !info.Mode().IsRegular() {
			continue
		}
		if _, err := checkPathBy(p.Name, checkUnchangeable); err != nil && !errors.As(err, new(absentError)) {
			return err
		}
	}
	return nil
}

// inServicePath returns the file that a detached command means by a name, or "" if there is none.
func inServicePath(name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	for dir := range strings.SplitSeq(servicePath, ":") {
		if file, err := exec.LookPath(filepath.Join(dir, name)); err == nil {
			return file
		}
	}
	return ""
}

// finishDetached reaps a detached program. If it had to be ended, the rest of its process group goes with it.
func (r *Runner) finishDetached(a *action, p *process, cause error) Outcome {
	if cause != nil {
		r.kill(a, p)
	}
	waitErr := p.cmd.Wait()
	if held := p.pipe.handOver(); held != nil {
		r.discardOutput(a, held)
	}
	a.leave()
	r.end(a)
	return r.outcome(a, p, cause, waitErr)
}

// leave gives up the cgroup of a detached program that has ended.
func (a *action) leave() {
	if a.cgroup != nil && !a.cgroup.vacated() {
		a.cgroup.abandon()
	}
}

// discardOutput gives a pipe a reader that outlives the daemon, and ends with the last writer. Without one, SIGPIPE would
// end a service that a check has started. A file would not do: on a full disk, a check that prints something fails.
func (r *Runner) discardOutput(a *action, pipe *os.File) {
	defer pipe.Close()
	cmd := exec.Command("/bin/cat")
	cmd.Stdin, cmd.Dir, cmd.Env, cmd.SysProcAttr = pipe, "/", []string{}, &syscall.SysProcAttr{Setsid: true}
	if err := on().start(context.Background(), cmd, a); err != nil {
		r.log.Warn("what a script has left running cannot write its output", "scope", a.c.Scope.String(), "cause", err.Error())
		return
	}
	on().unprotect(cmd.Process.Pid, nil)
	go func() { _ = cmd.Wait() }()
}

// hasLeftovers reports whether a program that has exited, but is not reaped yet, has left processes running.
func (r *Runner) hasLeftovers(a *action, p *process) bool {
	marker, dirs := a.Marker, []string(nil)
	if a.cgroup != nil {
		marker, dirs = "", []string{a.cgroup.dir}
	}
	pids, _ := r.members(search{prefix: marker}, dirs) // the search that ends them reports an error
	return slices.ContainsFunc(pids, func(pid int) bool { return pid != p.cmd.Process.Pid })
}

// isDetached reports whether a marker, or the path of a cgroup, is that of a detached command.
func isDetached(name string) bool {
	return filepath.Base(filepath.Dir(filepath.Clean(name))) == detachedPlace
}
