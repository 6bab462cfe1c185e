package install

import (
	"context"
	"encoding/json"
	"io"
	"os"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/nim"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker/orders"
)

// Inspect implements `clworker survey` and `clworker choose-disk`.
func Inspect(ctx context.Context, command string, in io.Reader, out io.Writer) error {
	dir, err := os.MkdirTemp("", "holdfast-survey-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	runner, err := newRunner(dir)
	if err != nil {
		return err
	}
	defer runner.Close()
	return InspectWith(ctx, nim.Options{Runner: runner}, command, in, out)
}

// InspectWith is like Inspect, but uses the caller's runner.
func InspectWith(ctx context.Context, o nim.Options, command string, in io.Reader, out io.Writer) error {
	system := func(at orders.NIM) nim.System {
		o.CommandDir, o.Root = at.CommandDir, at.Root
		return nim.NewSystem(o)
	}
	if command == "survey" {
		var order orders.Survey
		if err := worker.Decode(json.NewDecoder(in), &order); err != nil {
			return err
		}
		return json.NewEncoder(out).Encode(survey(ctx, system(order.NIM), order.Source))
	}
	var order orders.ChooseDisk
	if err := worker.Decode(json.NewDecoder(in), &order); err != nil {
		return err
	}
	last, err := loadRecord(order.StateDir)
	if err != nil {
		return err
	}
	var c orders.Choice
	c.Disk, c.Ours, c.WhyNot = system(order.NIM).FreeDisk(ctx, order.Among, last.Copy)
	return json.NewEncoder(out).Encode(c)
}

func survey(ctx context.Context, m nim.System, source string) orders.Findings {
	var found orders.Findings
	err := m.CheckSource(ctx, source)
	if err == nil {
		found.Disks, err = m.Disks(ctx)
	}
	if err == nil {
		err = nim.NoOlderCopy(found.Disks)
	}
	if err == nil {
		found.Fixes, err = m.InterimFixes(ctx)
	}
	if err != nil {
		found.Refused = err.Error()
	}
	return found
}
