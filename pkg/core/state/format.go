package state

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A rolling upgrade mixes this release with the last one, and with no other. Until all members are upgraded, the log
// holds only what the last release can read, because a member that cannot read an entry must stop.
const (
	// Format is the newest encoding of commands and snapshots. This code reads all older ones too (stored.go).
	Format = 14
	// OldestPeer is the newest format of the last release. Nothing is written in an older one.
	OldestPeer = 13
	// LastRelease names that release in messages.
	LastRelease = "0.1.2934"
)

// isNew reports whether a command, state or definition uses something that this release has added. Each release empties
// this function, and raises OldestPeer.
func isNew(value any) bool {
	switch v := value.(type) {
	case *Command:
		return v.Signed || !v.Until.IsZero() || v.AddOrder != nil || v.StepOrder != nil || v.ClientAdd != nil && len(v.ClientAdd.Groups) > 0 ||
			v.Forgotten != nil && v.Forgotten.Booted || v.ClearGroup != nil && v.ClearGroup.Restarting ||
			v.NodeBoot != nil && v.NodeBoot.Ended != "" ||
			v.SeenOn != nil || v.Serves != nil || v.AcceptData != nil || v.Report != nil && (v.Report.Starting || v.Report.Down) ||
			v.Create != nil && isNew(v.Create.Definition) ||
			v.SetDefinition != nil && (isNew(v.SetDefinition.Definition) || len(v.SetDefinition.Offline) > 0) ||
			v.Activate != nil && len(v.Activate.Offline) > 0 || v.Stage != nil && isNew(v.Stage.Definition)
	case *State:
		for _, n := range v.Nodes {
			if len(n.SeenOnBy) > 0 || n.Ended != "" || len(n.Works) > 0 {
				return true
			}
		}
		for _, g := range v.Groups {
			if len(g.Works) > 0 {
				return true
			}
		}
		for _, d := range v.Formers {
			if isNew(d) {
				return true
			}
		}
		return v.LastOrder > 0 || len(v.Orders) > 0 || ClientList(v.Clients).Any(func(c *Client) bool { return len(c.Groups) > 0 }) ||
			len(v.Served) > 0 || v.anyInstance(func(i *Instance) bool { return i.Starting || i.AfterFailure || i.Down || i.Outlived != "" }) || isNew(v.Definition) || v.Staged != nil && isNew(v.Staged.Definition)
	case *cluster.Definition:
		return v != nil && (slices.ContainsFunc(v.Methods, func(m cluster.Method) bool {
			return slices.ContainsFunc(m.Events, func(e string) bool {
				return e == cluster.EventAllClear || e == cluster.EventCritical || e == EventOrder || e == EventOrderDropped
			})
		}) || slices.ContainsFunc(v.ApplicationControllers, func(a cluster.ApplicationController) bool {
			return a.NamesForeignRepMode() || a.ReloadScript != "" || a.ReloadArgs != nil
		}) || slices.ContainsFunc(v.ApplicationMonitors, func(m cluster.ApplicationMonitor) bool { return m.MonitorArgs != nil }) ||
			slices.ContainsFunc(v.ResourceGroups, func(g cluster.ResourceGroup) bool {
				return g.Description != "" || g.NFSState != "" || g.WritesReach == cluster.WritesReachAny || g.OnReleaseFailure == cluster.OnReleaseFailureAuto
			}))
	}
	return false
}

// formatOf returns the format in which a command or state is written.
func formatOf(value any) int {
	if isNew(value) {
		return Format
	}
	return OldestPeer
}

// NotUpgraded lists the nodes whose daemons cannot read Format, as far as the log knows. It leaves out those that have
// never booted.
func (s *State) NotUpgraded() []string {
	return slices.DeleteFunc(s.NodeNames(), func(name string) bool {
		n := s.Nodes[name]
		return n == nil || n.Incarnation == 0 || n.Format >= Format
	})
}

// Upgraded reports whether the log may use what this release has added.
func (s *State) Upgraded() bool { return len(s.NotUpgraded()) == 0 }

// CannotRead lists the nodes that keep a command out of the log until they are upgraded.
func (s *State) CannotRead(c *Command) []string {
	if !isNew(c) {
		return nil
	}
	return s.NotUpgraded()
}
