// Package plant has the planted faults that change what the log means. Each takes the state and a command, and returns
// the command to apply in its place.
package plant

import (
	"fmt"
	"maps"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

// LostIsDead treats silence as proof of death.
func LostIsDead(_ *state.State, c *state.Command) *state.Command {
	if l := c.NodeLost; l != nil {
		return &state.Command{At: c.At, By: c.By, Proof: &state.Proof{Node: l.Node, Incarnation: l.Incarnation, Kind: state.ProofOperator,
			Sentence: "it is silent"}}
	}
	return c
}

// AnyReport applies a report about a group to whichever instance of it the node holds now.
func AnyReport(s *state.State, c *state.Command) *state.Command {
	r := c.Report
	if r == nil {
		return c
	}
	i := s.Instance(r.Group, r.Node)
	n := s.Node(r.Node)
	if !i.Held || n == nil || i.Incarnation != n.Incarnation {
		return c
	}
	same := *r
	same.Incarnation, same.Generation = i.Incarnation, i.Generation
	return &state.Command{At: c.At, By: c.By, Report: &same}
}

// AnyBoot treats a boot message as the newest, whenever it was sent.
func AnyBoot(s *state.State, c *state.Command) *state.Command {
	b := c.NodeBoot
	if b == nil {
		return c
	}
	n := s.Node(b.Node)
	if n == nil || n.BootID == b.BootID || n.Incarnation == b.Replaces {
		return c
	}
	late := *b
	late.Replaces, late.BootID = n.Incarnation, fmt.Sprint(b.BootID, "-late", s.Index)
	return &state.Command{At: c.At, By: c.By, NodeBoot: &late}
}

// AnyFact treats a numbered Armed fact as the newest, whenever it was sent.
func AnyFact(s *state.State, c *state.Command) *state.Command {
	if c.Armed == nil || c.Armed.Number == 0 {
		return c
	}
	late := *c.Armed
	late.Number = max(late.Number, s.Node(late.Fact.Node).ArmedNumber+1)
	return &state.Command{At: c.At, By: c.By, Armed: &late}
}

// NoWitness founds the cluster with the witness as the home node of its first group.
func NoWitness(_ *state.State, c *state.Command) *state.Command {
	if c.Create == nil {
		return c
	}
	d := c.Create.Definition.Clone()
	d.Nodes[2].Witness, d.ResourceGroups[0].Nodes, d.ResourceGroups[0].Conditions = false, []string{d.Nodes[2].Name}, nil
	return &state.Command{At: c.At, Create: &state.Create{ClusterID: c.Create.ClusterID, Definition: d}}
}

// SilenceEndsLocks treats a node's silence as the end of its programs.
func SilenceEndsLocks(s *state.State, c *state.Command) *state.Command {
	if l := c.NodeLost; l != nil && s.Locks != nil {
		for _, id := range slices.Sorted(maps.Keys(s.Locks.Sessions)) {
			if s.Locks.Sessions[id].Node == l.Node {
				return &state.Command{At: c.At, By: c.By, LockClose: &state.LockClose{Session: id, Node: l.Node}}
			}
		}
	}
	return c
}
