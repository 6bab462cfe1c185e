package grammar

import (
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// People who have read a cluster file type its keys, such as START_SCRIPT rather than PowerHA's STARTSCRIPT. Both are
// accepted: package attribute maps each key to its attribute. For a few keys the value must be converted too.
var fileValues = map[string]func(string) string{
	"network.private":                   opposite,
	"service_ip.no_connection_reset":    opposite,
	"cluster.no_daily_verification":     opposite,
	"cluster.no_repository_replacement": opposite,
	"cluster.no_port_probes":            opposite,
	"resource_group.all_file_systems": func(v string) string {
		if opposite(v) == "no" {
			return "ALL"
		}
		return v // "no" is not the name of a file system, and is refused: it must not empty the list
	},
}

// opposite inverts yes and no. Any other value is returned unchanged, and is rejected when it is set.
func opposite(v string) string {
	switch strings.ToLower(strings.TrimSpace(v)) {
	case "yes", "true", "on", "enabled", "1":
		return "no"
	case "no", "false", "off", "disabled", "0", "":
		return "yes"
	}
	return v
}

// InTable renames an assignment that uses the cluster file's spelling to the attribute's own name.
func InTable(c *attribute.Class, a attribute.Assignment) attribute.Assignment {
	if c == nil || c.Attribute(a.Attribute) != nil || strings.EqualFold(a.Attribute, "NAME") {
		return a
	}
	key := strings.ToLower(a.Attribute)
	x := c.Spelled(key)
	if x == nil || strings.HasSuffix(key, "_args") { // FileSpelling appends the arguments to their script
		return a
	}
	a.Attribute = x.Name
	if value := fileValues[c.Name+"."+key]; value != nil {
		a.Value = value(a.Value)
	}
	return a
}

// FileSpelling applies InTable to all assignments, and merges values that a cluster file splits over two keys.
func FileSpelling(s *session.Session, t *Target) {
	for i, a := range s.Set {
		if !t.knows(a.Attribute) {
			s.Set[i] = InTable(t.Class, a)
		}
	}
	for i, name := range s.Attrs {
		s.Attrs[i] = InTable(t.Class, attribute.Assignment{Attribute: name}).Attribute
	}
	if t.Class == nil || t.Action.Name == "query" {
		return
	}
	switch t.Class.Name {
	case "application_controller":
		scriptArguments(s, "STARTSCRIPT", "START_ARGS")
		scriptArguments(s, "STOPSCRIPT", "STOP_ARGS")
		scriptArguments(s, "RELOADSCRIPT", "RELOAD_ARGS")
		scriptArguments(s, "ASSISTANT", "ASSISTANT_ARGS")
		scriptArguments(s, "STANDBY_ASSISTANT", "STANDBY_ASSISTANT_ARGS")
	case "application_monitor":
		scriptArguments(s, "MONITORMETHOD", "MONITOR_ARGS")
	case "dependency":
		for _, scope := range []string{"NODE", "SITE"} {
			if groups, ok := s.Take("SAME_" + scope); ok {
				s.Set = append(s.Set, attribute.Assignment{Attribute: "SAME", Value: scope}, attribute.Assignment{Attribute: "GROUPS", Value: groups})
			}
		}
	}
}

// scriptArguments appends separately given arguments to their script.
func scriptArguments(s *session.Session, script, args string) {
	is := func(name string) func(attribute.Assignment) bool {
		return func(a attribute.Assignment) bool { return strings.EqualFold(a.Attribute, name) }
	}
	if i := slices.IndexFunc(s.Set, is(script)); i >= 0 {
		if v, ok := s.Take(args); ok {
			i = slices.IndexFunc(s.Set, is(script))
			s.Set[i].Value += " " + v
		}
	}
}
