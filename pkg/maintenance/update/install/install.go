// Package install is the part of clworker that updates AIX from an lpp_source. The daemon's side is pkg/daemon/feature/update.
//
// It copies rootvg and then updates the running system, as PowerHA's cl_ezupdate does. It does not update the copy and
// boot from it, because the node votes while the copy is made and would come back with a log that has forgotten votes.
package install

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/nim"
	rules "github.com/holdfast-ha/holdfast/pkg/maintenance/update"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker/orders"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

type job struct{ orders.Install }

// A record is the content of orders.ProgressFile. Copy may come from an earlier update.
type record struct {
	orders.Progress
	Copy nim.Copy `json:"copy"`
}

func loadRecord(stateDir string) (r record, err error) {
	err = orders.LoadProgress(stateDir, &r)
	return r, err
}

func (r *record) save(stateDir string) error {
	return durable.Save(filepath.Join(stateDir, orders.ProgressFile), orders.FileFormat, r)
}

// newRunner returns a runner for AIX commands that keeps its files in dir.
func newRunner(dir string) (*executor.Runner, error) {
	return executor.NewRunner(executor.RunnerOptions{Dir: dir, BootID: "update", CgroupRoot: "none"})
}

// Work implements `clworker update DIR`. It returns the exit status.
func Work(args []string, out io.Writer) int {
	if len(args) != 1 {
		fmt.Fprintln(out, "only clstrmgrd starts this command. To update the nodes, run clmgr update cluster")
		return 2
	}
	runner, err := newRunner(filepath.Join(args[0], "commands"))
	if err != nil {
		fmt.Fprintln(out, err)
		return 1
	}
	defer runner.Close()
	tell := func(s string) { fmt.Fprintln(out, s) }
	return Install(context.Background(), args[0], nim.Options{Runner: runner, Tell: tell})
}

// Install carries out the order in the directory of an attempt, and returns the exit status.
func Install(ctx context.Context, dir string, o nim.Options) int {
	var j job
	_, err := durable.Load(filepath.Join(dir, orders.InstallFile), orders.FileFormat, &j.Install)
	if err == nil {
		o.CommandDir, o.Root = j.CommandDir, j.Root
		err = j.do(ctx, nim.NewSystem(o))
	}
	if err == nil {
		return rules.RebootNeeded
	}
	text := strings.ReplaceAll(err.Error(), "\n", ". ")
	o.Tell(text)
	_ = os.WriteFile(filepath.Join(dir, orders.FailureFile), []byte(text), 0o600) // without it the daemon uses the last line
	return 1
}

func (j *job) do(ctx context.Context, m nim.System) error {
	r, err := loadRecord(j.StateDir)
	if err != nil {
		return err
	}
	if r.Run != j.Run {
		r = record{Run: j.Run, Copy: r.Copy}
	}
	return m.UpdateAll(ctx, j.Source, func() error {
		err := j.copyRoot(ctx, m, &r)
		r.Reached.Installs = r.Reached.Installs || err == nil
		return errors.Join(err, r.save(j.StateDir))
	})
}

// copyRoot makes the copy only once per run, because a later attempt would replace the old system with a half-updated
// one.
func (j *job) copyRoot(ctx context.Context, m nim.System, r *record) error {
	if j.Disk.Name == "" {
		return nil
	}
	if r.Reached.Installs {
		disks, err := m.Disks(ctx)
		if err != nil {
			return err
		}
		if r.Reached.Copied = r.Copy.Among(disks); !r.Reached.Copied {
			return fmt.Errorf("the copy of rootvg is no longer on %s. Start the node, and begin a new update",
				j.Disk.Name)
		}
		return nil
	}
	state, err := filepath.EvalSymlinks(j.StateDir)
	if err != nil {
		return err
	}
	// Without its log, a node that boots from the copy cannot vote before it has joined again.
	order := nim.CopyOrder{Disk: j.Disk, Reserved: j.Reserved, Without: filepath.Join(state, "raft"), Last: r.Copy}
	made, err := m.CopyRoot(ctx, order)
	if made.Disk.Name != "" {
		r.Copy, r.Reached.Copied = made, made.Complete
	}
	return err
}
