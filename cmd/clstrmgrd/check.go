package main

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/daemon/node/startup"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
)

// checkPatience bounds the whole check.
const checkPatience = 20 * time.Second

// runCheck is `clstrmgrd --check`: one line for each point, and a status that says whether the daemon would work.
func runCheck(node *config.Node, volume string, out io.Writer) int {
	ctx, cancel := context.WithTimeout(context.Background(), checkPatience)
	defer cancel()
	missing := 0
	var program []startup.Finding
	if !node.Witness {
		program = append(program, checkWorker(ctx)) // before a disk that hangs uses up the time
	}
	for _, f := range append(startup.CheckSystem(ctx, startup.SystemCheck{Node: node, Volume: volume}), program...) {
		word := "ok"
		switch f.Grade {
		case startup.Missing:
			word = "MISSING"
			missing++
		case startup.Notable:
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
func checkWorker(ctx context.Context) startup.Finding {
	ctx, cancel := context.WithTimeout(ctx, checkPatience/4)
	defer cancel()
	path, err := worker.Check(ctx)
	if err != nil {
		return startup.Finding{Point: worker.Name, Grade: startup.Notable,
			Text: "backups, rebuilds, mail, webhooks and updates from an lpp_source will fail: " + err.Error()}
	}
	return startup.Finding{Point: worker.Name, Grade: startup.Well, Text: path}
}
