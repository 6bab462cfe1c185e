package health

import "testing"

func TestEchoesLeaveQuotesWhole(t *testing.T) {
	const reason = `a: it said "x; one; \"y"; b: it said "x; two; \"y"`
	if got := withoutEchoes(reason); got != reason {
		t.Errorf("got %s", got)
	}
	if got := withoutEchoes(`a: it said "x; y"; b: it said "x; y"`); got != `a and b: it said "x; y"` {
		t.Errorf("got %s", got)
	}
}
