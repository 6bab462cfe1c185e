package update

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	rules "github.com/holdfast-ha/holdfast/pkg/maintenance/update"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker/orders"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// A question queries one try of a program. With Begin, Install or Reboot set, it is an order.
type question struct {
	Run    string `json:"run,omitempty"`
	Try    int    `json:"try,omitempty"`
	Begin  string `json:"begin,omitempty"`  // run this program, unless this try has started
	Reboot string `json:"reboot,omitempty"` // reboot, if this is still the current boot
	Check  string `json:"check,omitempty"`  // only check that this program can be run
	// Install is like Begin, with an lpp_source instead of a program. Disk gets a copy of rootvg first.
	Install string     `json:"install,omitempty"`
	Disk    rules.Disk `json:"disk,omitzero"`
}

// An answer reports the state of a try.
type answer struct {
	Boot    string             `json:"boot"`
	State   rules.ProgramState `json:"state,omitempty"`
	Exit    int                `json:"exit,omitempty"`
	Said    string             `json:"said,omitempty"`
	Reached rules.Reached      `json:"reached,omitzero"`
}

// wrapper runs the program and writes its exit status to a file, so that the program can outlive the daemon, which it
// may update too.
const wrapper = `echo $$ >"$1/pid"
(shift; exec "$@") </dev/null
echo $? >"$1/status.new" && mv "$1/status.new" "$1/status"`

func (u *Updates) serveNode(ctx context.Context, _ string, q question) (answer, error) {
	u.node.Lock()
	defer u.node.Unlock()
	out := answer{Boot: u.needs.BootID}
	if q.Check != "" {
		if err := u.needs.CheckScript(q.Check); err != nil {
			out.State, out.Said = rules.ProgramLost, err.Error()
		}
		return out, nil
	}
	if q.Run == "" || strings.ContainsAny(q.Run, "/\x00") {
		return out, errors.New("the update has no valid id")
	}
	dir := filepath.Join(u.needs.StateDir, "update", fmt.Sprintf("%s-%d", q.Run, q.Try))
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		if q.Begin == "" && q.Install == "" {
			out.Reached = u.reached(q.Run)
			return out, nil
		}
		if err := u.begin(dir, q); err != nil {
			return out, err
		}
	}
	if q.Reboot != "" && q.Reboot == u.needs.BootID && !u.reboots {
		if u.View().Node(u.Name()).Up() {
			return out, fmt.Errorf("node %s cannot reboot while its cluster services run", u.Name())
		}
		if err := u.needs.Reboot(ctx); err != nil {
			return out, fmt.Errorf("node %s cannot reboot: %w", u.Name(), err)
		}
		u.reboots = true
	}
	out = u.program(dir, out)
	out.Reached = u.reached(q.Run) // read last, so that it is final if the program has exited
	return out, nil
}

// begin starts the program. The try's directory is created first, and only once, so the program never runs twice.
func (u *Updates) begin(dir string, q question) error {
	if u.View().Node(u.Name()).Up() {
		return fmt.Errorf("the program cannot run while cluster services of node %s run", u.Name())
	}
	all := filepath.Dir(dir)
	if err := os.MkdirAll(all, 0o700); err != nil {
		return err
	}
	old, err := os.ReadDir(all)
	if err != nil {
		return err
	}
	for _, e := range old {
		path := filepath.Join(all, e.Name())
		if u.program(path, answer{}).State == rules.ProgramRuns {
			return fmt.Errorf("the program of an earlier try still runs on node %s", u.Name())
		}
		if !strings.HasPrefix(e.Name(), q.Run+"-") { // keep this run's tries, so that none is repeated
			_ = os.RemoveAll(path)
		}
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	if err := durable.Write(filepath.Join(dir, "boot"), []byte(u.needs.BootID), 0o600); err != nil {
		return errors.Join(err, os.RemoveAll(dir)) // it has not started
	}
	program := []string{q.Begin}
	if q.Install != "" {
		program, err = u.installer(dir, q)
	} else {
		err = u.needs.CheckScript(q.Begin)
	}
	if err == nil {
		out := u.needs.Run(u.Context(), executor.Command{Scope: executor.Scope{Kind: "update", Name: "program"}, Op: "update", Path: "/bin/sh", Trusted: true, Background: true,
			Args: append([]string{"-c", wrapper, "update", dir}, program...),
			Env:  []string{"HOLDFAST_NODE=" + u.Name()}})
		err = out.Err
	}
	if err != nil {
		return os.WriteFile(filepath.Join(dir, "refused"), []byte(err.Error()), 0o600)
	}
	u.began = dir
	return nil
}

// program derives the state of a try from the files in its directory.
func (u *Updates) program(dir string, out answer) answer {
	read := func(name string) string {
		text, _ := os.ReadFile(filepath.Join(dir, name))
		return strings.TrimSpace(string(text))
	}
	ended := func() bool {
		exit, err := strconv.Atoi(read("status"))
		if err != nil {
			return false
		}
		out.State, out.Exit, out.Said = rules.ProgramEnded, exit, u.lastLine()
		if failure := read(orders.FailureFile); failure != "" {
			out.Said = strconv.Quote(failure)
		}
		return true
	}
	if ended() {
		return out
	}
	if why := read("refused"); why != "" {
		out.State, out.Said = rules.ProgramLost, why
		return out
	}
	pid, err := strconv.Atoi(read("pid"))
	switch {
	case read("boot") != u.needs.BootID:
		out.State, out.Said = rules.ProgramLost, "the node was booted while the program ran"
	case err != nil && u.began == dir: // its shell has not written the PID yet
		out.State = rules.ProgramRuns
	case err != nil:
		out.State, out.Said = rules.ProgramLost, "the daemon ended before the program began"
	case errors.Is(syscall.Kill(pid, 0), syscall.ESRCH):
		if !ended() { // it may have exited between the two checks
			out.State, out.Said = rules.ProgramLost, "it was ended without an exit status"
		}
	default:
		out.State = rules.ProgramRuns
	}
	return out
}

// lastLine quotes the last line that the program printed.
func (u *Updates) lastLine() string {
	files, _ := filepath.Glob(filepath.Join(u.needs.OutputDir, "*.update.program.log"))
	if len(files) == 0 {
		return ""
	}
	f, err := os.Open(files[0])
	if err != nil {
		return ""
	}
	defer f.Close()
	const most = 4 << 10
	info, err := f.Stat()
	if err != nil {
		return ""
	}
	text := make([]byte, min(most, info.Size()))
	n, _ := f.ReadAt(text, info.Size()-int64(len(text)))
	return executor.Outcome{Output: string(text[:n])}.Quoted()
}
