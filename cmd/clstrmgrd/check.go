package main

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/machine"
	"github.com/holdfast-ha/holdfast/pkg/config"
	"github.com/holdfast-ha/holdfast/pkg/worker"
)

// checkPatience bounds the whole check.
const checkPatience = 20 * time.Second

// runCheck is `clstrmgrd --check`: one line for each point, and a status that says whether the daemon would work.
func runCheck(node *config.Node, volume string, out io.Writer) int {
	ctx, cancel := context.WithTimeout(context.Background(), checkPatience)
	defer cancel()
	missing := 0
	var program []machine.Finding
	if !node.Witness {
		program = append(program, checkWorker(ctx)) // before a disk that hangs uses up the time
	}
	for _, f := range append(machine.CheckSystem(ctx, machine.SystemCheck{Node: node, Volume: volume}), program...) {
		word := "ok"
		switch f.Grade {
		case machine.Missing:
			word = "MISSING"
			missing++
		case machine.Notable:
			word = "note"
		}
		fmt.Fprintf(out, "%-8s %-10s %s\n", word, f.Point, f.Text)
	}
	if missing > 0 {
		return exitError
	}
	return exitOK
}

// checkWorker never reports Missing: installers do not restart a daemon that fails the check, and it runs without clworker.
func checkWorker(ctx context.Context) machine.Finding {
	ctx, cancel := context.WithTimeout(ctx, checkPatience/4)
	defer cancel()
	path, err := worker.Check(ctx)
	if err != nil {
		return machine.Finding{Point: worker.Name, Grade: machine.Notable,
			Text: "backups, rebuilds, mail, webhooks and updates from an lpp_source will fail: " + err.Error()}
	}
	return machine.Finding{Point: worker.Name, Grade: machine.Well, Text: path}
}
