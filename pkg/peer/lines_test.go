package peer

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestLinesEndWhenNobodyNeedsThem(t *testing.T) {
	for name, end := range map[string]func(*cluster){
		"the direct way works": func(c *cluster) { c.mustCall("n2", "n1", "echo", "a") },
		"they are never used":  func(*cluster) { time.Sleep(unusedLine) },
	} {
		withRelays(t, func(t *testing.T, c *cluster) {
			lender := c.peers["n1"]
			expect := func(want int) {
				t.Helper()
				time.Sleep(time.Second)
				synctest.Wait()
				lender.lines.mu.Lock()
				defer lender.lines.mu.Unlock()
				if got := lender.lines.lent["n2"]; got != want {
					t.Errorf("%s: %d lines, want %d", name, got, want)
				}
			}
			lender.Lend("n2")
			lender.Lend("n2")
			expect(1)
			end(c)
			expect(0)
		})
	}
}
