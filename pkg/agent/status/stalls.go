package status

import (
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/consensus"
)

// Concerns travel through the log, which a stalled disk holds up. So the nodes tell each other of stalls directly.

func (bd *Board) stalls() consensus.Stalls {
	if bd.needs.Log == nil {
		return consensus.Stalls{}
	}
	return bd.needs.Log.Stalls()
}

// stallKey returns a value that changes when a stall starts or ends.
func (bd *Board) stallKey() string {
	stalls := bd.stalls()
	key := fmt.Sprint(stalls.Uncommitted > 0)
	for _, s := range stalls.Stores {
		key += " " + s.Server
	}
	return key
}

// stallProblems returns a problem for a leader that cannot commit, and for each stalled disk.
func stallProblems(stalls consensus.Stalls, self string, now time.Time) []api.Problem {
	since := func(d time.Duration) *time.Time { return known(now.Add(-d).Round(time.Second)) }
	var out []api.Problem
	if stalls.Uncommitted > 0 {
		p := api.Problem{Code: "log_stalled", Severity: api.SeverityError, Class: "cluster", Since: since(stalls.Uncommitted),
			What:   "the cluster cannot decide anything, because the leader cannot write to the log",
			Advice: "Groups keep running, but none can start or move. Check the disks with the state directories, and the networks"}
		if len(stalls.Stores) > 0 {
			var nodes []string
			for _, s := range stalls.Stores {
				nodes = append(nodes, member.NodeOf(s.Server))
			}
			p.What = "the cluster cannot decide anything, because the state disk does not answer on " + strings.Join(nodes, ", ")
			p.Advice = "Groups keep running, but none can start or move. Check the disks and their paths"
		}
		out = append(out, p)
	}
	for _, s := range stalls.Stores {
		node := member.NodeOf(s.Server)
		p := api.Problem{Code: "disk_stalled", Severity: api.SeverityWarning, Class: "node", Object: node, Node: node, Since: since(s.For),
			What: stalledDisks([]consensus.StalledStore{s}),
			Advice: "Check the disk and its paths. " + node + " keeps its groups for about a minute, or for as long as no majority can write. " +
				"It cannot restart an application meanwhile, so check that yours answer"}
		if node == self {
			p.Why = "this node receives no changes meanwhile, so what it shows may be out of date"
		}
		out = append(out, p)
	}
	return out
}

func stalledDisks(stores []consensus.StalledStore) string {
	var each []string
	for _, s := range stores {
		each = append(each, fmt.Sprintf("the disk with %s on %s does not answer", s.Place, member.NodeOf(s.Server)))
	}
	return strings.Join(each, "; ")
}

// Stalled describes the stall that blocks a command given here that needs the target node, which may be empty. It
// returns "" if there is none.
func (bd *Board) Stalled(target string) string {
	stalls := bd.stalls()
	var inTheWay []consensus.StalledStore
	for _, s := range stalls.Stores {
		if node := member.NodeOf(s.Server); stalls.Uncommitted > 0 || node == bd.Name() || node == target {
			inTheWay = append(inTheWay, s)
		}
	}
	if len(inTheWay) == 0 && stalls.Uncommitted > 0 {
		return "the leader cannot write to the log"
	}
	return stalledDisks(inTheWay)
}
