package update

import (
	"context"
	"errors"
	"path/filepath"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	rules "github.com/holdfast-ha/holdfast/pkg/maintenance/update"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker/orders"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// An update from an lpp_source runs `clworker update DIR` in place of the administrator's program.

// findWorker returns the path of clworker. Tests replace it.
var findWorker = worker.Path

// reached returns how far a run has progressed on this node. If in doubt, it treats the system as changed.
func (u *Updates) reached(run string) rules.Reached {
	var p orders.Progress
	if err := orders.LoadProgress(u.needs.StateDir, &p); err != nil || p.Run != run {
		return rules.Reached{Installs: err != nil}
	}
	return p.Reached
}

// installer writes the order of a try, and returns the command that carries it out.
func (u *Updates) installer(dir string, q question) ([]string, error) {
	program, err := findWorker()
	if err != nil {
		return nil, err
	}
	d := u.View().Definition
	if d == nil {
		return nil, errors.New("the node does not know the cluster's disks yet")
	}
	o := orders.Install{Run: q.Run, Source: q.Install, Disk: q.Disk, Reserved: reserved(d), StateDir: u.needs.StateDir,
		NIM: u.needs.NIM}
	return []string{program, "update", dir}, durable.Save(filepath.Join(dir, orders.InstallFile), orders.FileFormat, &o)
}

func (u *Updates) serveSurvey(ctx context.Context, _ string, source string) (found orders.Findings, _ error) {
	if err := u.askWorker(ctx, "survey", orders.Survey{Source: source, NIM: u.needs.NIM}, &found); err != nil {
		found.Refused = err.Error()
	}
	return found, nil
}

func (u *Updates) serveChoose(ctx context.Context, _ string, own map[string][]rules.Disk) (c orders.Choice, err error) {
	o := orders.ChooseDisk{Among: own[u.Name()], StateDir: u.needs.StateDir, NIM: u.needs.NIM}
	err = u.askWorker(ctx, "choose-disk", o, &c)
	return c, err
}

func (u *Updates) askWorker(ctx context.Context, command string, order, answer any) error {
	c := executor.Command{Scope: executor.Scope{Kind: "nim", Name: command}, Op: "nim", Args: []string{command},
		Timeout: api.UpdatePlanLimit, KillGrace: 5 * time.Second}
	return worker.Ask(ctx, u.needs.Run, c, order, answer)
}
