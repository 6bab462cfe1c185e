package apiserver

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestCallersAreNamedWhileTheUserDatabaseStalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		answers := make(chan string, 1)
		n := &userNames{lookup: func(int) string { return <-answers }}
		answers <- "ann"
		began := time.Now()
		if got := [...]string{n.of(7), n.of(7), n.of(8), n.of(7)}; got != [...]string{"ann", "ann", "uid 8", "ann"} {
			t.Errorf("names: %q", got)
		}
		if took := time.Since(began); took != lookupPatience {
			t.Errorf("the callers waited for %v", took)
		}
		answers <- "ann"
		synctest.Wait()
		if answers <- "bob"; n.of(8) != "bob" {
			t.Error("no name is looked up after the stall")
		}
	})
}
