package consensus

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

func withBookmark(cfg *Config) { cfg.Bookmark, cfg.BootID = cfg.Dir+".applied", "boot" }

// The leader commits x and y, is cut off, and is restarted. It may claim to know the past only if it has both, and it
// must never apply what was not committed.
func TestRestartedServerResumesWithoutLeader(t *testing.T) {
	for _, tc := range []struct {
		name        string
		uncommitted bool
		spoil       func(*bookmark)
		want        []string
		resumed     bool
	}{
		{name: "whole", want: []string{"x", "y"}, resumed: true},
		{name: "uncommitted entry", uncommitted: true, want: []string{"x", "y"}},
		{name: "bookmark lags", spoil: func(b *bookmark) { b.Index-- }, want: []string{"x"}},
		{name: "older copy of the store", spoil: func(b *bookmark) { b.Index += 100 }},
		{name: "other term", spoil: func(b *bookmark) { b.Term++ }},
		{name: "other boot", spoil: func(b *bookmark) { b.Owner.Boot = "earlier" }},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t)
				defer c.close()
				c.tune = withBookmark
				lead := c.form("a", "b", "c")
				c.propose(lead, "x")
				c.propose(lead, "y")
				c.lan.Isolate("a")
				if tc.uncommitted {
					if _, err := lead.Propose(c.timeout(time.Second), []byte("lost")); err == nil {
						t.Fatal("committed during the cut")
					}
				}
				_, next := c.anyLead(time.Minute, "b", "c")
				c.propose(next, "z")
				c.stop("a")
				if cfg := lead.node.cfg; tc.spoil != nil {
					b := loadBookmark(cfg)
					tc.spoil(&b)
					must(t, b.save(cfg.Bookmark))
				}
				a := c.start("a")
				if got := a.fsm.list(); !slices.Equal(got, tc.want) || a.node.Resumed() != tc.resumed {
					t.Errorf("it has %v, resumed: %v", got, a.node.Resumed())
				}
				c.lan.Heal()
				c.eventually(time.Minute, "each command is applied once", func() bool {
					return slices.Equal(a.fsm.list(), []string{"x", "y", "z"})
				})
			})
		})
	}
}

func TestDamagedBookmarkCountsAsNone(t *testing.T) {
	cfg := Config{Dir: t.TempDir() + "/a"}
	withBookmark(&cfg)
	must(t, os.WriteFile(cfg.Bookmark, []byte(`{"index":7,"owner":{"boot":"boot"`), 0o600))
	if b := loadBookmark(cfg); b.Index != 0 {
		t.Errorf("%+v", b)
	}
}

// bufferSink takes a snapshot's bytes.
type bufferSink struct {
	raft.SnapshotSink
	buffer bytes.Buffer
}

func (s *bufferSink) Write(b []byte) (int, error) { return s.buffer.Write(b) }
func (*bufferSink) Close() error                  { return nil }

func TestResumedStateIsNeitherSnapshottedEarlyNorRolledBack(t *testing.T) {
	var log []*raft.Log
	for i := range uint64(3) {
		l := command(kindCommand, fmt.Append(nil, i+1))
		l.Index = i + 1
		log = append(log, &l)
	}
	behind, old := &machine{fsm: &journal{}}, &bufferSink{}
	behind.Apply(log[0])
	s, err := behind.Snapshot()
	must(t, err)
	must(t, s.Persist(old))

	j := &journal{}
	m := &machine{fsm: j}
	m.resume(log)
	must(t, m.Restore(io.NopCloser(&old.buffer)))
	for _, l := range log[1:] {
		if _, err := m.Snapshot(); err == nil {
			t.Errorf("a snapshot before raft has delivered entry %d", l.Index)
		}
		m.Apply(l)
		if got := j.list(); !slices.Equal(got, []string{"1", "2", "3"}) {
			t.Errorf("after entry %d: %v", l.Index, got)
		}
	}
	_, err = m.Snapshot()
	must(t, err)
}
