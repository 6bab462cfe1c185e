// Package update has the rules of a rolling update: which node comes next and what to do with it, given the leader's
// view. It has no I/O and no clock.
//
// Any leader may advance a run from any copy that is not ahead of the work actually done, because each order can safely
// be repeated. An update never makes two nodes hold one group, because it only issues requests that operators issue
// too: stopping and starting cluster services, and moving a group.
package update

import (
	"slices"
	"time"
)

// A Step is the progress of a node's update.
type Step string

// The steps, in their order.
const (
	Waiting   Step = "waiting"
	Leaving   Step = "leaving" // its groups move away, and its cluster services stop
	Running   Step = "running" // the program runs
	Rebooting Step = "rebooting"
	Joining   Step = "joining" // its cluster services start
	Verifying Step = "verifying"
	Soaking   Step = "soaking" // the cluster must stay quiet for some time
	Done      Step = "done"
)

// A Part is the update of one node.
type Part struct {
	Node  string    `json:"node"`
	Step  Step      `json:"step"`
	Since time.Time `json:"since,omitzero"` // start of the step
	Begun time.Time `json:"begun,omitzero"`
	Ended time.Time `json:"ended,omitzero"`
	// Try counts the attempts to run the program. Over means that this attempt has ended, so the next run is a new
	// attempt.
	Try  int  `json:"try,omitempty"`
	Over bool `json:"over,omitempty"`
	// Boot is the boot in which the program has asked for a reboot.
	Boot string `json:"boot,omitempty"`
	// Trouble is when the current problem began, or zero if there is none.
	Trouble time.Time `json:"trouble,omitzero"`
	// Joined is when the node rejoined the cluster.
	Joined  time.Time `json:"joined,omitzero"`
	Failed  string    `json:"failed,omitempty"` // why the update has ended here
	Warning string    `json:"warning,omitempty"`
	// Untouched, with Failed, means that nothing was done to the node.
	Untouched bool `json:"untouched,omitempty"`
	// Disk receives a copy of rootvg before an lpp_source is installed. It is zero if there is no free disk.
	Disk    Disk    `json:"disk,omitzero"`
	Reached Reached `json:"reached,omitzero"`
	// Touched means that the program may have changed the node before the update was resumed.
	Touched bool `json:"touched,omitempty"`

	// Ran are the groups that were online before the node left, and Left those that were online on it.
	Ran  []string `json:"ran,omitempty"`
	Left []string `json:"left,omitempty"`
	// Restarted are the groups that have failed once on an updated node since this one joined.
	Restarted []string `json:"restarted,omitempty"`
	// Event is the newest event in the history when the step started. Well is the time since which all groups have been
	// healthy.
	Event uint64    `json:"event,omitempty"`
	Well  time.Time `json:"well,omitzero"`
	// Retreat is why the update will fail, once the Moves are done.
	Retreat string `json:"retreat,omitempty"`
	Moves   []Move `json:"moves,omitempty"`
	// Suspect is the updated node on which the group Victim has failed.
	Suspect string `json:"suspect,omitempty"`
	Victim  string `json:"victim,omitempty"`
}

// Reached is the progress of an lpp_source installation on a node, which determines how to roll it back.
type Reached struct {
	Copied   bool `json:"copied,omitempty"`   // the old system is on the part's disk
	Installs bool `json:"installs,omitempty"` // the running system may have been changed
}

// A Run is one rolling update.
type Run struct {
	ID      string        `json:"id"`
	Command string        `json:"command"`
	Source  string        `json:"lpp_source,omitempty"` // in place of Command
	Soak    time.Duration `json:"soak"`
	By      string        `json:"by"`
	Begun   time.Time     `json:"begun"`
	Parts   []Part        `json:"parts"` // in the order of the definition
	Stop    bool          `json:"stop,omitempty"`
	Told    bool          `json:"told,omitempty"` // its end is recorded in the history
	// Known are the errors that a verification found before the first node was touched. Looked means that this
	// verification has run.
	Known  []string `json:"known,omitempty"`
	Looked bool     `json:"looked,omitempty"`
	// Waits describes what the run is waiting for.
	Waits string `json:"waits,omitempty"`
	// Dismissed means that an operator has given up the failed run.
	Dismissed bool `json:"dismissed,omitempty"`
}

