//go:build !aix

package compat

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

// The stored forms of package consensus. They are repeated here, because they must never change.
const (
	snapshotHead = len("HFSNAP1\n") + 16
	kindCommand  = 1
)

// Members take their snapshots at different places. After an upgrade, one therefore replays entries that another has
// applied with an old release. If the results differed, their states would differ for good.
func TestStoredLogsLeadToStoredSnapshots(t *testing.T) {
	for _, r := range Releases {
		t.Run(r.String(), func(t *testing.T) {
			t.Parallel()
			samples, _ := filepath.Glob(filepath.Join("..", "e2e", "testdata", "released", r.Name, "*.tar.gz"))
			replays := 0
			for _, sample := range samples {
				logs, snapshots := openSample(t, sample)
				for _, log := range logs {
					replays += replay(t, log, snapshots)
				}
			}
			if replays == 0 {
				t.Error("no stored log leads from one stored snapshot to another")
			}
			t.Logf("%d replays", replays)
		})
	}
}

// replay applies the log from each snapshot to the next, as far as it has the entries, and returns how often it did so.
func replay(t *testing.T, log raft.LogStore, snapshots []*state.State) (replays int) {
	first, _ := log.FirstIndex()
	last, _ := log.LastIndex()
	for i, want := range snapshots[1:] {
		s := snapshots[i]
		from := s.Index
		if from+1 < first || want.Index > last {
			continue
		}
		for index := from + 1; index <= want.Index; index++ {
			var entry raft.Log
			if err := log.GetLog(index, &entry); err != nil {
				t.Fatalf("entry %d: %v", index, err)
			}
			if entry.Type != raft.LogCommand || entry.Data[0] != kindCommand {
				continue
			}
			c, err := state.DecodeCommand(entry.Data[1:])
			if err != nil {
				t.Fatalf("entry %d: %v", index, err)
			}
			s, _ = state.Apply(s, state.Entry{Index: index, Term: entry.Term, Command: c})
		}
		if got, stored := encoded(t, s), encoded(t, want); !bytes.Equal(got, stored) {
			at := 0
			for at < min(len(got), len(stored)) && got[at] == stored[at] {
				at++
			}
			at = max(0, at-100)
			t.Errorf("entries %d to %d give another state:\nreplayed: %.300s\nstored:   %.300s", from+1, want.Index, got[at:], stored[at:])
		}
		replays++
	}
	return replays
}

func encoded(t *testing.T, s *state.State) []byte {
	b, err := s.Encode()
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// openSample returns the logs of a stored cluster's nodes, and all their snapshots in order, after the empty state.
func openSample(t *testing.T, path string) (logs []raft.LogStore, snapshots []*state.State) {
	packed, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	unzipped, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		t.Fatal(err)
	}
	snapshots = []*state.State{state.New()}
	for files := tar.NewReader(unzipped); ; {
		h, err := files.Next()
		if errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatal(err)
		}
		isLog := strings.HasSuffix(h.Name, "/raft/raft.db")
		if !isLog && !strings.HasSuffix(h.Name, "/state.bin") {
			continue
		}
		content, err := io.ReadAll(files)
		if err != nil {
			t.Fatal(err)
		}
		if isLog {
			logs = append(logs, openLog(t, content))
			continue
		}
		s, err := state.Decode(content[snapshotHead:])
		if err != nil {
			t.Fatalf("%s: %v", h.Name, err)
		}
		snapshots = append(snapshots, s)
	}
	slices.SortFunc(snapshots, func(a, b *state.State) int { return int(a.Index) - int(b.Index) })
	return logs, slices.CompactFunc(snapshots, func(a, b *state.State) bool { return a.Index == b.Index })
}

func openLog(t *testing.T, content []byte) raft.LogStore {
	path := filepath.Join(t.TempDir(), "raft.db")
	writeFile(t, path, content)
	log, err := raftboltdb.NewBoltStore(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { log.Close() })
	return log
}
