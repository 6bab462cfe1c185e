package health

import (
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// Asynchronous says how little "current" promises if the primary does not wait for its standbys.
const Asynchronous = `the replication is asynchronous: "current" only means that the copy followed at the last check, ` +
	"so a takeover can lose the newest writes"

// Mirror is the class of a mirrored disk, whose first source is named by formatting it.
const Mirror = "mirrored_disk"

// SourceCommand returns the command that makes a node's data the first source of a group.
func SourceCommand(g *api.Group, node string) string {
	if g.Copies.Class == Mirror {
		return "clmgr format mirrored_disk " + g.Copies.Resource + " FROM=" + node
	}
	return "clmgr online resource_group " + g.Name + " NODE=" + node
}

// CopyIs describes a node's copy of a group's data, and the standby that keeps it up. It is "" if there is none.
func CopyIs(st *api.Status, g *api.Group, node string) string { return describeCopy(st, g, node, "; ") }

func describeCopy(st *api.Status, g *api.Group, node, separator string) string {
	c := g.Copies.On(node)
	switch {
	case c == nil:
		return ""
	case c.State == api.CopyUnknown:
		return "the state of its copy is not known"
	case c.State == api.CopyNone:
		return "no source has been named yet"
	}
	data := dataIs(g, c)
	if away := nodeAway(st, node); away != "" {
		return away + separator + data
	}
	switch c.Standby {
	case api.StandbyFailed:
		if c.State == api.CopyKept && !g.Copies.New { // that is why it has failed
			return data
		}
		return "its standby has failed" + brackets(c.Detail) + separator + data
	case api.StandbyStopped:
		return "its standby is stopped" + brackets(c.Detail) + separator + data
	case api.StandbyUnknown:
		if g.Suspended {
			return "its standby is not watched" + separator + data
		}
		return "its standby has not reported yet" + separator + data
	case api.StandbyStarting:
		return "its standby is starting" + brackets(c.Detail) + separator + data
	}
	if c.Standby == api.StandbyRunning && c.State == api.CopyStale && runs(g) {
		if c.Stalled {
			return "its copy does not catch up" + brackets(c.Detail)
		}
		return "its copy is catching up" + brackets(c.Detail)
	}
	if c.Standby == api.StandbyRunning && c.State == api.CopyCurrent && c.Detail != "" && Holder(g) == "" {
		return c.Detail + separator + data
	}
	return data
}

func dataIs(g *api.Group, c *api.Copy) string {
	switch {
	case c.State == api.CopyCurrent:
		return "its copy is current"
	case c.State == api.CopyKept && g.Copies.New:
		return "its copy is not the source"
	case c.State == api.CopyKept:
		return "its copy is kept until " + discardCommand(g, c.Node)
	case c.Partial && c.Since == nil && c.Standby == api.StandbyFailed: // it was current
		return "its copy is missing or half copied"
	case c.Partial:
		return "its copy is half copied"
	case c.Ends:
		return "its copy lacks what was written since " + stamp(c.Since)
	}
	return "its copy is not known to be current" + brackets(c.Reason)
}

// nodeAway says why a node runs no standby, or returns "".
func nodeAway(st *api.Status, node string) string {
	n := st.Node(node)
	if n == nil {
		return ""
	}
	switch n.State {
	case api.NodeDead:
		return node + " is down"
	case api.NodeSilent, api.NodeIsolated:
		return node + " does not answer"
	case api.NodeOffline, api.NodeUnmanaged:
		return "cluster services are stopped on " + node
	case api.NodeQuarantined:
		return node + " is in quarantine"
	}
	return ""
}

// Loss says what is given up if a group goes on with the copy on a node, which is not current.
func Loss(g *api.Group, node string) string {
	c, all := g.Copies.On(node), g.Copies
	text := "the copy on " + node + " has never been current"
	switch {
	case len(all.Unheard) > 0:
		text = "the copy on " + node + " may lack what " + join(all.Unheard) + " " + have(all.Unheard) + " written"
	case c.Ends:
		text = "the copy on " + node + " ends at " + stamp(c.Since)
	case c.Since != nil:
		text = "the copy on " + node + " has not counted as current since " + stamp(c.Since) + brackets(c.Reason) + ", and may end earlier"
	}
	switch {
	case all.Primary == "" || all.Primary == node || len(all.Where(api.CopyCurrent)) == 0:
		return text + ". Whatever another node has that it lacks is given up"
	case all.Until == nil:
		return text + ". " + all.Primary + " went on without it. What it wrote is given up"
	case c.Since != nil && !all.Until.After(*c.Since):
		return text + ". " + all.Primary + " ran " + g.Name + " until " + stamp(all.Until) + ". Whatever only it has is given up"
	}
	return text + ". " + all.Primary + " went on without it until " + stamp(all.Until) + ". What it wrote is given up"
}

// LacksData says why no node has the data to start a group, and what to do. It is nil if the group is held, or if a
// node with a current copy can be expected to start it.
func LacksData(st *api.Status, g *api.Group) *api.Problem {
	if disputed(g) != "" {
		d := g.Copies.Dispute
		return &api.Problem{What: d.What, Advice: d.Advice, Command: d.Command, Risky: true}
	}
	if g.Copies == nil || Holder(g) != "" || len(g.Copies.Where(api.CopyUnknown)) > 0 {
		return nil
	}
	if g.Copies.LacksSource() {
		return lacksSource(g)
	}
	current, best := g.Copies.Where(api.CopyCurrent), bestStale(st, g)
	if absent := join(g.Copies.Unheard); absent != "" {
		p := &api.Problem{What: absent + " may have newer data than the cluster knows of",
			Why:    "a member was restored from a snapshot, and " + absent + " " + have(g.Copies.Unheard) + " not answered since",
			Advice: "Start " + absent + ", or repair the network; the group then starts by itself", Command: "clmgr explain " + g.Name}
		if best != "" {
			p.Advice, p.Command, p.Risky = p.Advice+". Only if that data is lost for good, give up what "+best+" lacks", lossCommand(g, best), true
		}
		return p
	}
	if len(current) == 0 {
		p := &api.Problem{What: "no copy of its data is known to be current", Why: copiesAre(st, g, g.Nodes),
			Advice: "Start a node that has a whole copy. To see the copies", Command: "clmgr explain " + g.Name}
		if best != "" {
			p.Advice, p.Command, p.Risky = "Find out which node has the newest data. If that is "+best, lossCommand(g, best), true
		}
		return p
	}
	if slices.ContainsFunc(current, func(node string) bool { return Willing(st, g, node) }) {
		return nil
	}
	if p := lastCopyFailed(st, g, current); p != nil || len(current) == len(g.Nodes) {
		return p
	}
	p := &api.Problem{What: "only " + join(current) + " " + have(current) + " the newest data", Why: copiesAre(st, g, g.Nodes),
		Advice: "Start " + current[0], Command: "clmgr explain " + g.Name}
	for _, node := range current {
		switch n := st.Node(node); {
		case n == nil:
		case lacksServices(n):
			p.Advice, p.Command = "Start cluster services on "+node, "clmgr online node "+node
			return p
		case n.State == api.NodeQuarantined:
			p.Advice, p.Command = "End the quarantine of "+node, "clmgr clear node "+node
			return p
		case n.State == api.NodeNormal:
			p.Advice = "Repair the standby on " + node + ", which is tried again by itself"
		}
	}
	switch {
	case best == "" || g.Copies.New && g.Copies.Class == Mirror:
		p.Advice += ". To see the copies"
	case g.Copies.New:
		p.What = "its source " + current[0] + " is not ready"
		p.Advice, p.Command = p.Advice+". If the data is on "+best+", name that node instead", SourceCommand(g, best)
	default:
		p.Advice += ". Only if its data is lost for good, give up what " + best + " lacks"
		p.Command, p.Risky = lossCommand(g, best), true
	}
	return p
}

// lastCopyFailed is for a copy that counts as current, but whose standby has failed, while the primary's node is absent.
// The standby may have found that it lacks writes, which no repair brings back.
func lastCopyFailed(st *api.Status, g *api.Group, current []string) *api.Problem {
	primary := st.Node(g.Copies.Primary)
	at := slices.IndexFunc(current, func(node string) bool {
		n, c := st.Node(node), g.Copies.On(node)
		return n != nil && n.State == api.NodeNormal && c.Standby == api.StandbyFailed && !c.Partial
	})
	if at < 0 || primary == nil || !absent(primary) || g.Copies.New {
		return nil
	}
	node := current[at]
	return &api.Problem{What: "its standby on " + node + " has failed, and " + nodeAway(st, primary.Name), Why: copiesAre(st, g, g.Nodes),
		Advice: "Start " + primary.Name + ", or repair the standby on " + node + ", which is tried again by itself. Only if the data on " +
			primary.Name + " is lost for good, give up what " + node + " lacks", Command: lossCommand(g, node), Risky: true}
}

func lacksSource(g *api.Group) *api.Problem {
	if disk := g.Copies.Resource; g.Copies.Class == Mirror {
		return &api.Problem{What: "its mirrored disk " + disk + " is not formatted", Command: "clmgr format mirrored_disk " + disk, Risky: true,
			Advice: "Format it. That erases both copies, unless you add FROM=node to keep the data of one"}
	}
	return &api.Problem{What: "no node has been named as the source of its data",
		Advice: "Name the node that has the data, for example", Command: SourceCommand(g, g.Nodes[0])}
}

// Holder returns the node that has, or may have, any part of a group; "" if there is none. A group in ERROR may hold
// something too, which only the daemon knows.
func Holder(g *api.Group) string {
	for _, i := range g.Instances {
		if i.State != api.GroupOffline && i.State != api.GroupError && i.State != api.GroupTempError {
			return i.Node
		}
	}
	return ""
}

// Willing reports whether cluster services run on a node, and its standby has not failed.
func Willing(st *api.Status, g *api.Group, node string) bool {
	n := st.Node(node)
	return n != nil && (n.State == api.NodeNormal || n.State == api.NodeJoining) && g.Copies.On(node).Standby != api.StandbyFailed
}

// bestStale returns the answering node whose whole copy was current last, or "".
func bestStale(st *api.Status, g *api.Group) string {
	var best *api.Copy
	for i := range g.Copies.Nodes {
		c := &g.Copies.Nodes[i]
		if n := st.Node(c.Node); c.State == api.CopyCurrent || c.Partial || n == nil || absent(n) {
			continue
		}
		if best == nil || c.Ends && (!best.Ends || c.Since.After(*best.Since)) {
			best = c
		}
	}
	if best == nil {
		return ""
	}
	return best.Node
}

// DataSentences adds to the planner's explanation of a group what could be lost.
func DataSentences(st *api.Status, g *api.Group) []string {
	var out []string
	if p := LacksData(st, g); p != nil && disputed(g) == "" && p.Command == lossCommand(g, bestStale(st, g)) {
		out = append(out, "the loss would be this: "+Loss(g, bestStale(st, g)))
	}
	if g.Copies != nil && !g.Copies.Synchronous {
		out = append(out, Asynchronous)
	}
	return out
}

// copiesAre describes the copies on some nodes.
func copiesAre(st *api.Status, g *api.Group, nodes []string) string {
	var out []string
	for _, node := range nodes {
		text := describeCopy(st, g, node, ", and ")
		if nodeAway(st, node) == "" {
			text = "on " + node + " " + text
		}
		out = append(out, text)
	}
	return strings.Join(out, "; ")
}

func lossCommand(g *api.Group, node string) string {
	return "clmgr confirm data_loss " + g.Name + " NODE=" + node
}

func discardCommand(g *api.Group, node string) string {
	return "clmgr discard copy " + g.Name + " NODE=" + node
}

// stamp formats a time so that LocalTimes finds it.
func stamp(t *time.Time) string { return t.UTC().Format(time.RFC3339) }

func brackets(s string) string {
	if s == "" {
		return ""
	}
	return " (" + s + ")"
}

func have(names []string) string {
	if len(names) == 1 {
		return "has"
	}
	return "have"
}
