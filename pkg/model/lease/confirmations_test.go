package lease

import (
	"testing"
	"time"
)

// A voter confirms term 5, takes part in many failed elections, and is then asked by the leader of term 12. It must not
// report its last older confirmation as being as old as its process, or the leader would free resources that a lease of
// term 5 still covers.
func TestA11AgeCoversConfirmationsOfOldTerms(t *testing.T) {
	start := Instant(time.Second)
	c := NewConfirmations(start)
	confirmed := start.Add(time.Hour)
	c.Confirm(5, confirmed)
	now := confirmed.Add(2 * time.Second)
	for _, term := range []uint64{12, 13, 40} {
		c.Confirm(term, now)
		if age := c.Age(term, now); age > now.Sub(confirmed) {
			t.Errorf("asked by term %d: age %v, but term 5 was confirmed %v ago", term, age, now.Sub(confirmed))
		}
	}
}
