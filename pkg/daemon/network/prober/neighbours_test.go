package prober

import (
	"context"
	"net/netip"
	"syscall"
	"testing"
	"time"
)

func TestSilenceOfPingsCountsOnlyAfterAnAnswer(t *testing.T) {
	p := &Prober{echoes: map[netip.Addr]bool{}}
	from := []netip.Prefix{netip.MustParsePrefix("10.1.1.1/24")}
	for i, step := range []struct {
		target      string
		answers     bool
		unsent      error
		want, known bool
	}{
		{"10.1.1.254", false, nil, false, false},
		{"10.9.9.9", true, nil, false, false},
		{"10.1.1.254", true, nil, true, true},
		{"10.1.1.254", false, nil, false, true},
		{"10.1.1.254", false, syscall.EHOSTDOWN, false, true},
		{"10.1.1.254", false, syscall.EMFILE, false, false},
	} {
		p.needs.Echo = func(context.Context, netip.Addr, time.Duration) (bool, error) { return step.answers, step.unsent }
		yes, err := p.pingNeighbours(t.Context(), "en0", from, []netip.Addr{netip.MustParseAddr(step.target)}, AskWait)
		if yes != step.want || (err == nil) != step.known {
			t.Errorf("step %d: %v, %v", i, yes, err)
		}
	}
}
