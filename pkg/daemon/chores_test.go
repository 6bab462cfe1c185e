package daemon

import (
	"fmt"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

func TestChoresRestOnlyWithoutNews(t *testing.T) {
	view := &state.State{Groups: map[string]*state.Group{}}
	for i := range 1000 {
		view.Groups[fmt.Sprint(i)] = nil
	}
	var c chores
	var now lease.Instant
	pass := func(what string, after time.Duration, want bool) {
		t.Helper()
		now = now.Add(after)
		if c.begin(view, now); c.due != want {
			t.Errorf("%s: due is %v", what, c.due)
		}
	}
	pass("the first pass", time.Second, true)
	pass("a grant", time.Second, false)
	c.news = true
	pass("news from a monitor", 0, true)
	pass("a grant", time.Second, false)
	view = new(*view)
	pass("a new entry in the log", 0, true)
	pass("the longest rest", longestRest, true)
	view = &state.State{Groups: map[string]*state.Group{"db": nil}}
	pass("a small cluster", 0, true)
	pass("a grant in a small cluster", 200*time.Millisecond, true)
}
