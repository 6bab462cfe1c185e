// Package advice weighs the advice against what an operator asks for: a request, a change or an update. Package
// objection has the table.
package advice

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/objection"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// LookLimit ends a look, because a group must be able to leave a disk that hangs.
const LookLimit = 6 * time.Second

// RouteLookLimit ends the question to a platform whether an address could follow its group. Their APIs are slow.
const RouteLookLimit = 25 * time.Second

// A Look has the nodes look now at what speaks against some steps, because an open warning may be half a minute old.
type Look func(ctx context.Context, steps []concern.Step) concern.Board

// An Answer is the result. Without Refused, the steps may go on.
type Answer struct {
	Refused  string
	Warnings []string
	// Strict means that only the operator's own wish to stop at any warning has refused them.
	Strict bool
	// LeavesData means that a warning is about data which would not move with its group.
	LeavesData bool
}

// Ask weighs the open concerns, and what a new look finds. look may be nil.
func Ask(ctx context.Context, open concern.Board, look Look, steps []concern.Step, strict bool) (a Answer) {
	var seen concern.Board
	if look != nil && len(steps) > 0 {
		seen = look(ctx, steps)
	}
	// The planner weighs the facts that are open, but cannot know one that the look has only just found.
	taken := slices.DeleteFunc(slices.Clone(seen), func(r concern.Raised) bool {
		return r.Code != problem.ProbePortTaken.Code && r.Code != problem.StandbyUnclear.Code
	})
	for _, o := range slices.Concat(taken, seen.Advice(), open.Advice()).Against(objection.Operator, steps...) { // of two reports, the first counts
		if o.Finding.Sort() == objection.Held {
			return Answer{Refused: "group " + o.Group + " runs on, because it could not be released: " + o.Finding.Sentence() +
				". End that process, or use clmgr -f to go on anyway"}
		} else if o.Effect == objection.Refuses && o.Finding.Code == problem.StandbyUnclear.Code {
			return Answer{Refused: "group " + o.Group + " runs on, because " + o.Finding.Sentence() + ". Repair that, or use clmgr -f to go on anyway"}
		} else if o.Effect == objection.Refuses && o.Finding.Sort() != objection.Loss {
			return Answer{Refused: "group " + o.Group + " runs on, because its address may not follow it: " + o.Finding.Sentence() +
				". Repeat this when that is repaired, or use clmgr -f to go on anyway"}
		} else if o.Effect == objection.Refuses {
			return Answer{Refused: "group " + o.Group + " runs on, because a warning is open: " + o.Finding.Sentence() +
				". Repair or accept this as clmgr check -v shows, or use clmgr -f to go on anyway"}
		}
		a.Warnings = append(a.Warnings, o.Finding.Sentence())
		a.LeavesData = a.LeavesData || o.Finding.Code == problem.DataOutside.Code
	}
	if strict && len(a.Warnings) > 0 {
		a.Refused, a.Strict = "nothing was done, because of --strict and these warnings. Repair or accept them as clmgr check -v shows", true
	}
	return a
}

// Refusal returns the reply if the steps are refused.
func (a Answer) Refusal() api.Reply {
	return api.Reply{Refused: a.Refused, Warnings: a.Warnings, Strict: a.Strict, LeavesData: a.LeavesData}
}

// Told adds the warnings to the reply to steps that have gone on.
func (a Answer) Told(r api.Reply) api.Reply {
	if r.Refused == "" {
		r.Warnings = append(r.Warnings, a.Warnings...)
	}
	return r
}
