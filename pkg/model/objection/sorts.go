package objection

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// facts lists the kinds with which a node could not start a group. An entry stands for all its variants.
var facts = []*problem.Kind{
	problem.DeadmanGone, problem.StateDamaged, problem.NotRegistered, problem.NodeShutIn, problem.DiskStalled, problem.StandbyBoots,
	problem.StandbyNotReady, problem.StandbyUnclear, problem.OtherDisk, problem.DiskSilent, problem.VolumeGroupInUseTwice, problem.StandbyLacksDisks,
	problem.StandbyBroken, problem.StandbyFilesLost, problem.StandbyCannotServe, problem.StandbyLacksFiles, problem.ReplayLags, problem.StandbyBehind,
	problem.ProbePortTaken,
}

// aboutNode is advice against the node that gives it, and aboutGroup against any start away from the holder.
var (
	aboutNode = []*problem.Kind{problem.StandbyDiffers, problem.ConfigDiffers, problem.PortBlocked, problem.NotReloaded,
		problem.ProgramGone, problem.ScriptSyntax, problem.VolumeNameTaken, problem.RunsTwice}
	aboutGroup = []*problem.Kind{problem.DataOutside, problem.StartInDoubt, problem.MonitorUntried}
)

func has(list []*problem.Kind, code string) bool {
	return slices.ContainsFunc(list, func(k *problem.Kind) bool { return k.Code == code })
}

// IsFact reports whether a node that has this kind of problem could not start the group.
func IsFact(k *problem.Kind) bool {
	return slices.Contains(facts, k) || slices.Contains(facts, problem.Find(k.Code))
}

// SortOf returns the sort of a finding as the log has it. fact is its sender's opinion. Stored findings may call some advice
// a fact, so the code comes first.
func SortOf(code string, fact bool) Sort {
	switch {
	case code == problem.StartLosesData.Code:
		return Loss
	case code == problem.RouteUnknown.Code:
		return Anchor
	case code == problem.CannotLeave.Code:
		return Held
	case has(aboutNode, code), has(aboutGroup, code):
		return Advice
	case fact:
		return Fact
	}
	return Harmless
}

// AgainstAnyNode reports whether advice holds wherever the group goes.
func AgainstAnyNode(code string) bool { return has(aboutGroup, code) }
