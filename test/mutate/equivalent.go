package main

import "strings"

// An equivalent is a mutant that does not change the program's behaviour. It still counts as undetected, so that the
// score stays a lower bound. The second score leaves it out, and it is printed with the reason.
type equivalent struct {
	file   string // a suffix of the path; empty matches any
	place  string // part of the line, with the replaced text between « and »
	with   string // the replacement
	reason string
}

// equivalents lists mutants that survived in a sample and were reviewed by hand.
var equivalents = []equivalent{
	{"", "[«2»][]int{", "3", "an empty list more is walked"},
	{"scheduler/obstacle.go", "return -«1»", "2", "what is not in a set has a negative tier: it is compared with tiers from 0 up and with itself only"},
	{"scheduler/model.go", "return -«1»", "2", "an order: only the sign is looked at; or no tier, which is not asked for of units that are in the set"},
	{"scheduler/model.go", "\t\treturn «1»", "2", "an order: only the sign is looked at"},
	{"scheduler/leave.go", "to: -«1»", "2", "no node: only the sign is looked at"},
	{"scheduler/place.go", "in, -«1»)", "2", "no node to leave: it is compared with indexes from 0 up only"},
	{"", "leaving: -«1»", "2", "no node to leave: it is compared with indexes from 0 up only"},
	{"scheduler/choose.go", "node: -«1»", "2", "no node: only the sign is looked at"},
	{"scheduler/choose.go", "in.startup == cluster.OnlineOnHomeNode && len(g.list) > «0»", "1", "the first of a list of one is the list"},
}

func (e equivalent) is(m Mutant) bool {
	return strings.HasSuffix(m.File, e.file) && strings.Contains(m.Place, e.place) && m.With == e.with
}

// changesNothing returns why a mutant is equivalent, or "" if it may be a real fault.
func changesNothing(m Mutant) string {
	for _, e := range equivalents {
		if e.is(m) {
			return e.reason
		}
	}
	return ""
}
