package executor

import (
	"os"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/util/syncs"
)

// To find an application's processes by their marker or their timer slack, all processes must be read. Those who ask at
// the same time share one reading.

// A markedProcess has a marker in its environment.
type markedProcess struct {
	pid    int
	marker string
}

// A census has the readings of one runner.
type census struct {
	marks  syncs.Reading[[]markedProcess]
	slacks syncs.Reading[map[uint64][]int]
	table  syncs.Reading[*seekTable]
}

// A search says which processes are wanted.
type search struct {
	prefix, part string // the marker begins with the one, and has the other after it
	// age is how old the reading may be. Whoever starts or stops something on its word leaves this at 0.
	age time.Duration
}

// marked lists the processes that have such a marker. An exiting process no longer has an environment and is not listed.
func (c *census) marked(s search) (pids []int, err error) {
	all, err := c.marks.Within(s.age, on().marks)
	for _, m := range all {
		if rest, ok := strings.CutPrefix(m.marker, s.prefix); ok && strings.Contains(rest, s.part) && m.pid != os.Getpid() {
			pids = append(pids, m.pid)
		}
	}
	return pids, err
}

// withSlack lists the living processes with that timer slack.
func (c *census) withSlack(s search, slack uint64) ([]int, error) {
	all, err := c.slacks.Within(s.age, on().slacks)
	return slices.DeleteFunc(slices.Clone(all[slack]), func(pid int) bool { return pid == os.Getpid() || !on().lives(pid, on().startTime(pid)) }), err
}
