package grammar

import (
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// --plan and --stage promise that nothing happens now. A command that is not listed here refuses them, so a new command
// cannot ignore them by accident.
var (
	// reading lists the actions that change nothing, and so keep the promise anyway.
	reading = []string{"query", "describe", "explain", "view", "diff", "export", "import", "compare", "check", "verify", "simulate", "completion"}
	// editing lists the commands that change only the definition, besides those for any class. They take both options.
	editing = []string{"add resource_group", "add repository", "add file_system", "delete file_system", "set failover", "set fallback",
		"set startup", "apply", "modify resource_group", "delete resource_group", "add volume_group", "modify volume_group", "delete volume_group",
		"modify file_system", "add application_controller", "delete application_monitor", "add interface", "delete interface"}
	// planning lists the other commands that take --plan.
	planning = []string{"add node", "manage snapshot", "online cluster", "online node", "online resource_group", "offline cluster",
		"offline node", "offline resource_group", "move resource_group", "restart resource_group", "suspend resource_group",
		"resume resource_group", "clear resource_group", "confirm data_loss", "discard copy", "format mirrored_disk", "sync node"}
	// unstaging lists the commands that end the staging. They may follow the changes in clmgr --stage -M.
	unstaging = []string{"sync cluster", "undo"}
)

// checkRestraint refuses --plan and --stage if the command would act in spite of them.
func checkRestraint(s *session.Session, t *Target) error {
	if !s.PlanOnly && !s.Stage {
		return nil
	}
	what := t.What()
	if word := actingWord(s, t); word != "" {
		what += " with " + word
	} else if slices.Contains(reading, t.Action.Name) || t.Operation == t.Action.AnyClass || slices.Contains(editing, what) {
		return nil
	}
	plans := slices.Contains(planning, what)
	switch {
	case s.PlanOnly && !plans:
		return exit.Fail(exit.Incorrect, "%s has no --plan; nothing was done. %s", what, insteadOfPlan(t))
	case s.Stage && !s.PlanOnly && !s.Synced && !slices.Contains(unstaging, what):
		advice := "To do it now, leave out --stage"
		if plans {
			advice += "; to see what it would do, use --plan"
		}
		return exit.Fail(exit.Incorrect, "%s cannot be staged, because it takes effect at once; nothing was done. %s", what, advice)
	}
	return nil
}

// actingWord returns the word that makes a command act on the nodes directly, or "".
func actingWord(s *session.Session, t *Target) string {
	if _, glass := s.Options[session.BreakGlass]; glass {
		return "-" + session.BreakGlass
	}
	name := map[string]string{"add file_system": "VOLUME_GROUP", "delete file_system": "DESTROY"}[t.What()]
	if t.Action.Name == "verify" {
		name = "FIX"
	}
	acts := func(a attribute.Assignment) bool {
		yes, _ := cluster.ParseBool(a.Value) // the command refuses other values
		return strings.EqualFold(a.Attribute, name) && (yes || name == "VOLUME_GROUP")
	}
	if slices.ContainsFunc(s.Set, acts) {
		return name
	}
	return ""
}

func insteadOfPlan(t *Target) string {
	switch {
	case slices.Contains(unstaging, t.What()):
		return "To see the staged changes, run: clmgr diff"
	case slices.ContainsFunc(t.Operation.Attrs, func(a Argument) bool { return a.Name == "DRY_RUN" }):
		return "To see what it would do, use DRY_RUN=yes"
	}
	return "To do it now, leave out --plan"
}
