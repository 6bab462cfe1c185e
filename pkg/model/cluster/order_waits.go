package cluster

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Waits says for each group which other groups it waits for.
type Waits map[string][]edge

type edge struct {
	to string
	by string // the place in the definition that says so
}

// Add records that one group waits for another. It ignores an empty name, and a group that waits for itself.
func (w Waits) Add(who, forWhom, by string) {
	if who != "" && forWhom != "" && who != forWhom {
		w[who] = append(w[who], edge{forWhom, by})
	}
}

// Reaches reports whether one group waits for another, directly or through others.
func (w Waits) Reaches(who, forWhom string) bool {
	seen := map[string]bool{}
	for next := []string{who}; len(next) > 0; next = next[1:] {
		for _, e := range w[next[0]] {
			if !seen[e.to] {
				seen[e.to] = true
				next = append(next, e.to)
			}
		}
	}
	return seen[forWhom]
}

// A Circle is a chain of groups that ends where it began.
type Circle struct {
	ClosedBy string // the place in the definition of its last link
	Text     string // "a starts after b, b starts after a"
}

// Circles finds the circles, and describes each link with the given words.
func (w Waits) Circles(link string) []Circle {
	const (
		unseen = iota
		open
		done
	)
	var found []Circle
	state := map[string]int{}
	for _, root := range slices.Sorted(maps.Keys(w)) {
		if state[root] != unseen {
			continue
		}
		// Depth first with an explicit stack, because a chain may be as long as the definition.
		path := []string{root}
		next := []int{0}
		state[root] = open
		for len(path) > 0 {
			at := path[len(path)-1]
			if next[len(next)-1] == len(w[at]) {
				state[at] = done
				path, next = path[:len(path)-1], next[:len(next)-1]
				continue
			}
			e := w[at][next[len(next)-1]]
			next[len(next)-1]++
			switch state[e.to] {
			case open:
				circle := append(slices.Clone(path[slices.Index(path, e.to):]), e.to)
				found = append(found, Circle{e.by, describe(circle, link)})
			case unseen:
				state[e.to] = open
				path, next = append(path, e.to), append(next, 0)
			}
		}
	}
	return found
}

// describe puts a circle into words, truncating a long one.
func describe(circle []string, link string) string {
	var parts []string
	for i := 0; i+1 < len(circle); i++ {
		if i == 8 {
			parts = append(parts, "...")
			break
		}
		parts = append(parts, fmt.Sprintf("%s %s %s", circle[i], link, circle[i+1]))
	}
	return strings.Join(parts, ", ")
}
