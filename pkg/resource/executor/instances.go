package executor

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"
)

// Nothing is started beside an instance that somebody else has started, and no standby keeps one. Runner.Seek is the
// look for those, before a start, at a handover, on a standby and on the holder alike. What a caller does with an
// instance depends on its Kinship: a standby ends only Same, and a start also what has SameData.

// A Seeker is an Executor whose Probe sees only the instances that this node has started or adopted.
type Seeker interface {
	// Remember notes what the processes of the application's own start look like. It is cheap once they have settled.
	Remember(r Resource, mounts []string) error
	// Likenesses returns what this node has remembered or learned, and Learn takes over what the holder has.
	Likenesses(r Resource) []Likeness
	Learn(r Resource, theirs []Likeness) error
	// Seek lists the other instances on this node. It changes nothing.
	Seek(r Resource, clues Clues) []Instance
	// Suspects lists the daemons whose command stands in the start script, while no start of its present text has been seen.
	// They may be helpers, so they are not adopted. Those that followed an edit end just before the script runs them anew.
	Suspects(r Resource) []int
	// Doubles lists the instances that are the Same as the application's own, and were not there long before its start.
	Doubles(r Resource, clues Clues) []Instance
	// Replacements lists the instances of at least that kinship that have taken the application's place. It changes nothing.
	Replacements(r Resource, clues Clues, least Kinship) ([]Instance, error)
	// Adopt makes the replacements the application, but ends those that are astray.
	Adopt(ctx context.Context, r Resource, clues Clues, least Kinship) error
	// End ends instances, without the stop script, which might reach the application on another node.
	End(ctx context.Context, r Resource, instances []Instance, why string) error
}

// Clues are what an application's process monitors say about its processes.
type Clues struct {
	// Named reports whether a monitor names the process's program. It may be nil.
	Named func(pid int) bool
	// Filed has the processes that the monitors' PID files name. The time says when the file was written, and is zero
	// unless that was certainly on this machine and in this boot.
	Filed map[int]time.Time
	// Others lists the node's applications of the same kind. It may be nil.
	Others func() []Resource
	// Mounts lists the mount points of the group. It may be nil.
	Mounts func() []string
	// Age is how old the list of processes may be. Whoever acts on the result leaves it at 0.
	Age time.Duration
}

// An Instance is a process without an owner that resembles one of an application's first.
type Instance struct {
	PID     int
	Started uint64 // in Ticks
	Kinship Kinship
	// Apart means that it ran beside the cluster's own instance, or that a service manager runs it. So it is no
	// replacement for that, and is neither adopted nor ended.
	Apart bool
	// SameData means that it has all the application's arguments, at most more flags, and nothing that chooses other data.
	SameData bool
	// Astray means that it works beneath the group's disks, or outside them unlike the cluster's own instance (astray.go).
	Astray bool
	// Shown means that Twins has reported it.
	Shown   bool
	program string
}

// Runs reports whether the instance has one of these fingerprints.
func (i Instance) Runs(programs []string) bool { return slices.Contains(programs, i.program) }

// PIDsOf lists the instances' processes.
func PIDsOf(instances []Instance) (pids []int) {
	for _, i := range instances {
		pids = append(pids, i.PID)
	}
	return pids
}

