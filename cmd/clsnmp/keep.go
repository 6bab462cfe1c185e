package main

import (
	"context"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/snmp/mib"
)

const (
	fresh      = time.Second     // how long an answer from the daemon is cached
	patience   = 2 * time.Second // timeout for the daemon; snmpd waits 5 s for us
	firstPause = time.Second
	longPause  = 30 * time.Second
	steady     = time.Minute // a connection that lasts this long counts as working
)

// A source has the newest tree. It is used by one goroutine.
type source struct {
	ask func(context.Context) (api.Status, error)
	say func(format string, args ...any)

	tree mib.Tree
	when time.Time // when the last request finished; zero before the first
	said string    // the last reported error from the daemon; empty while it answers
}

// look returns the current tree. It asks the daemon at most once a second. Without an answer the tree is empty.
func (s *source) look(ctx context.Context) mib.Tree {
	if !s.when.IsZero() && time.Since(s.when) < fresh {
		return s.tree
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	st, err := s.ask(ctx)
	s.when = time.Now()
	if err != nil {
		s.tree = nil
		if s.said == "" {
			s.said = err.Error()
			s.say("the Holdfast daemon does not answer, so SNMP shows no cluster: %v", err)
		}
		return nil
	}
	if s.said != "" {
		s.said = ""
		s.say("the Holdfast daemon answers again")
	}
	s.tree = mib.Build(&st)
	return s.tree
}

// keep calls serve repeatedly until the context ends, backing off while it fails. A repeated error is reported only
// once.
func keep(ctx context.Context, serve func(attached func()) error, say func(format string, args ...any)) {
	pause, said := firstPause, ""
	for ctx.Err() == nil {
		var since time.Time
		err := serve(func() {
			since, said = time.Now(), ""
			say("SNMP shows the cluster below %s", mib.Root)
		})
		if ctx.Err() != nil {
			return
		}
		if !since.IsZero() && time.Since(since) >= steady {
			pause = firstPause
		}
		if text := err.Error(); text != said {
			said = text
			say("%v. Trying again until it works", err)
		}
		t := time.NewTimer(pause)
		select {
		case <-t.C:
		case <-ctx.Done():
			t.Stop()
		}
		pause = min(2*pause, longPause)
	}
}
