package state

import "slices"

// Some fields of commands are switches: Anew, Cancel, AwaitSilent, Changes, Restart, Keep, Base, Sole, After, Number, Soft,
// Retry, Booted, Restarting and Signed. Each asks Apply for a rule that entries without it do not get. Stored logs have such entries, and members
// replay different parts of them, so both meanings stay for good. A new rule needs a new field or command in the same
// way. Apply never asks for a node's version.

// SetSwitches turns on the switches that apply to an operator's request, or to the release that follows from one.
func (s *State) SetSwitches(c *Command) {
	anyNode := func(is func(*Node) bool) bool {
		return slices.ContainsFunc(s.NodeNames(), func(name string) bool { return is(s.Nodes[name]) })
	}
	switch {
	case c.OnlineGroup != nil:
		c.OnlineGroup.Anew = true
	case c.MoveGroup != nil:
		c.MoveGroup.Anew = true
	case c.UnmanageGroup != nil:
		c.UnmanageGroup.Anew = true
	case c.Release != nil:
		c.Release.Anew = c.Release.Cause == CauseOffline
	case c.NodeServices != nil && c.NodeServices.Start != "":
		c.NodeServices.Cancel = anyNode(func(n *Node) bool { return n.stopIsStuck(s.Groups) })
	case c.NodeServices != nil && c.NodeServices.Stop == StopMove && len(c.NodeServices.Nodes) > 0:
		c.NodeServices.AwaitSilent = anyNode(func(n *Node) bool { return n.Lost != nil && n.takesPart() })
	case c.ClearGroup != nil:
		c.ClearGroup.Changes, c.ClearGroup.Restart, c.ClearGroup.Restarting = true, true, s.Upgraded()
	}
}
