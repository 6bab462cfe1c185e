package goal

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
)

// RestartGoal is reached when no restart of the groups is in progress and the named applications, or all if none is
// named, are running where they ran before.
func RestartGoal(before *api.Status, groups, apps []string) Goal {
	unmet := func(st *api.Status) []string {
		var out []string
		if len(apps) == 0 { // the restart of a whole group also finishes a change that has failed
			out = changesOfGroups(st, groups, nil)
		}
		return append(out, notRunning(st, groups, apps)...)
	}
	return Goal{
		Calm: true,
		Missing: func(st *api.Status) []string {
			if now := restarting(st, groups); len(now) > 0 {
				return now
			}
			return append(unmet(st), displaced(before, st, groups)...)
		},
		Failed: func(st *api.Status) string {
			if left := displaced(before, st, groups); len(left) > 0 {
				return strings.Join(append(left, unmet(st)...), "; ") + ". See why: clmgr query event"
			}
			return strings.Join(unmet(st), "; ") + repairThen(groups)
		},
		Done: func(st *api.Status) string {
			var out []string
			for _, name := range groups {
				if g := st.Group(name); g != nil {
					list := apps
					if len(list) == 0 {
						list = ApplicationsOf(g)
					}
					out = append(out, fmt.Sprintf("%s was started again on %s; %s stayed online", console.Join(list), console.Join(g.OnlineOn()), name))
				}
			}
			return strings.Join(out, "; ")
		},
	}
}

// displaced says which groups have left a node since the request, as one does whose application fails to start again.
func displaced(before, st *api.Status, groups []string) []string {
	var out []string
	for _, name := range groups {
		was, is := before.Group(name), st.Group(name)
		if was == nil || is == nil {
			continue
		}
		for _, node := range was.OnlineOn() {
			if !slices.Contains(is.OnlineOn(), node) {
				out = append(out, name+" did not stay online on "+node+": "+GroupsAre(st, []string{name}))
			}
		}
	}
	return out
}

// restarting says which restarts are under way.
func restarting(st *api.Status, groups []string) []string {
	var out []string
	for _, p := range st.Pending {
		if p.Op == string(api.OpRestart) && slices.Contains(groups, p.Group) {
			out = append(out, "restarting the application of "+p.Group+" on "+p.Node)
		}
	}
	return out
}

// notRunning says which applications of groups that are online have failed, and why.
func notRunning(st *api.Status, groups, apps []string) []string {
	var out []string
	for _, name := range groups {
		g := st.Group(name)
		if g == nil {
			continue
		}
		for i := range g.Applications {
			if a := &g.Applications[i]; a.State == api.AppFailed && (len(apps) == 0 || slices.Contains(apps, a.Name)) {
				out = append(out, "application "+a.Name+" is not running on "+a.Node+InBrackets(a.Reason))
			}
		}
	}
	return out
}

// monitorRestarts reports whether a monitor is still trying to start an application of the groups.
func monitorRestarts(st *api.Status, groups []string) bool {
	return slices.ContainsFunc(groups, func(name string) bool {
		g := st.Group(name)
		return g != nil && slices.ContainsFunc(g.Applications, func(a api.Application) bool { return a.Restarting })
	})
}

func repairThen(groups []string) string {
	return repairIt + strings.Join(groups, ",")
}

// repairIt precedes the command that lets the cluster try again.
const repairIt = ". Repair it, then: clmgr clear resource_group "

// ClearGoal is reached when no part of the groups is in error and the failed parts run again.
func ClearGoal(before *api.Status, groups []string) Goal {
	failed, changing := len(notRunning(before, groups, nil)) > 0, len(changesOfGroups(before, groups, nil)) > 0
	return Goal{
		Calm: true,
		Missing: func(st *api.Status) []string {
			out := Unsettled(st)
			if len(restarting(st, groups)) > 0 {
				return out // until then it still shows the earlier failure
			}
			for _, name := range groups {
				if g := st.Group(name); g != nil && !g.Suspended {
					out = append(append(out, ErrorsOf(st, g)...), notRunning(st, []string{name}, nil)...)
				}
			}
			return append(out, changesOfGroups(st, groups, nil)...)
		},
		Failed: func(st *api.Status) string {
			if len(changesOfGroups(st, groups, Untried)) > 0 || monitorRestarts(st, groups) {
				return "" // in progress
			}
			out, advice := changesOfGroups(st, groups, nil), repairThen(groups)
			for _, name := range groups {
				if g := st.Group(name); g != nil {
					failures := ErrorsOf(st, g)
					if len(failures) > 0 {
						advice = "" // each of them has it
					}
					out = slices.Concat(out, failures, notRunning(st, []string{name}, nil))
				}
			}
			return strings.Join(out, "; ") + advice
		},
		Done: func(st *api.Status) string {
			out := "cleared; " + GroupsAre(st, groups)
			switch left := notRunning(st, groups, nil); {
			case len(left) > 0: // suspended
				return out + "; the group is suspended, so this was not restarted: " + strings.Join(left, "; ")
			case changing:
				return out + ", and its change is finished"
			case failed:
				return out + ", and its application runs again"
			}
			return out
		},
	}
}
