package define

import (
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
)

func (v *service) agents() []string { return cluster.SplitList(v.words["AGENT"]) }

// storage returns the devices and their mount points. One name may have commas and blanks in it, so a word is a list
// only if each of its parts is whole.
func (v *service) storage() (devices, points []string) {
	split := func(text string, whole func(part string) bool) []string {
		if parts := cluster.SplitList(text); !slices.ContainsFunc(parts, func(p string) bool { return !whole(p) }) {
			return parts
		}
		return []string{text}
	}
	isPath := func(p string) bool { return strings.HasPrefix(p, "/") }
	return split(v.words["DEVICE"], func(p string) bool { return strings.ContainsAny(p, "/=") }), split(v.words["MOUNT_POINT"], isPath)
}

// checkLists refuses lists that do not fit each other, and words that could belong to any of several agents.
func (v *service) checkLists(what string) error {
	devices, points := v.storage()
	if max(len(devices), len(v.agents())) > cluster.MaxObjects {
		return exit.Fail(exit.Incorrect, "%s: DEVICE and AGENT may each have at most %d names", what, cluster.MaxObjects)
	}
	if len(devices) != len(points) {
		return attribute.At("MOUNT_POINT", exit.Fail(exit.Incorrect, "%s: DEVICE has %s, but MOUNT_POINT has %d. Give one mount point for each device", what,
			console.Count(len(devices), "name"), len(points)))
	}
	if types := cluster.SplitList(v.words["TYPE"]); len(types) > 1 && len(types) != len(devices) {
		return exit.Fail(exit.Incorrect, "%s: give one TYPE for all devices, or one for each", what)
	}
	if v.words["AGENT"] != "" && len(v.agents()) == 0 {
		return exit.Fail(exit.Missing, "%s: AGENT is empty. Give it a value, or leave it out", what)
	}
	for _, word := range []string{"PARAMS", "PROMOTABLE", "MONITOR", "CONFIG", "PORT", "URL"} {
		if v.words[word] != "" && len(v.agents()) > 1 {
			return exit.Fail(exit.Incorrect, "%s: %s could belong to any of the agents. Add the group with that agent alone, and each other with "+
				"clmgr add application_controller NAME AGENT=... and clmgr modify resource_group %s APPLICATIONS+=NAME", what, word, v.group)
		}
	}
	return nil
}
