package backup

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// A State is the progress of one part of a run.
type State string

// A part starts as Waiting. Lost and Failed parts are retried until they are Final.
const (
	Waiting State = "waiting" // for its turn, or until the cluster is stable
	Running State = "running"
	Lost    State = "lost"    // the leader's conclusion: the node went down, or reports nothing
	Failed  State = "failed"  // the node's report
	Stopped State = "stopped" // an operator has stopped the run
	Success State = "success" // a good image is in the store, or the site's own program has reported success
)

// rank orders the states of one attempt. Later states rank higher, and a node's report outranks the leader's
// conclusion.
var rank = map[State]int{Waiting: 0, Running: 1, Lost: 2, Stopped: 3, Failed: 4, Success: 5}

// A Part is the backup of one subject in one run. Nodes report it in the same form.
type Part struct {
	Of    string `json:"of"`            // the node, the volume group, or the job itself
	Try   int    `json:"try,omitempty"` // attempt number, starting at 1
	State State  `json:"state"`
	Final bool   `json:"final,omitempty"` // no more attempts; a node sets it if a retry would fail the same way
	Node  string `json:"node,omitempty"`  // the node that runs it

	Begun   time.Time `json:"begun,omitzero"`
	Ended   time.Time `json:"ended,omitzero"`
	Read    int64     `json:"read,omitempty"`    // bytes read from the source
	Files   int64     `json:"files,omitempty"`   // files read from the source
	Checked int64     `json:"checked,omitempty"` // bytes read back from the store
	Changed int64     `json:"changed,omitempty"` // files that changed or vanished while they were read
	Size    int64     `json:"size,omitempty"`    // size of the image
	Image   uint64    `json:"image,omitempty"`   // the image's number in the store
	Reason  string    `json:"reason,omitempty"`  // why it has failed, was lost or was stopped
}

// Done reports whether the part is finished and will not be retried.
func (p Part) Done() bool { return p.State == Success || p.State == Stopped || p.Final }

// compare orders the updates of a part. Success in any attempt beats everything else, because the image exists.
func compare(a, b Part) int {
	flag := func(b bool) int {
		if b {
			return 1
		}
		return 0
	}
	return cmp.Or(
		cmp.Compare(flag(a.State == Success), flag(b.State == Success)),
		cmp.Compare(a.Try, b.Try),
		cmp.Compare(rank[a.State], rank[b.State]),
		cmp.Compare(flag(a.Final), flag(b.Final)),
		cmp.Compare(a.Checked, b.Checked),
		cmp.Compare(a.Read, b.Read),
		cmp.Compare(a.Files, b.Files),
		cmp.Compare(a.Changed, b.Changed),
		cmp.Compare(a.Size, b.Size),
		cmp.Compare(a.Image, b.Image),
		a.Ended.Compare(b.Ended),
		a.Begun.Compare(b.Begun),
		strings.Compare(a.Node, b.Node),
		strings.Compare(a.Reason, b.Reason),
		strings.Compare(string(a.State), string(b.State)),
	)
}

// A Run is one execution of a job. Members store copies of it.
type Run struct {
	ID      string    `json:"id"` // job and planned time, the same on every node
	Job     string    `json:"job"`
	Planned time.Time `json:"planned"`        // for a manual run, when it was requested
	Begun   time.Time `json:"begun"`          // when the leader created it
	Stop    bool      `json:"stop,omitempty"` // an operator has stopped it
	Parts   []Part    `json:"parts"`          // one for each subject, in the order of their names
}

// RunID returns the ID of a job's run for a planned time.
func RunID(job string, planned time.Time) string {
	return job + "@" + planned.UTC().Format("20060102T150405Z")
}

// NewRun returns a run in which no part has started.
func NewRun(job string, planned time.Time, subjects []string, now time.Time) Run {
	r := Run{ID: RunID(job, planned), Job: job, Planned: planned.UTC(), Begun: now.UTC()}
	for _, of := range slices.Compact(slices.Sorted(slices.Values(subjects))) {
		r.Parts = append(r.Parts, Part{Of: of, State: Waiting})
	}
	return r
}

// Note applies an update of a part and reports whether it changed anything. Updates may arrive in any order and more
// than once.
func (r *Run) Note(news Part) bool {
	i, found := slices.BinarySearchFunc(r.Parts, news.Of, func(p Part, of string) int { return strings.Compare(p.Of, of) })
	switch {
	case !found:
		r.Parts = slices.Insert(slices.Clone(r.Parts), i, news)
	case compare(news, r.Parts[i]) <= 0:
		return false
	default:
		r.Parts = slices.Clone(r.Parts)
		r.Parts[i] = news
	}
	return true
}

