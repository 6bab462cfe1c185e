package evidence

import (
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/platform/host"
)

// commandWords is how much of a command line may name its program: an interpreter, an option, and the script.
const commandWords = 3

// commandLines is the latest table of processes. All groups share it, because each read starts ps.
type commandLines struct {
	read time.Time
	list []host.Process
}

// commandsOf returns the first words of the command lines of an application's processes, and their users, on a system that
// shows no more.
func (e *Evidence) commandsOf(ctx context.Context, a *drift.Application) (words []string, users []uint32) {
	if e.needs.CommandLines == nil || a.Processes == nil {
		return nil, nil
	}
	pids, table := a.Processes(), &e.holder.commands
	if len(pids) > 0 && time.Since(table.read) > holderEvery {
		ctx, cancel := context.WithTimeout(ctx, askLimit)
		defer cancel()
		list, err := e.needs.CommandLines(ctx, 0)
		if err != nil {
			return a.Commands, a.Running.Users
		}
		table.read, table.list = time.Now(), list
	}
	for _, p := range table.list {
		if slices.Contains(pids, p.PID) {
			words = append(words, p.Args[:min(len(p.Args), commandWords)]...)
			if id, err := strconv.ParseUint(p.User, 10, 32); err == nil && !p.Zombie {
				users = append(users, uint32(id))
			}
		}
	}
	slices.Sort(words)
	slices.Sort(users)
	return slices.Compact(words), slices.Compact(users)
}

// launchedBy uses the table that commandsOf has just read, or else the arguments of the oldest process.
func (e *Evidence) launchedBy(a *drift.Application) []string {
	list := []string{drift.LaunchedBy(a.Running.Arguments)}
	if len(a.Commands) > 0 {
		pids := a.Processes()
		for _, p := range e.holder.commands.list {
			if slices.Contains(pids, p.PID) {
				list = append(list, drift.LaunchedBy(p.Args))
			}
		}
	}
	slices.Sort(list)
	return slices.DeleteFunc(slices.Compact(list), func(path string) bool { return path == "" })
}
