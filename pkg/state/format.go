package state

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/state/clients"
	"github.com/holdfast-ha/holdfast/pkg/state/formats"
)

// Needs returns the oldest format in which the command can be written. A leader proposes it only when every node
// understands that format (BehindFormat), because a replica that does not understand an entry must stop.
func (c *Command) Needs() int {
	switch {
	case c.SeenOn != nil:
		return SeenOnFormat
	case c.Serves != nil, c.AcceptData != nil:
		return ServedFormat
	case c.TakeTurn != nil, c.EndTurn != nil:
		return TurnFormat
	case c.Routed != nil:
		return RouteFormat
	case c.PowerOn != nil, c.Cold != nil, c.Account != nil, c.Absent != nil, c.Forgotten != nil, c.NodeBoot != nil && c.NodeBoot.Anew:
		return 12
	case c.Copy != nil && c.Copy.Keep != nil, c.NodeServices != nil && c.NodeServices.AwaitSilent:
		return 11
	case c.FenceCheck != nil && c.FenceCheck.Cause != "", c.DiskTrial != nil, c.Proof != nil && c.Proof.Kind == ProofDisks:
		return 11
	case c.Concerns != nil, c.ClearGroup != nil && c.ClearGroup.Changes, c.NodeServices != nil && c.NodeServices.Cancel,
		c.Migrate != nil, c.Armed != nil && c.Armed.Number != 0, c.LockOpen != nil && c.LockOpen.Soft != 0, c.ConditionState != nil,
		c.Copy != nil, c.Acquire != nil && c.Acquire.Found:
		return 10
	case c.GiveUp != nil && c.GiveUp.Retry != nil, c.Report != nil && c.Report.Former != 0,
		c.AppReport != nil, c.RestartGroup != nil, c.Restarted != nil, c.ClearGroup != nil && c.ClearGroup.Restart,
		c.CertInUse != nil && c.CertInUse.Key != "", c.SetMember != nil && c.SetMember.Key != "",
		c.TokenAdd != nil && c.TokenAdd.Sole, c.Rebuild != nil, c.RebuildNews != nil,
		c.LoginOpen != nil, c.ClientAdd != nil && (c.ClientAdd.Login || c.ClientAdd.URL != ""):
		return 9
	case c.Create != nil:
		return formats.OfDefinition(c.Create.Definition)
	case c.SetDefinition != nil && c.SetDefinition.Keep:
		return max(5, formats.OfDefinition(c.SetDefinition.Definition))
	case c.Activate != nil && c.Activate.Keep, c.Changed != nil,
		c.Report != nil && c.Report.Stale:
		return 5
	case c.SetDefinition != nil:
		return formats.OfDefinition(c.SetDefinition.Definition)
	case c.Stage != nil && c.Stage.Base != 0:
		return max(6, formats.OfDefinition(c.Stage.Definition))
	case c.Stage != nil:
		return max(2, formats.OfDefinition(c.Stage.Definition))
	case c.Activate != nil:
		return 2
	case c.LockOpen != nil, c.LockClose != nil, c.LockAcquire != nil, c.LockRelease != nil, c.LockBreak != nil, c.LocksEnd != nil:
		return 3
	case c.SetMember != nil && c.SetMember.Cert != 0, c.RenewCerts != nil, c.CertInUse != nil, c.GossipKey != nil,
		c.ReplaceVolume != nil:
		return 4
	case c.ClientAdd != nil, c.ClientDelete != nil:
		return 6
	case c.OnlineGroup != nil && c.OnlineGroup.Anew, c.MoveGroup != nil && c.MoveGroup.Anew, c.Release != nil && c.Release.Anew,
		c.UnmanageGroup != nil && c.UnmanageGroup.Anew:
		return 8
	case c.Armed != nil && c.Armed.After != nil, c.CA != nil, c.FenceCheck != nil, c.Proof != nil && c.Proof.Disks != "":
		return 7
	}
	return 1
}

