package objection

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/cause"
)

// facts lists the kinds with which a node could not start a group. An entry stands for all its variants.
var facts = []*cause.Kind{
	cause.DeadmanGone, cause.StateDamaged, cause.NotRegistered, cause.NodeShutIn, cause.DiskStalled, cause.StandbyBoots,
	cause.StandbyNotReady, cause.StandbyUnclear, cause.OtherDisk, cause.DiskSilent, cause.VolumeGroupInUseTwice, cause.StandbyLacksDisks,
	cause.StandbyBroken, cause.StandbyFilesLost, cause.StandbyCannotServe, cause.StandbyLacksFiles, cause.ReplayLags, cause.StandbyBehind,
	cause.ProbePortTaken,
}

// aboutNode is advice against the node that gives it, and aboutGroup against any start away from the holder.
var (
	aboutNode = []*cause.Kind{cause.StandbyDiffers, cause.ConfigDiffers, cause.PortBlocked, cause.NotReloaded,
		cause.ProgramGone, cause.ScriptSyntax, cause.VolumeNameTaken, cause.RunsTwice}
	aboutGroup = []*cause.Kind{cause.DataOutside, cause.StartInDoubt}
)

func has(list []*cause.Kind, code string) bool {
	return slices.ContainsFunc(list, func(k *cause.Kind) bool { return k.Code == code })
}

// IsFact reports whether a node that has this kind of problem could not start the group.
func IsFact(k *cause.Kind) bool {
	return slices.Contains(facts, k) || slices.Contains(facts, cause.Find(k.Code))
}

// SortOf returns the sort of a finding as the log has it. fact is its sender's opinion. Older daemons call some advice
// a fact, so the code comes first.
func SortOf(code string, fact bool) Sort {
	switch {
	case code == cause.StartLosesData.Code:
		return Loss
	case code == cause.RouteUnknown.Code:
		return Anchor
	case has(aboutNode, code), has(aboutGroup, code):
		return Advice
	case fact:
		return Fact
	}
	return Harmless
}

// AgainstAnyNode reports whether advice holds wherever the group goes.
func AgainstAnyNode(code string) bool { return has(aboutGroup, code) }
