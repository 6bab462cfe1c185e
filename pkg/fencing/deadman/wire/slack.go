package wire

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// These notes carry a device's slack in their lower bits.
const (
	fixedSlack   Note = 0x1000 // in units of slackUnit
	percentSlack Note = 0x2000
	slackValue   Note = 0x0fff

	slackUnit = 100 * time.Millisecond
)

// SlackNotes returns the warnings that report the slack, rounded up.
func SlackNotes(s lease.Slack) (notes []Warning) {
	if s.Fixed > 0 {
		notes = append(notes, (fixedSlack | Note((s.Fixed+slackUnit-1)/slackUnit)).Warning())
	}
	if s.Percent > 0 {
		notes = append(notes, (percentSlack | Note(s.Percent)).Warning())
	}
	return notes
}

// SlackOf returns the most slack that the warnings report.
func SlackOf(warnings []Warning) (s lease.Slack) {
	for _, w := range warnings {
		switch n := w.Note(); n &^ slackValue {
		case fixedSlack:
			s.Fixed = max(s.Fixed, time.Duration(n&slackValue)*slackUnit)
		case percentSlack:
			s.Percent = max(s.Percent, int(n&slackValue))
		}
	}
	return s
}

// WithSlack returns the state as an agent gets it, with the slack added to the timeout. An older agent skips the notes,
// but commits that timeout, so the leader waits as long for its node.
func (s State) WithSlack() State {
	s.Watchdog = min(s.Watchdog+SlackOf(s.Warnings[:]).Of(s.Watchdog), maxDuration)
	return s
}

// WithoutSlack is the inverse of WithSlack.
func (s State) WithoutSlack() State {
	slack := SlackOf(s.Warnings[:])
	s.Watchdog = max(0, s.Watchdog-slack.Fixed) * 100 / time.Duration(100+slack.Percent)
	return s
}
