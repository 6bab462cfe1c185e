package ledger

import (
	"encoding/json"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
)

// highest is a Copy that keeps the highest number it has seen.
type highest struct {
	mu sync.Mutex
	n  int
}

func (h *highest) Encode() ([]byte, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return json.Marshal(h.n)
}

func (h *highest) Merge(raw []byte) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	var n int
	err := json.Unmarshal(raw, &n)
	h.n = max(h.n, n)
	return err
}

func TestDamagedFileIsRepairedOrShown(t *testing.T) {
	for _, tc := range []struct {
		name             string
		leader, follower string // the files' contents
		lost             bool
	}{
		{"on the follower", "7", "{", false},
		{"on the leader", "{", "7", false},
		{"on both", "{", "", true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := membertest.New(t, "n1", "n2")
				c.Found(membertest.Definition("n1", "n2"))
				ledgers, contents := map[string]*Ledger{}, map[string]string{"n1": tc.leader, "n2": tc.follower}
				for node, content := range contents {
					path := filepath.Join(t.TempDir(), "count.json")
					if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
						t.Fatal(err)
					}
					ledgers[node] = Open(c.Member(node), Config{What: "the count", Path: path, ShareCall: "share", FetchCall: "fetch"}, &highest{})
				}
				ledgers["n1"].Gather(t.Context(), c.Member("n1").Term().Number)
				time.Sleep(3 * repairPause)
				synctest.Wait()

				for node, l := range ledgers {
					if shown := l.member.Concerns.All(l.member.View()); (len(shown) > 0) != tc.lost {
						t.Errorf("%s shows %+v", node, shown)
					}
					if saved, _ := os.ReadFile(l.cfg.Path); (string(saved) == "7") == tc.lost {
						t.Errorf("the file of %s has %q", node, saved)
					}
					if _, err := os.Stat(l.cfg.Path + ".damaged"); (err == nil) != (contents[node] != "7") {
						t.Errorf("the damaged file of %s: %v", node, err)
					}
				}
			})
		})
	}
}