// Merge merges another member's copy of the same run and reports whether it changed anything.
func (r *Run) Merge(other Run) bool {
	if other.ID != r.ID {
		return false
	}
	changed := other.Stop && !r.Stop || other.Begun.Before(r.Begun)
	r.Stop = r.Stop || other.Stop
	if other.Begun.Before(r.Begun) {
		r.Begun = other.Begun
	}
	for _, p := range other.Parts {
		changed = r.Note(p) || changed
	}
	return changed
}

// Done reports whether the run is finished.
func (r Run) Done() bool {
	return !slices.ContainsFunc(r.Parts, func(p Part) bool { return !p.Done() })
}

// State sums up the parts: Running until all are done, then Failed if one has failed, Stopped if one was stopped, or else Success.
// A run without subjects has failed.
func (r Run) State() State {
	state := Success
	for _, p := range r.Parts {
		switch {
		case !p.Done():
			return Running
		case p.State == Stopped && state == Success:
			state = Stopped
		case p.State == Failed || p.State == Lost:
			state = Failed
		}
	}
	if len(r.Parts) == 0 {
		return Failed
	}
	return state
}

// Rules are the attributes of a job that govern its runs.
type Rules struct {
	Parallel int           // concurrent parts; 0 means all
	Retry    int           // retries per part
	Timeout  time.Duration // for one attempt, and for a part's wait; 0 means none
}

// reportGrace is how long after a part's timeout its node may take to report the failure.
const reportGrace = 10 * time.Minute

// A NodeState is the leader's view of a node.
type NodeState int

// A silent node may still be working, so its part waits until the node answers, the node is known to be down, or the
// timeout expires.
const (
	Silent NodeState = iota
	Up
	Down
)

// Seen is the cluster as the leader sees it now.
type Seen struct {
	Stable bool // no group moves, and no node is joining or failing
	// Lasting means that the cluster has been unstable for a long time. It may wait for an operator for days, and its
	// nodes still need backups.
	Lasting bool
	Nodes   map[string]NodeState // a missing node is silent
	Home    map[string]string    // each subject's current node, if it has one
}

// Advance decides the next step and returns the requests to send to the nodes. For a Running part, the node starts this
// attempt if it has not already, and reports on it. For a Stopped part, the node stops it and reports. Nodes identify
// an attempt by run, subject and number and start it only once, so the caller repeats the requests in each pass and
// after a change of leader. Store the run before sending them.
func (r *Run) Advance(rules Rules, seen Seen, now time.Time) (ask []Part) {
	now = now.UTC()
	running, active := 0, r.Begun
	for _, p := range r.Parts {
		if p.State == Running {
			p = lost(p, rules, seen, now)
			r.Note(p)
		}
		if p.State == Running {
			running++
		}
		active = latest(active, p.Begun, p.Ended)
	}
	stuck := running == 0 && rules.Timeout > 0 && now.Sub(active) > rules.Timeout
	for _, p := range r.Parts {
		if p.State != Running && !p.Done() {
			p = r.giveUp(p, rules, seen, stuck, now)
			if !p.Done() && (seen.Stable || seen.Lasting) && seen.Nodes[seen.Home[p.Of]] == Up && (rules.Parallel <= 0 || running < rules.Parallel) {
				p = Part{Of: p.Of, Try: p.Try + 1, State: Running, Node: seen.Home[p.Of], Begun: now}
				running++
			}
			r.Note(p)
		}
		if p.State == Running && seen.Nodes[p.Node] == Up {
			if r.Stop {
				p.State = Stopped
			}
			ask = append(ask, p)
		}
	}
	return ask
}

func latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }

// lost ends a running attempt that will produce no result.
func lost(p Part, rules Rules, seen Seen, now time.Time) Part {
	switch {
	case seen.Nodes[p.Node] == Down:
		p.Reason = p.Node + " went down during the backup"
	case rules.Timeout > 0 && now.Sub(p.Begun) > rules.Timeout+reportGrace: // if it is silent, a later report of success still counts
		p.Reason = fmt.Sprintf("%s reported no result within %s", p.Node, rules.Timeout)
	default:
		return p
	}
	p.State, p.Ended = Lost, now
	return p
}

// giveUp ends a part that waits for an attempt that will never start. If an earlier attempt failed, its reason is kept.
func (r *Run) giveUp(p Part, rules Rules, seen Seen, stuck bool, now time.Time) Part {
	home, state, reason := seen.Home[p.Of], Failed, ""
	switch {
	case p.Try > rules.Retry:
		reason = "no further try"
	case r.Stop:
		state, reason = Stopped, "stopped before it began"
	case stuck:
		reason = fmt.Sprintf("it could not begin within %s", rules.Timeout)
	case seen.Stable && home == "":
		reason = fmt.Sprintf("%s is not online on any node: nothing was done", p.Of)
	case seen.Stable && seen.Nodes[home] == Down:
		reason = home + " is down: nothing was done there"
	default:
		return p
	}
	if p.Final = true; p.Try == 0 {
		p.State, p.Reason, p.Ended = state, reason, now
	}
	return p
}
