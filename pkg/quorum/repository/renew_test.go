package repository

import "testing"

func TestRenewedIDsKnowTheirOrder(t *testing.T) {
	first := newUUID()
	first[14], first[15] = 0xff, 0xff // the count wraps
	second := first.renewed()
	third, twin := second.renewed(), first.renewed()
	if !second.follows(first) || !third.follows(first) {
		t.Errorf("%v and %v do not follow %v", second, third, first)
	}
	if first.follows(second) || first.follows(first) || twin.follows(second) || newUUID().renewed().follows(first) {
		t.Error("an id follows one that it does not stem from")
	}
	if twin == second {
		t.Errorf("two renewals have the id %v", twin)
	}
}
