// Package eventstest fakes the commands that run around events, for tests.
package eventstest

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// Commands fakes commands. A command's name determines what it does: /hang, /fail or anything else. Each is recorded
// when it starts.
type Commands struct {
	Env   map[string][]string // of each command, by event/phase:name
	Stuck bool                // a killed command does not exit
	Fails map[string]int      // how many more times a command fails, by path

	mu     sync.Mutex
	notes  []string
	inside map[executor.Scope]int
}

// New returns a Commands that has recorded nothing.
func New() *Commands {
	return &Commands{Env: map[string][]string{}, inside: map[executor.Scope]int{}, Fails: map[string]int{}}
}

// Unfinished returns an error if a command of the scope has not exited.
func (r *Commands) Unfinished(s executor.Scope) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.inside[s] > 0 {
		return errors.New("a command has not ended")
	}
	return nil
}

// Note appends a word to the record that Noted returns.
func (r *Commands) Note(s string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.notes = append(r.notes, s)
}

// Noted returns the commands so far, in the order in which they started.
func (r *Commands) Noted() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return strings.Join(r.notes, " ")
}

// Forget clears the record.
func (r *Commands) Forget() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.notes = nil
}

// Play runs a command.
func (r *Commands) Play(ctx context.Context, c executor.Command) executor.Outcome {
	if ctx.Err() != nil {
		return executor.Outcome{Exit: -1, Err: context.Cause(ctx)}
	}
	key := c.Args[0] + "/" + c.Args[1] + ":" + filepath.Base(c.Path)
	r.mu.Lock()
	r.notes = append(r.notes, key)
	r.Env[key] = c.Env
	r.inside[c.Scope]++
	fails := r.Fails[c.Path] > 0
	if fails {
		r.Fails[c.Path]--
	}
	r.mu.Unlock()
	end := func() {
		r.mu.Lock()
		r.inside[c.Scope]--
		r.mu.Unlock()
	}
	if strings.HasPrefix(c.Path, "/hang") {
		select {
		case <-ctx.Done():
			if r.Stuck {
				return executor.Outcome{Exit: -1, Err: executor.ErrStuck} // it cannot be killed
			}
		case <-time.After(c.Timeout):
		}
		end()
		return executor.Outcome{Exit: -1, Err: errors.New("it was killed")}
	}
	end()
	if fails || strings.HasPrefix(c.Path, "/fail") {
		return executor.Outcome{Exit: 3, Output: "no luck\n", Err: errors.New("ended with exit status 3")}
	}
	return executor.Outcome{Output: "all\nwell\n"}
}
