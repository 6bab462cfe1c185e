package outpost

import (
	"bytes"
	"context"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"
)

func TestIdleConnectionsDoNotBlockPeers(t *testing.T) {
	s := newSite(t, nil)
	for range maxStrangers + 10 {
		c, err := net.Dial("tcp", s.address)
		must(t, err)
		defer c.Close()
	}
	ctx, cancel := context.WithTimeout(t.Context(), talkLimit*8/10) // before the idle connections time out
	defer cancel()
	_, err := newDir(t).Join(ctx, s.invite(Peer{Name: "n1"}, time.Now()))
	must(t, err)
}

func TestRefusalsDoNotFloodLog(t *testing.T) {
	var out bytes.Buffer
	s, log := newStrangers(), slog.New(slog.NewTextHandler(&out, nil))
	for range 500 {
		s.refused(log, errStranger)
	}
	s.minute = s.minute.Add(-time.Minute)
	s.refused(log, errStranger)
	if n := strings.Count(out.String(), "\n"); n != refusalsPerMinute+1 {
		t.Errorf("%d lines", n)
	}
}