// Seek lists the processes without an owner that resemble the application.
func (r *Runner) Seek(s Scope, known []Likeness, clues Clues) (found []Instance) {
	known = slices.DeleteFunc(slices.Clone(known), func(l Likeness) bool { return l.Program == "" })
	if len(known) == 0 && len(clues.Filed) == 0 {
		return nil
	}
	shared, _ := r.census.table.Within(clues.Age, readSeekTable)
	table, graded, best := shared.all, map[int]Instance{}, make([]Kinship, len(known))
	candidates := r.strays(s, shared.suspects(r, s, known, clues.Filed), 0, func(p listed) bool {
		if heirOf := r.presumed.scopeOf(p.pid); heirOf != "" && heirOf != scopePath(s) {
			return false
		}
		graded[p.pid] = grade(p, known, clues)
		return graded[p.pid].Kinship != Unrelated
	})
	for _, p := range candidates {
		in := on().surroundings(p.pid)
		for i := range known {
			kinship, _ := known[i].judge(p, in, clues.Mounts)
			best[i] = max(best[i], kinship)
		}
	}
	whole := slices.Min(append(best, Same))
	for _, p := range candidates {
		// One of several processes may be a helper that others run too, such as tail or ssh-agent.
		i := graded[p.pid]
		if _, filed := clues.Filed[p.pid]; !filed && (clues.Named == nil || !clues.Named(p.pid)) {
			if i.Kinship = min(i.Kinship, whole); whole == Unrelated && on().abandoned(p.parent) {
				i.Kinship = Kin
			}
		}
		r.vigils.with(s, func(v *vigil) {
			i.Shown = slices.Contains(v.twins, p.pid)
			for _, seen := range v.seen {
				i.Apart = i.Apart || p.started+overlap < seen && !i.Shown
			}
		})
		if i.Kinship != Unrelated {
			_, filed := clues.Filed[p.pid]
			if i.Astray = covered(p, table, clues.Mounts) || astray(p, table, known); i.Astray && filed && i.Kinship == Same { // a monitor takes it for the application
				i.Apart = false
			}
			found = append(found, i)
		}
	}
	return found
}

// grade judges one process by itself.
func grade(p listed, known []Likeness, clues Clues) Instance {
	i, in := Instance{PID: p.pid, Started: p.started, program: p.fingerprint()}, on().surroundings(p.pid)
	if in.enclosed || i.program == "" {
		return i
	}
	written, filed := clues.Filed[p.pid]
	for _, l := range known {
		kinship, sameData := l.judge(p, in, clues.Mounts)
		if i.Kinship, i.SameData = max(i.Kinship, kinship), i.SameData || sameData; filed && l.User == digest(p.user) && l.byCommand(p, in) != Unrelated {
			i.Kinship = Same
		}
	}
	// A file that is older than its process is left over from another one.
	if i.Kinship < Alike && !written.IsZero() && p.started <= TicksAgo(time.Since(written))+100 {
		i.Kinship, i.Apart = Alike, strings.Contains(on().cgroupOf(p.pid), ".service")
	}
	return i
}

// family returns those of the instances that still live, with their descendants.
func (r *Runner) family(s Scope, instances []Instance) []listed {
	table, _ := on().table(nil) // without it, nothing is touched
	first := slices.DeleteFunc(slices.Clone(table), func(p listed) bool {
		return !slices.ContainsFunc(instances, func(i Instance) bool { return i.PID == p.pid && i.program == p.fingerprint() })
	})
	return slices.DeleteFunc(withDescendants(first, table), func(p listed) bool { return p.pid == os.Getpid() || r.OwnerOf(s, p.pid) != Nobody })
}

// AdoptInstances makes the instances and their descendants part of the scope. It returns their fingerprints, or nil if
// none could be adopted.
func (r *Runner) AdoptInstances(s Scope, instances []Instance) (programs []string) {
	if family := r.family(s, instances); len(family) == 0 || on().adopt(r, s, family) == 0 {
		return nil
	}
	for _, i := range instances {
		if !slices.Contains(programs, i.program) && len(programs) < maxPrograms {
			programs = append(programs, i.program)
		}
	}
	return programs
}

// EndInstances ends the instances and their descendants.
func (r *Runner) EndInstances(ctx context.Context, s Scope, instances []Instance) error {
	left := signalAndWait(ctx, r.family(s, instances), syscall.SIGTERM, evictGrace)
	if left = signalAndWait(ctx, left, syscall.SIGKILL, r.o.KillWait); len(left) > 0 {
		return fmt.Errorf("processes %v: %w", pidsOf(left), ErrStuck)
	}
	return nil
}
