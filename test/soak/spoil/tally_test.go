//go:build linux

package main

import (
	"slices"
	"testing"
	"time"
)

func TestReport(t *testing.T) {
	warned := &alarm{after: 12 * time.Second, codes: []string{"not_ready"}}
	of := func(number int, damage string, harmless bool) round {
		return round{number: number, change: change{damage: damage, object: "/etc/a", harmless: harmless}}
	}
	sum := tally{begun: 7, results: []result{
		{round: of(1, "file removed", false), breaks: true, alarm: warned},
		{round: of(2, "file emptied", false), breaks: true, crashed: true},
		{round: of(3, "bad line added", false), alarm: warned},
		{round: of(4, "file with mode 0", false), crashed: true},
		{round: of(5, "harmless", true), alarm: warned},
		{round: of(6, "harmless", true)},
	}}
	const want = `6 rounds in 2m0s (3.0 a minute), and 1 without a result
Breaking changes: 2, named within a minute: 1
  median 12 s, longest 12 s
  not_ready: 1
Escaped: 1
  file emptied: /etc/a (round 2)
False alarms: 1 in 2 rounds with 6 harmless changes
  harmless: /etc/a (round 5)
Warnings about real changes that break nothing: 1 of 2
  bad line added: /etc/a (round 3)
`
	if got := sum.report(2 * time.Minute); got != want {
		t.Errorf("got:\n%swant:\n%s", got, want)
	}
}

func TestGoal(t *testing.T) {
	hit, miss := result{breaks: true, alarm: &alarm{}}, result{breaks: true}
	wrong := result{change: change{harmless: true}, alarm: &alarm{}}
	passes := func(hits int, other result) bool {
		return (&tally{results: append(slices.Repeat([]result{hit}, hits), other)}).passed()
	}
	if !passes(19, miss) || passes(18, miss) || passes(100, wrong) {
		t.Error("the goal is 95 %, without a false alarm")
	}
}
