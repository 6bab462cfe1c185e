package evidence

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/drift"
)

func (m *machine) chmod(mode os.FileMode) {
	if err := os.Chmod(m.root+mainFile, mode); err != nil {
		m.t.Fatal(err)
	}
}

// shownDifference returns the difference of the content, and the whole answer.
func (m *machine) shownDifference(lines api.Lines) (api.Difference, string) {
	all, err := m.Differences(m.t.Context(), api.Caller{Role: api.RoleAdmin}, api.DifferencesQuery{Group: "shop", Lines: lines})
	text, _ := json.Marshal(all)
	for _, d := range all.Nodes[1].Differences {
		if d.File {
			return d, string(text)
		}
	}
	m.t.Fatal(string(text), err)
	return api.Difference{}, ""
}

func TestFileThatIsPrivateOnOneNodeShowsOnlyNumbers(t *testing.T) {
	for _, node := range []string{"n1", "n2"} {
		inRig(t, nil, func(r *rig, n1, _ *machine) {
			n1.write(mainFile, "carol sesame\nport 80")
			r.nodes[node].chmod(0o600)
			if d, all := n1.shownDifference(""); strings.Contains(all, "sesame") || strings.Contains(all, "port 80") || fmt.Sprint(d.Numbers) != "&{[1] []}" {
				t.Errorf("private on %s: %s", node, all)
			}
			if _, all := n1.shownDifference(api.LinesAll); !strings.Contains(all, "sesame") {
				t.Errorf("asked for: %s", all)
			}
			if _, err := n1.Differences(r.t.Context(), api.Caller{Role: api.RoleOperate}, api.DifferencesQuery{Group: "shop", Lines: api.LinesAll}); err == nil {
				t.Error("an operator may ask for the lines")
			}
		})
	}
}

func TestNumbersOfDifferingLines(t *testing.T) {
	digests := func(letters string) (out []byte) {
		for _, c := range []byte(letters) {
			out = append(out, bytes.Repeat([]byte{c}, drift.LineDigest)...)
		}
		return out
	}
	for _, c := range [][3]string{{"abc", "abc", "<nil>"}, {"xabcy", "abzc", "&{[1 5] [3]}"}, {"abcd", "acbd", "&{[2 3] [2 3]}"}, {"aa", "a", "&{[2] []}"}} {
		if got := fmt.Sprint(differingLines(digests(c[0]), digests(c[1]))); got != c[2] {
			t.Errorf("%v: %s", c, got)
		}
	}
}

func TestOpenSecretWarnsUntilItIsClosed(t *testing.T) {
	inRig(t, func(r *rig) { r.nodes["n1"].chmod(0o600); r.nodes["n2"].chmod(0o600) }, func(r *rig, n1, n2 *machine) {
		n2.chmod(0o644)
		r.after(within, "n2 standby_differs")
		if !n1.Known("shop", mainFile, "").Compared || !n2.Known("shop", mainFile, "n1").Compared {
			t.Error("a copy could not close it")
		}
		n2.chmod(0o600)
		r.after(within)
	})
}

func TestSecretThatIsOpenOnTheHolderWarnsToo(t *testing.T) {
	inRig(t, nil, func(r *rig, _, n2 *machine) {
		n2.chmod(0o600)
		r.after(within, "n2 standby_differs")
	})
}

func TestAcceptedLinesStayProtectedUntilTheFilesAreEqual(t *testing.T) {
	inRig(t, nil, func(r *rig, n1, n2 *machine) {
		protected := func() string {
			return n1.Known("", mainFile, "n2").AcceptedFor + n2.Known("shop", mainFile, "n1").AcceptedFor
		}
		n1.write(mainFile, "id 1")
		n2.write(mainFile, "id 2")
		r.after(within, "n2 not_reviewed")
		n1.accept()
		n1.write(mainFile, "id 1\nmore")
		r.after(within, "n2 config_differs")
		if d, all := n1.shownDifference(""); !d.PartlyAccepted || protected() != "shopshop" {
			t.Error(protected(), all)
		}
		n2.write(mainFile, "id 2\nmore") // that is the accepted difference again
		r.after(within)
		n2.write(mainFile, "id 1\nmore")
		if r.after(within); protected() != "" {
			t.Error(protected())
		}
	})
}

func TestChangeAfterTheAdministratorsLookIsKnown(t *testing.T) {
	inRig(t, nil, func(r *rig, n1, n2 *machine) {
		n2.write(mainFile, "port 81")
		n1.shownDifference("")
		n2.write(mainFile, "port 81\nmore")
		if n1.shownDifference(api.LinesNone); !n2.Known("shop", mainFile, "n1").Unseen || n1.Known("shop", mainFile, "n2").Unseen {
			t.Error("only n2 has changed")
		}
		if n1.shownDifference(""); n2.Known("shop", mainFile, "n1").Unseen {
			t.Error("it was shown again")
		}
	})
}
