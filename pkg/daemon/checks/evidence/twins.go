package evidence

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/platform/host"
)

// A test instance on a standby may have the application's port. After a takeover it would answer the monitor and the clients.
// Where the system does not show who has a port, the same command line is the sign of that.

const (
	twinsEvery = 30 * time.Second // each look starts ps
	maxServers = 32
)

// A server is a process that runs a program of the application's own. The digest is that of its user and its arguments,
// which may hold a password.
type server struct {
	Program string `json:"program"`
	Digest  string `json:"digest"`
}

func (e *Evidence) serverOf(p host.Process) (s server) {
	if s.Program = drift.OwnProgram(p.Args[:min(len(p.Args), commandWords)]); s.Program != "" {
		h := hmac.New(sha256.New, []byte(e.needs.Key))
		fmt.Fprintf(h, "%s %q", p.User, p.Args)
		s.Digest = fmt.Sprintf("%.12x", h.Sum(nil))
	}
	return s
}

// serversOf uses the table that commandsOf has just read. shared are those that also run beside the application, as a node's
// own backup agent does. That shows that two of them can share a node.
func (e *Evidence) serversOf(uses *drift.Group) (list, shared []server) {
	for i := range uses.Applications {
		a := &uses.Applications[i]
		if len(a.Commands) == 0 || a.Everywhere || len(a.Standing) > 0 {
			continue
		}
		pids := a.Processes()
		var own []server
		beside := map[server]bool{}
		for _, p := range e.holder.commands.list {
			if s := e.serverOf(p); !slices.Contains(pids, p.PID) {
				beside[s] = true
			} else if s.Program != "" && !slices.Contains(a.Scripts, s.Program) && !slices.Contains(own, s) && len(own) < maxServers {
				own = append(own, s)
			}
		}
		for _, s := range own {
			if !beside[s] && !slices.Contains(list, s) && len(list) < maxServers {
				list = append(list, s)
			} else if beside[s] {
				shared = append(shared, s)
			}
		}
	}
	return list, shared
}

// twins finds the processes that run here as the application's do on the holder, and belong to no group of this node.
func (s *standby) twins(ctx context.Context, w *watched) (found []drift.Difference) {
	if len(w.Servers) == 0 || s.needs.CommandLines == nil {
		return nil
	}
	wanted, view := slices.Clone(w.Servers), s.View()
	s.holder.mu.Lock()
	for name := range view.Groups {
		if h := s.holder.groups[name]; h != nil && h.uses != nil {
			wanted = slices.DeleteFunc(wanted, func(x server) bool { return slices.Contains(h.servers, x) || slices.Contains(h.shared, x) })
		} else if view.Instance(name, s.Name()).Held { // its processes are not known
			wanted = nil
		}
	}
	s.holder.mu.Unlock()
	isTwin := func(p host.Process) bool { return slices.Contains(wanted, s.serverOf(p)) }
	table := &s.commands
	// An old table may still show the group's own run here.
	if age := time.Since(table.read); len(wanted) > 0 && (age > twinsEvery || age > holderEvery && slices.ContainsFunc(table.list, isTwin)) {
		table.read = time.Now()
		table.list, _ = s.needs.CommandLines(ctx, 0) // the probes report a ps that fails
	}
	for _, p := range table.list {
		subject := "process " + s.serverOf(p).Program
		if isTwin(p) && !slices.ContainsFunc(found, func(d drift.Difference) bool { return d.Subject == subject }) {
			found = append(found, drift.Difference{Subject: subject, Weight: drift.Likely,
				Fault: fmt.Sprintf("runs there already (pid %d), with the same user and arguments as on %s, and may have the application's port", p.PID, w.holder)})
		}
	}
	return found
}
