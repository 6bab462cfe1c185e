package goal

import (
	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
)

// A Reporter chooses the progress for an output in which earlier lines stay, such as a log.
type Reporter struct {
	said     map[string]bool
	patterns map[string]int // how many lines have had each
}

const (
	linesOfAPattern = 3   // enough for a chain of groups, which start one by one
	longSentence    = 100 // it has a cause in it, which is worth reading only once
)

// News returns what has not been said yet.
func (r *Reporter) News(st *api.Status, lacks []string) []string {
	if r.said == nil {
		r.said, r.patterns = map[string]bool{}, map[string]int{}
	}
	var out []string
	now := map[string]bool{}
	for _, s := range lacks {
		if r.said[s] {
			continue
		}
		r.said[s] = true
		p, _ := health.Pattern(st, s)
		if n := r.patterns[p]; n == 0 || n < linesOfAPattern && len(s) < longSentence {
			out, now[p] = append(out, s), true
		}
	}
	for p := range now {
		r.patterns[p]++
	}
	return health.Condense(st, out)
}