// New returns a new run.
func New(id, command, by string, soak time.Duration, nodes []string, now time.Time) *Run {
	r := &Run{ID: id, Command: command, By: by, Soak: soak, Begun: now}
	for _, n := range nodes {
		r.Parts = append(r.Parts, Part{Node: n, Step: Waiting, Since: now})
	}
	return r
}

// Clone returns a deep copy.
func (r *Run) Clone() *Run {
	if r == nil {
		return nil
	}
	c := *r
	c.Parts, c.Known = slices.Clone(r.Parts), slices.Clone(r.Known)
	for i := range c.Parts {
		p := &c.Parts[i]
		p.Ran, p.Left, p.Moves = slices.Clone(p.Ran), slices.Clone(p.Left), slices.Clone(p.Moves)
		p.Restarted = slices.Clone(p.Restarted)
	}
	return &c
}

// A State is the status of a whole run.
type State string

// The states.
const (
	Goes     State = "running"
	Stopping State = "stopping" // it ends when the current node is done
	Stopped  State = "stopped"
	Failed   State = "failed"
	Success  State = "success"
)

// State returns the run's status.
func (r *Run) State() State {
	left := false
	for i := range r.Parts {
		if r.Parts[i].Failed != "" {
			return Failed
		}
		left = left || r.Parts[i].Step != Done
	}
	switch {
	case !left:
		return Success
	case r.Stop && r.Current() == nil:
		return Stopped
	case r.Stop:
		return Stopping
	}
	return Goes
}

// Ended reports whether the run will take no further action by itself.
func (r *Run) Ended() bool {
	s := r.State()
	return s == Stopped || s == Failed || s == Success
}

// FailedPart returns the part at which the run failed, or nil.
func (r *Run) FailedPart() *Part {
	if i := slices.IndexFunc(r.Parts, func(p Part) bool { return p.Failed != "" }); i >= 0 {
		return &r.Parts[i]
	}
	return nil
}

// Current returns the part in progress, or nil.
func (r *Run) Current() *Part {
	for i := range r.Parts {
		if s := r.Parts[i].Step; s != Waiting && s != Done || r.Parts[i].Retreat != "" {
			return &r.Parts[i]
		}
	}
	return nil
}

// Resume continues a run that ended early, with the cluster's current nodes. Application failures up to the given event
// of the history no longer count.
func (r *Run) Resume(nodes []string, event uint64, now time.Time) {
	if !r.Ended() { // it had only been asked to stop
		r.Stop = false
		return
	}
	r.Stop, r.Told, r.Dismissed, r.Waits = false, false, false, ""
	r.Parts = slices.DeleteFunc(r.Parts, func(p Part) bool { return !slices.Contains(nodes, p.Node) })
	for _, n := range nodes {
		if !slices.ContainsFunc(r.Parts, func(p Part) bool { return p.Node == n }) {
			r.Parts = append(r.Parts, Part{Node: n, Step: Waiting})
		}
	}
	for i := range r.Parts {
		p := &r.Parts[i]
		if p.Step == Done {
			continue
		}
		p.Failed, p.Untouched, p.Since, p.Joined, p.Trouble = "", false, now, now, time.Time{}
		p.Event, p.Well, p.Moves, p.Restarted, p.Suspect, p.Victim = event, time.Time{}, nil, nil, "", ""
		switch p.Step {
		case Waiting:
			p.Ran = nil
		case Running: // an operator may have started cluster services meanwhile
			p.Step, p.Touched, p.Left = Leaving, true, nil
		}
	}
}