// needs returns the oldest format in which the state can be written.
func (s *State) needs() int {
	least := formats.OfDefinition(s.Definition)
	if len(s.Served) > 0 {
		least = max(least, ServedFormat)
	}
	for _, n := range s.Nodes {
		if len(n.SeenOnBy) > 0 {
			least = max(least, SeenOnFormat)
		}
	}
	if s.Turn != nil {
		least = max(least, TurnFormat)
	}
	if s.usesEras() {
		least = max(least, 12)
	}
	if len(s.Concerns) > 0 || usesTolerance(s) {
		least = max(least, 10)
	}
	if s.Certs != nil || s.GossipKeys != nil {
		least = max(least, 4)
	}
	if len(s.Clients) > 0 {
		least = max(least, 6)
	}
	if s.CA != nil || len(s.FenceChecks) > 0 { // an older daemon would not follow a new CA, and would be locked out
		least = max(least, 7)
	}
	for _, c := range s.FenceChecks {
		if c.Cause != "" {
			least = max(least, 11)
		}
	}
	if len(s.Preemptible) > 0 || slices.ContainsFunc(s.NodeNames(), func(node string) bool { return s.Nodes[node].lostItsDisks() }) {
		least = max(least, 11)
	}
	if slices.ContainsFunc(s.NodeNames(), func(node string) bool { return s.Nodes[node].isSwitchedOff() }) {
		least = max(least, 12)
	}
	if s.Certs != nil && len(s.Certs.Keys) > 0 { // an older daemon would admit anyone with the CA's key
		least = max(least, 9)
	}
	if len(s.Rebuilds) > 0 || clients.List(s.Clients).Any((*Client).OfConsole) {
		least = max(least, 9)
	}
	if s.keeps() {
		least = max(least, 5)
	}
	if s.Locks != nil {
		least = max(least, 3)
	}
	if startsAnew(s) {
		least = max(least, 8)
	}
	for _, g := range s.Groups {
		if g.Override != nil && g.Override.Index != 0 || g.Copies != nil {
			least = max(least, 10)
		}
		if g.Retry != nil {
			least = max(least, 9)
		}
		for _, i := range g.Instances {
			if i.Again != nil || len(i.Apps) > 0 || i.Restart != nil {
				least = max(least, 9)
			}
		}
	}
	if s.Staged != nil {
		least = max(least, formats.OfDefinition(s.Staged.Definition))
	}
	if s.Staged != nil || s.StagedVersion != 0 {
		least = max(least, 2)
	}
	return least
}

// startsAnew reports whether a group is being released that older daemons would wrongly expect to stay offline.
func startsAnew(s *State) bool {
	for _, g := range s.Groups {
		for _, i := range g.Instances {
			if i.Cause == CauseAnew {
				return true
			}
		}
	}
	return false
}

// keeps reports whether the state contains anything that needs format 5.
func (s *State) keeps() bool {
	if s.KeptVersion != 0 || len(s.Formers) > 0 {
		return true
	}
	for _, g := range s.Groups {
		for _, i := range g.Instances {
			if len(i.Changes) > 0 || i.GrownAt != 0 {
				return true
			}
		}
	}
	return false
}

// SetAnew enables a command's newer behaviour if every node's daemon supports it: the operator's latest request
// overrides a release in progress, and a clear restarts what it clears.
func (s *State) SetAnew(c *Command) {
	var anew *bool
	switch {
	case c.OnlineGroup != nil:
		anew = &c.OnlineGroup.Anew
	case c.MoveGroup != nil:
		anew = &c.MoveGroup.Anew
	case c.UnmanageGroup != nil:
		anew = &c.UnmanageGroup.Anew
	case c.Release != nil && c.Release.Cause == CauseOffline:
		anew = &c.Release.Anew
	case c.NodeServices != nil && c.NodeServices.Start != "" &&
		slices.ContainsFunc(s.NodeNames(), func(node string) bool { return s.Nodes[node].stopIsStuck(s.Groups) }):
		anew = &c.NodeServices.Cancel
	case c.NodeServices != nil && c.NodeServices.Stop == StopMove && len(c.NodeServices.Nodes) > 0 &&
		slices.ContainsFunc(s.NodeNames(), func(node string) bool { return s.Nodes[node].Lost != nil && s.Nodes[node].takesPart() }):
		anew = &c.NodeServices.AwaitSilent
	case c.ClearGroup != nil:
		c.ClearGroup.Changes = len(s.BehindFormat(10)) == 0
		anew = &c.ClearGroup.Restart
	default:
		return
	}
	*anew = true
	*anew = len(s.BehindFormat(c.Needs())) == 0
}

// BehindFormat lists the nodes whose daemons do not understand the format, as far as the log knows: those that have booted.
func (s *State) BehindFormat(format int) []string {
	var out []string
	for _, name := range s.NodeNames() {
		if n := s.Nodes[name]; n != nil && n.Incarnation > 0 && max(n.Format, 1) < format {
			out = append(out, name)
		}
	}
	return out
}
