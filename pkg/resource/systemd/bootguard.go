package systemd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// systemd starts an enabled unit at boot, before the daemon knows where its group runs. So such a unit gets a lasting
// drop-in with conditions, of which one must hold. The first is the drop-in that precedes each start by the cluster. The
// last two end the guard if nobody is left to remove it.
const (
	guardDropIn = "50-holdfast-guard.conf"
	freeFile    = "holdfast-free" // beside the drop-ins in /run; systemd ignores it
	guardText   = `# Made by holdfast, so that this unit does not start while another node may run it.
# To start it by hand, take its resource group offline, or suspend the group.
[Unit]
ConditionPathExists=|/run/systemd/system/%[1]s.d/` + dropIn + `
ConditionPathExists=|/run/systemd/system/%[1]s.d/` + freeFile + `
ConditionPathExists=|!%[2]s
ConditionPathExists=|!%[3]s
`
)

var _ executor.StartGuard = (*Units)(nil)

// guardFile lies where systemd keeps what programs have set, apart from the administrator's files, which the nodes compare.
func (x *Units) guardFile(name string) string {
	return filepath.Join(x.o.Root, "/etc/systemd/system.control", name+".d", guardDropIn)
}

// GuardStarts implements executor.StartGuard.
func (x *Units) GuardStarts(ctx context.Context, list []executor.Guarded, while string) error {
	program, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find the daemon's program: %w", err)
	}
	literal := strings.NewReplacer("%", "%%").Replace
	free := map[string]bool{}
	for _, g := range list {
		if name, err := unitOf(g.Resource); err == nil {
			free[name] = g.Free
		}
	}
	var errs []error
	changed := false
	for name := range free {
		text := fmt.Sprintf(guardText, name, literal(while), literal(program))
		_, freeErr := setFile(filepath.Join(x.dropInDir(name), freeFile), "No node has its resource group.\n", free[name])
		written, err := setFile(x.guardFile(name), text, true)
		changed, errs = changed || written, append(errs, freeErr, err)
	}
	files, _ := filepath.Glob(x.guardFile("*")) // fails only for a bad pattern
	for _, file := range files {
		name := strings.TrimSuffix(filepath.Base(filepath.Dir(file)), ".d")
		if _, wanted := free[name]; !wanted {
			_, err := setFile(file, "", false)
			_, freeErr := setFile(filepath.Join(x.dropInDir(name), freeFile), "", false)
			changed, errs = changed || err == nil, append(errs, err, freeErr)
		}
	}
	if changed {
		errs = append(errs, x.o.Runner.Run(ctx, x.command(surveyScope, "daemon-reload", askTimeout*3, nil)).Err)
	}
	return errors.Join(errs...)
}

// setFile writes or removes a file in a directory of drop-ins, and reports whether it has written it.
func setFile(path, text string, wanted bool) (written bool, err error) {
	old, err := os.ReadFile(path)
	switch {
	case !wanted && errors.Is(err, os.ErrNotExist), wanted && string(old) == text:
		return false, nil
	case !wanted:
		return false, os.Remove(path)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return false, err
	}
	if err := os.WriteFile(path+".new", []byte(text), 0o644); err != nil { //nolint:gosec // systemd warns of units that not everybody can read
		return false, err
	}
	err = os.Rename(path+".new", path)
	return err == nil, err
}

// dropGuard lets a unit start whose drop-in cannot be written.
func (x *Units) dropGuard(ctx context.Context, r executor.Resource, name string) error {
	if x.taken(name) || os.Remove(x.guardFile(name)) != nil {
		return nil
	}
	return x.systemctl(ctx, r, "daemon-reload", askTimeout*3).Err
}
