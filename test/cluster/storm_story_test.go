package cluster

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// A story is a list of troubles in one cluster. Its seed fixes the troubles and the machines' speeds, but not the order
// of the goroutines.
type story struct {
	setup *setup
	seed  uint64
	steps []step
}

// A step is a trouble or, without one, the repair of the oldest that lasts.
type step struct {
	trouble *trouble
	// next is the time until the next step. With 0, that comes when the consequences are over.
	next time.Duration
}

const repairKey = "repair"

func (st step) words() string {
	if st.trouble == nil {
		return "the oldest trouble is repaired"
	}
	return st.trouble.words
}

func (st story) words() string {
	text := st.setup.words + ": "
	for i, s := range st.steps {
		switch text += s.words(); {
		case i == len(st.steps)-1:
		case s.next > 0:
			text += fmt.Sprintf("; %v later ", s.next)
		default:
			text += "; then "
		}
	}
	return text
}

// String returns the form that parseStory reads, such as disk:7:holder-off+1.5s,power-cut.
func (st story) String() string {
	var steps []string
	for _, s := range st.steps {
		text := repairKey
		if s.trouble != nil {
			text = s.trouble.key
		}
		if s.next > 0 {
			text += "+" + s.next.String()
		}
		steps = append(steps, text)
	}
	return fmt.Sprintf("%s:%d:%s", st.setup.key, st.seed, strings.Join(steps, ","))
}

func troubleByKey(key string) *trouble {
	for _, t := range slices.Concat(troubles, hiccups) {
		if t.key == key {
			return t
		}
	}
	return nil
}

func parseStory(text string) (st story, err error) {
	parts := strings.Split(text, ":")
	k := slices.IndexFunc(setups, func(c *setup) bool { return c.key == parts[0] })
	if len(parts) != 3 || k < 0 {
		return st, fmt.Errorf("story %q is not CLUSTER:SEED:TROUBLE,TROUBLE with a cluster from storm_clusters_test.go", text)
	}
	st.setup = setups[k]
	if st.seed, err = strconv.ParseUint(parts[1], 10, 64); err != nil {
		return st, fmt.Errorf("the seed of story %q: %w", text, err)
	}
	for word := range strings.SplitSeq(parts[2], ",") {
		key, next, soon := strings.Cut(word, "+")
		s := step{trouble: troubleByKey(key)}
		if key != repairKey && !slices.Contains(troublesAndHiccupsOf(st.setup), s.trouble) {
			return st, fmt.Errorf("cluster %s has no trouble %q; see storm_troubles_test.go", st.setup.key, key)
		}
		if soon {
			if s.next, err = time.ParseDuration(next); err != nil {
				return st, fmt.Errorf("the pause after %s: %w", key, err)
			}
		}
		st.steps = append(st.steps, s)
	}
	return st, nil
}

// allPairs returns every ordered pair of troubles in every cluster. The order is mixed, so that any part is a fair
// sample.
func allPairs(seed uint64) (pairs []story) {
	for _, c := range setups {
		for _, first := range troublesOf(c) {
			for _, second := range troublesOf(c) {
				pairs = append(pairs, story{c, seed + uint64(len(pairs)), []step{{trouble: first}, {trouble: second}}})
			}
		}
	}
	rand.New(rand.NewPCG(1, 1)).Shuffle(len(pairs), func(i, j int) { pairs[i], pairs[j] = pairs[j], pairs[i] })
	return pairs
}

// drawStory returns three to five steps. Half of them come before the consequences of the last are over.
func drawStory(seed uint64) story {
	r := rand.New(rand.NewPCG(seed, 2))
	st := story{setup: setups[r.IntN(len(setups))], seed: seed, steps: make([]step, 3+r.IntN(3))}
	list := troublesAndHiccupsOf(st.setup)
	for i := range st.steps {
		if i == 0 || r.IntN(6) > 0 {
			st.steps[i].trouble = list[r.IntN(len(list))]
		}
		if i < len(st.steps)-1 && r.IntN(2) == 0 {
			st.steps[i].next = time.Duration(1+r.IntN(1000)) * 10 * time.Millisecond
		}
	}
	return st
}

// shrink leaves out each step without which the same question still gets a bad answer.
func shrink(t *testing.T, st story, res result) (story, result) {
	for i := len(st.steps) - 1; i >= 0 && len(st.steps) > 1; i-- {
		shorter := st
		shorter.steps = slices.Delete(slices.Clone(st.steps), i, i+1)
		shorter.steps[len(shorter.steps)-1].next = 0
		if again := play(t, shorter); again.found != nil && again.found.question == res.found.question {
			st, res = shorter, again
		}
	}
	return st, res
}

func TestStormStoriesSurviveTheirNotation(t *testing.T) {
	for seed := range uint64(200) {
		st := drawStory(seed)
		if read, err := parseStory(st.String()); err != nil || read.setup != st.setup || read.seed != seed || !slices.Equal(read.steps, st.steps) {
			t.Errorf("%s was read as %v, %v", st, read.steps, err)
		}
	}
	for _, bad := range []string{"", "disk:1", "attic:1:move", "disk:x:move", "disk:1:flood", "disk:1:room-off", "disk:1:move+soon"} {
		if _, err := parseStory(bad); err == nil {
			t.Errorf("%q was accepted", bad)
		}
	}
}
