package script

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// emptyScript has only comments and commands that do nothing.
var emptyScript = regexp.MustCompile(`\A(\s*(#.*|:|true|exit( +0)?)?[ \t]*(\n|\z))*\z`)

// asksNothing reports whether a stop script certainly leaves the end of the processes to the cluster.
func asksNothing(script string) bool {
	if filepath.Base(script) == "true" {
		return true
	}
	info, err := os.Stat(script)
	if err != nil || info.Size() > 4096 {
		return false
	}
	text, err := os.ReadFile(script)
	return err == nil && emptyScript.Match(text)
}

// awaitShutdown gives the processes that a successful stop script has left the rest of its time, and names those that
// remain.
func (x *Applications) awaitShutdown(ctx context.Context, r executor.Resource, shutdown *executor.Shutdown, limit time.Duration) error {
	if asksNothing(r.App.StopScript) {
		shutdown.Terminate()
	}
	began := time.Now()
	pids, err := shutdown.Await(ctx, limit)
	if len(pids) == 0 {
		return err
	}
	sentence := fmt.Sprintf("node %s kills the processes %v of application %s, which still run %.0f s after its stop script",
		x.run.Node(), pids, r.Name, time.Since(began).Seconds())
	x.log.Info("processes remain after the stop script", "application", r.Name, "group", r.Group, "what", sentence)
	if _, adopted := x.reclaimed.Load(executor.ScopeOf(r)); !adopted { // or end names them
		x.tellKilled(r, sentence)
	}
	return nil
}
