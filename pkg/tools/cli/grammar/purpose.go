package grammar

import (
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// The arguments of planned work.
var (
	// ReasonAttr is taken by every command that changes something.
	ReasonAttr = Argument{"REASON", "text", "why you do this. It shows in the status, the events and the audit"}
	AtAttr     = Argument{"AT", "time", `do it later: 02:00, "sat 02:00", "2027-01-31 02:00" or +2h. clmgr query order lists what waits`}
	UntilAttr  = Argument{"UNTIL", "time", "warn if it still lasts then, such as 06:00 or +4h. Nothing ends by itself"}
)

// TakesReason reports whether the command may change the cluster, and has no attribute of that name.
func (t *Target) TakesReason() bool {
	return !slices.Contains(reading, t.Action.Name) && !slices.Contains([]string{"status", "console", "smit", "version"}, t.Action.Name) &&
		t.ClassAttribute(ReasonAttr.Name) == nil
}

// takeReason takes REASON=.
func (t *Target) takeReason(s *session.Session) error {
	var reason string
	if t.TakesReason() {
		reason, _ = s.Take(ReasonAttr.Name)
	}
	if slices.ContainsFunc(s.Set, func(a attribute.Assignment) bool {
		return t.TakesReason() && strings.EqualFold(a.Attribute, ReasonAttr.Name)
	}) {
		return errTwice(t, ReasonAttr.Name)
	}
	return s.Sign(reason)
}
