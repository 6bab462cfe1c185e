package postgres

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
)

// announcing is a stand-in for a cluster whose holder has announced its losses.
type announcing struct {
	holder
	losses string
}

func (c *announcing) Attribute(_, node, name string) (string, bool) {
	return c.losses, node == "b" && name == lossesAttribute
}

// The new primary has lost a table's file, or cannot read one of its own. The old copy must outlive that.
func TestOverwriteHeedsTheHoldersLosses(t *testing.T) {
	v := replica.View{Self: "a", Holder: "b", Online: true, Generation: 7}
	for losses, want := range map[string]string{
		"":                    "overwritten", // an earlier release
		"6||table":            "overwritten", // an earlier tenure
		"7|":                  "overwritten",
		"7||elsewhere":        "overwritten",
		"7":                   "waits",
		"7|x.bak":             "waits",
		"7||elsewhere|table":  "kept",
		"7|x.bak|table|other": "kept",
	} {
		f := &follower{app: newApp(t, &announcing{losses: losses})}
		if err := os.WriteFile(filepath.Join(string(f.dir), "table"), []byte("rows"), 0o600); err != nil {
			t.Fatal(err)
		}
		got := "overwritten"
		why, err := f.lastIntact(v)
		if err = errors.Join(err, f.sourceReadable(v)); why != "" {
			got = "kept"
		} else if errors.Is(err, errAwaitsHolder) && strings.Contains(err.Error(), "on b") {
			got = "waits"
		}
		if got != want {
			t.Errorf("with %q the copy is %s, not %s", losses, got, want)
		}
	}
}

// A rewound copy has reached the primary's position, which says nothing about its files.
func TestCopyIsCurrentOnlyAfterItsAudit(t *testing.T) {
	a, running := newApp(t, &holder{}), pgserver.Sight{PID: 2}
	for last, lacks := range map[*audited]bool{
		{server: 1}:                              true,
		{server: 2}:                              false,
		{server: 2, Files: []string{"base/5/9"}}: true,
		{server: 2, WAL: "0000000000000003"}:     true,
		{server: 2, Unreadable: "x.bak"}:         false,
	} {
		if a.audited.Store(last); a.lacks(running) != "" != lacks {
			t.Errorf("%+v: %q", *last, a.lacks(running))
		}
	}
}

func TestLostFilesComeWithACommandThatWorks(t *testing.T) {
	a := newApp(t, &holder{})
	risks := a.lossRisks(a.files(), pgserver.Losses{Files: []string{"base/5/9"}}, problem.FilesLost, problem.WALLost)
	if len(risks) != 1 || risks[0].Command != "clmgr explain db" || !risks[0].Critical {
		t.Errorf("%+v", risks)
	}
}
