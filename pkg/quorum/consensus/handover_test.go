package consensus

import (
	"testing"
	"testing/synctest"
	"time"
)

// Raft picks between the queued request and the end of the term at random, so the test repeats itself.
func TestFailedTransfersDoNotSpoilALaterTerm(t *testing.T) {
	for range 8 {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t)
			defer c.close()
			lead, a := c.form("a", "b", "c"), c.server("a").node
			c.lan.Isolate("b")
			c.propose(lead, "b lacks this")
			time.Sleep(5 * time.Second)
			for range 4 {
				if a.TransferLeadership(c.timeout(2*time.Second), "b") == nil {
					t.Fatal("the leadership went to a server that is cut off")
				}
				time.Sleep(time.Second)
			}
			if err := a.TransferLeadership(c.timeout(2*time.Second), "c"); err != nil {
				t.Fatal(err)
			}
			c.nextLead("c", 5*time.Second)
			if err := c.server("c").node.TransferLeadership(c.timeout(2*time.Second), "a"); err != nil {
				t.Fatal(err)
			}
			c.propose(c.nextLead("a", 5*time.Second), "a leads again")
		})
	}
}
