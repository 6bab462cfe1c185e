//go:build linux

package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// An outcome is the class of a result.
type outcome string

const (
	named      outcome = "named"
	escaped    outcome = "ESCAPED"
	needless   outcome = "needless warning" // about a real change that breaks nothing
	tolerated  outcome = "tolerated"        // a real change that breaks nothing, and no warning
	falseAlarm outcome = "FALSE ALARM"
	quiet      outcome = "quiet"
)

// goal is the percentage of breaking changes that must be named.
const goal = 95

func (r result) outcome() outcome {
	with, without := needless, tolerated
	if r.change.harmless {
		with, without = falseAlarm, quiet
	} else if r.breaks {
		with, without = named, escaped
	}
	if r.alarm != nil {
		return with
	}
	return without
}

func (r result) String() string {
	text := fmt.Sprintf("round %d %s: %v", r.number, r.outcome(), r.change)
	if r.alarm != nil {
		text += fmt.Sprintf("; after %.0f s %v", r.alarm.after.Seconds(), r.alarm.codes)
	}
	switch o := r.outcome(); {
	case o == falseAlarm || o == needless:
		text += " " + r.alarm.text
	case o == escaped && r.trial.broken != nil:
		text += "; " + r.trial.broken.name + " did not survive the crash"
	case r.crashed && r.breaks:
		text += "; the crash was not survived"
	case r.crashed:
		text += "; the crash was survived"
	}
	return text
}

// A tally holds the results of a run.
type tally struct {
	results []result
	begun   int // rounds
}

func (t *tally) with(o outcome) []result {
	return slices.DeleteFunc(slices.Clone(t.results), func(r result) bool { return r.outcome() != o })
}

func (t *tally) count(o outcome) int { return len(t.with(o)) }

func (t *tally) breaking() int { return t.count(named) + t.count(escaped) }

func (t *tally) passed() bool {
	return 100*t.count(named) >= goal*t.breaking() && t.count(falseAlarm) == 0
}

func (t *tally) report(elapsed time.Duration) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%d rounds in %v (%.1f a minute), and %d without a result\n", len(t.results),
		elapsed.Round(time.Second), float64(len(t.results))/elapsed.Minutes(), t.begun-len(t.results))
	fmt.Fprintf(&b, "Breaking changes: %d, named within a minute: %d\n", t.breaking(), t.count(named))
	var times []time.Duration
	codes := map[string]int{}
	for _, r := range t.with(named) {
		times = append(times, r.alarm.after)
		for _, code := range r.alarm.codes {
			codes[code]++
		}
	}
	if slices.Sort(times); len(times) > 0 {
		fmt.Fprintf(&b, "  median %.0f s, longest %.0f s\n", times[len(times)/2].Seconds(), slices.Max(times).Seconds())
	}
	for _, code := range slices.Sorted(maps.Keys(codes)) {
		fmt.Fprintf(&b, "  %s: %d\n", code, codes[code])
	}
	fmt.Fprintf(&b, "Escaped: %d\n", t.count(escaped))
	t.list(&b, escaped)
	harmless := t.count(falseAlarm) + t.count(quiet)
	fmt.Fprintf(&b, "False alarms: %d in %d rounds with %d harmless changes\n", t.count(falseAlarm), harmless,
		harmless*harmlessPerRound)
	t.list(&b, falseAlarm)
	fmt.Fprintf(&b, "Warnings about real changes that break nothing: %d of %d\n", t.count(needless),
		t.count(needless)+t.count(tolerated))
	t.list(&b, needless)
	return b.String()
}

// list prints the changes with an outcome, sorted by their damage.
func (t *tally) list(b *strings.Builder, o outcome) {
	var rows []string
	for _, r := range t.with(o) {
		rows = append(rows, fmt.Sprintf("  %v (round %d)\n", r.change, r.number))
	}
	slices.Sort(rows)
	b.WriteString(strings.Join(rows, ""))
}
