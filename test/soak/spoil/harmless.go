//go:build linux

package main

import (
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
)

// harmlessPerRound is how many harmless changes share a round. Silence then clears them all at once.
const harmlessPerRound = 3

// harmlessChanges returns one change of each kind that administrators and their tools make without any risk.
func harmlessChanges(dice *rand.Rand, s survey) []change {
	v, port := pick(dice, s.services), 20000+dice.IntN(1000)
	one := []*service{v}
	tune := appendLine(v.settings, v.tuning)
	user := script{"useradd --no-create-home visitor", "userdel visitor || ! id visitor"}
	all := []change{
		{damage: "unrelated file", object: "/etc/visitor.conf", script: create("/etc/visitor.conf", `date >"$f"`)},
		{damage: "unrelated user", object: "visitor", script: user},
		{damage: "unrelated port taken", object: fmt.Sprint(port),
			script: listen(port, fmt.Sprintf("TCP4-LISTEN:%d", port))},
		{damage: "unrelated port closed", object: fmt.Sprint(port),
			script: filter("input", fmt.Sprintf("tcp dport %d drop", port))},
		{damage: "logs rotated", object: v.name, services: one, do: v.rotate,
			onHolder: script{do: v.rotate + "\n" + v.reopen}},
		{damage: "reloaded", object: v.name, onHolder: script{do: v.reload}},
		{damage: "moved", object: "all groups", move: true},
		{damage: "same setting on both nodes", object: v.settings, services: one, script: tune,
			onHolder: script{tune.do + "\n" + v.reload, tune.undo + "\n" + v.reload}},
	}
	onFile := func(damage string, fits func(target) bool, do func(name string) script) {
		unfit := func(t target) bool { return !t.mode.IsRegular() || !fits(t) }
		if files := slices.DeleteFunc(slices.Clone(s.targets), unfit); len(files) > 0 {
			t := shuffled(dice, files)[0]
			all = append(all, change{damage: damage, object: t.path, services: t.services, script: do(t.path)})
		}
	}
	setting := func(t target) bool { return t.comments && isBelow(t.path, "/etc") }
	onFile("touched", func(target) bool { return true }, func(name string) script {
		return script{do: "touch -c " + quote(name)}
	})
	onFile("replaced by a copy", func(target) bool { return true }, func(name string) script {
		return edit(name, `cp -p "$f" "$f.dpkg-new"; mv "$f.dpkg-new" "$f"`)
	})
	onFile("comment added", setting, func(name string) script { return appendLine(name, "# checked in March") })
	form := pick(dice, []string{"%s~", ".%s.swp", "%s.bak", "%s.dpkg-old", "%s.dpkg-dist", "%s.ucf-old"})
	onFile("backup "+fmt.Sprintf(form, "NAME"), setting, func(name string) script {
		return create(path.Join(path.Dir(name), fmt.Sprintf(form, path.Base(name))), "cp -p "+quote(name)+` "$f"`)
	})
	return all
}

// harmlessRound joins some harmless changes into one.
func harmlessRound(dice *rand.Rand, s survey) change {
	round := change{damage: "harmless", harmless: true}
	var parts []string
	for _, c := range shuffled(dice, harmlessChanges(dice, s))[:harmlessPerRound] {
		parts = append(parts, c.damage+" ("+c.object+")")
		round.script, round.onHolder = round.then(c.script), round.onHolder.then(c.onHolder)
		round.move = round.move || c.move
		for _, v := range c.services {
			if !slices.Contains(round.services, v) {
				round.services = append(round.services, v)
			}
		}
	}
	round.object = strings.Join(parts, ", ")
	return round
}
