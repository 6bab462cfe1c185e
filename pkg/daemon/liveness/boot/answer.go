package boot

import (
	"context"

	"github.com/holdfast-ha/holdfast/pkg/core/detector"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
)

type helloRequest struct {
	BootID string `json:"boot_id"`
	Life   string `json:"life"`
}

type helloReply struct {
	Leader   string `json:"leader,omitempty"` // another node is the leader; "?" if none is known
	Nonce    string `json:"nonce,omitempty"`
	Replaces uint64 `json:"replaces"`
	Known    bool   `json:"known,omitempty"`   // the log already knows this boot and life
	Checked  bool   `json:"checked,omitempty"` // the leader has looked for members that are too old (older.go)
	Cluster
}

type bootRequest struct {
	Nonce      string `json:"nonce"`
	BootID     string `json:"boot_id"`
	Life       string `json:"life"`
	Replaces   uint64 `json:"replaces"`
	AllStopped bool   `json:"all_stopped"`
	Version    string `json:"version"`
	// Anew is as in state.NodeBoot.
	Anew bool `json:"anew,omitempty"`
	FormerEnd
	// Format is the newest format that this daemon understands.
	Format int `json:"format,omitempty"`
}

type bootReply struct {
	Leader  string `json:"leader,omitempty"`
	Refused string `json:"refused,omitempty"`
}

// A ResetNote says that a boot was about to be reset.
type ResetNote struct {
	BootID string `json:"boot_id"`
	Why    string `json:"why"`
}

// FormerEnd describes how the previous boot ended.
type FormerEnd struct {
	Note  *ResetNote `json:"reset_note,omitempty"` // as found on the disk
	Fired bool       `json:"fired,omitempty"`      // the watchdog device reports that it reset the machine
}

func (i *Introduction) hello(from string, req helloRequest) helloReply {
	led := i.Term()
	if led == nil {
		return helloReply{Leader: i.OtherLeader()}
	}
	if !led.Ready() {
		return helloReply{Leader: "?"}
	}
	i.Heard(from, detector.PathPeer)
	view := i.View()
	n := view.Node(from)
	r := helloReply{Checked: true, Definition: view.Definition, Generations: map[string]uint64{}}
	for name, g := range view.Groups {
		r.Generations[name] = g.Generation
	}
	if n != nil {
		r.Replaces = n.Incarnation
		r.Known = n.Incarnation > 0 && n.BootID == req.BootID && n.Life == req.Life
		if n.BootID == req.BootID {
			r.Outside = view.RunsOutside(from, n.Incarnation)
		}
	}
	for _, group := range view.GroupNames() {
		if state.Unclaimed(view, group, from) { // no earlier boot has held it, so the proof of that boot's end does not need it
			r.Outside = append(r.Outside, group)
		}
	}
	if !r.Known && i.needs.Leader.ComesBack(led, view, from, req.BootID, req.Life) {
		return helloReply{Leader: "?"} // a fencing of its predecessor is being cancelled; it will ask again
	}
	r.Nonce = member.NewID()
	i.mu.Lock()
	i.nonces[from] = question{led, r.Nonce} // invalidates any older nonce
	i.mu.Unlock()
	return r
}

func (i *Introduction) boot(ctx context.Context, from string, req bootRequest) bootReply {
	led := i.Term()
	if led == nil {
		return bootReply{Leader: i.OtherLeader()}
	}
	i.mu.Lock()
	ok := req.Nonce != "" && i.nonces[from] == question{led, req.Nonce}
	delete(i.nonces, from)
	i.mu.Unlock()
	if !ok {
		return bootReply{Refused: "the boot message does not answer a current question of the leader"}
	}
	// A boot message is as good a sign of life as a lease request: the new incarnation must not inherit the old one's
	// silence.
	i.Heard(from, detector.PathLease)
	view := i.View()
	boot := &state.NodeBoot{Node: from, BootID: req.BootID, Life: req.Life, Anew: req.Anew, Replaces: req.Replaces, AllStopped: req.AllStopped,
		Reset: countedReset(view.Node(from), req), Format: req.Format, Version: req.Version}
	if view.Upgraded() && req.Format >= state.Format {
		boot.Ended = ended(view.Node(from), req)
	}
	r, err := i.Commit(ctx, &state.Command{Term: led.Number, By: from, NodeBoot: boot})
	switch {
	case err != nil:
		return bootReply{Leader: "?"}
	case r.Refused != "":
		return bootReply{Refused: r.Refused}
	}
	return bootReply{}
}

// countedReset returns why the previous boot was reset, if that reset counts. n is the log's record of the node before
// the new boot. A note from an even older boot has already been reported, and a node that the fence device switched off
// did not reset itself.
func countedReset(n *state.Node, req bootRequest) string {
	switch {
	case n == nil || n.Incarnation == 0 || n.BootID == req.BootID:
		return ""
	case n.Dead != nil && n.Dead.Kind == state.ProofFenced:
		return ""
	case req.Note != nil && req.Note.BootID == n.BootID:
		return req.Note.Why
	case req.Fired:
		return "its watchdog device says that it has fired"
	}
	return ""
}

// ended says how a node's previous incarnation ended. n is the log's record of the node before the new one.
func ended(n *state.Node, req bootRequest) string {
	if n == nil || n.Incarnation == 0 {
		return ""
	}
	proof, noted := state.ProofKind(""), req.Note != nil && req.Note.BootID == n.BootID
	if n.Dead != nil {
		proof = n.Dead.Kind
	}
	switch {
	case proof == state.ProofCleanStop && !noted:
		return "it was stopped in order"
	case n.BootID == req.BootID:
		return "its machine kept running, so it was cut off from the others, or stood still"
	case n.Resetting != "" && proof != state.ProofDisks:
		return "the cluster had it reset: " + n.Resetting
	case proof == state.ProofFenced && noted:
		return "a fence device switched it off, when " + req.Note.Why
	case proof == state.ProofFenced:
		return "it fell silent, and a fence device made sure that it was off: " + n.Dead.Sentence
	case noted:
		return req.Note.Why + ", so its deadman reset it"
	case req.Fired:
		return "its watchdog device says that it has fired, as it does when the system hangs"
	}
	return "it ended without a trace, as after a loss of power or a crash of the system"
}
