package arch

import (
	"go/ast"
	"maps"
	"slices"
	"testing"
)

// Each name stands for a way to send probes, or to judge them. Only these packages may use it.
var watchers = map[string][]string{
	// The daemon's wiring hands the system's functions to the prober.
	"AskNeighbours": {"pkg/daemon", "pkg/daemon/network/prober"},
	"Meter":         {"pkg/daemon", "pkg/daemon/network/prober"},
	"SendOn":        {"pkg/daemon/network/prober"},
	// A verification also tries each way, once.
	"DialTCP": {"pkg/daemon", "pkg/daemon/network/prober"},
	// Only the prober writes the table, and only package peer chooses between streams and datagrams.
	"Due":   {"pkg/daemon/network/prober"},
	"Loses": {"pkg/daemon/network/prober", "pkg/quorum/peer"},
}

func TestOnlyTheProberWatchesTheNetwork(t *testing.T) {
	users := map[string]map[string]bool{}
	for _, s := range sources(t) {
		imports := s.imports()
		network := s.pkg == daemonPackage || slices.Contains([]string{"pkg/quorum/consensus", "pkg/quorum/peer", "pkg/quorum/gossip"}, s.pkg) ||
			slices.Contains([]string{"heartbeat", "quality", "interfaces", "prober", "repodisk", "member"}, partName(s.pkg))
		if s.test {
			continue
		}
		if slices.Contains(imports, module+"pkg/platform/ping") && s.pkg != daemonPackage {
			t.Errorf("%s sends pings itself. Read the prober's table instead", s.pkg)
		}
		if slices.Contains(imports, module+"pkg/core/linktable") && s.pkg == "pkg/quorum/consensus" {
			t.Error("package consensus must not ask whether a way is lossy")
		}
		for n := range ast.Preorder(s.file) {
			if use, ok := n.(*ast.SelectorExpr); ok && network && watchers[use.Sel.Name] != nil {
				if users[use.Sel.Name] == nil {
					users[use.Sel.Name] = map[string]bool{}
				}
				users[use.Sel.Name][s.pkg] = true
			}
		}
	}
	for name, want := range watchers {
		if got := slices.Sorted(maps.Keys(users[name])); !slices.Equal(got, want) {
			t.Errorf("%s is used by %v, but only %v may", name, got, want)
		}
	}
}

// Raft is told to stand in one place, which asks voting.Stand first.
func TestElectionsBeginInOnePlace(t *testing.T) {
	var callers []string
	for _, s := range sources(t) {
		for _, d := range s.file.Decls {
			if f, ok := d.(*ast.FuncDecl); ok && !s.test && s.pkg == "pkg/quorum/consensus" {
				for n := range ast.Preorder(f) {
					if use, ok := n.(*ast.SelectorExpr); ok && use.Sel.Name == "hurry" {
						callers = append(callers, f.Name.Name)
					}
				}
			}
		}
	}
	if callers = slices.Compact(callers); !slices.Equal(callers, []string{"stand"}) {
		t.Errorf("these functions start an election: %v", callers)
	}
}
