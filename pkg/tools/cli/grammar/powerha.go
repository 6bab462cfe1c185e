package grammar

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// A ForeignWord is an action or a class of PowerHA that does not exist here, or only with other actions.
type ForeignWord struct {
	Name    string
	Aliases []string
	Why     string // what to do instead, or that it is not supported yet
}

// ForeignActions are actions of PowerHA that do not exist here.
var ForeignActions = []ForeignWord{
	{"reset", nil, "it is not needed, because there are no locks to reset. To discard staged changes, use clmgr undo"},
	{"unlock", nil, "it is not needed, because there are no locks to reset. To discard staged changes, use clmgr undo"},
	{"copy", nil, "use clmgr export, edit the file, then clmgr apply -f FILE"},
}

// noMigration is the answer to `clmgr lpm start|end node NAME`, which does not exist because no form of it could keep
// its promise. A disarmed deadman still pets its watchdog, which fires after a long pause; and a node that was away too
// long is declared dead and, on its return, stops everything that runs there, including UNMANAGED groups.
const noMigration = "there is no clmgr lpm; nothing was done. A migration can pause the node for longer than its watchdog allows, and " +
	"then the node is reset, also with unmanaged groups. Empty the node first: clmgr stop node NODE -m move, migrate it, then clmgr " +
	"start node NODE (docs/tasks/drill.md)"

// ForeignClasses has classes that do not exist here with any action, and, below, those that exist with other actions only.
var ForeignClasses = []ForeignWord{
	{"interface", []string{"in", "if"}, "interfaces can only be added, deleted and queried. Change ADDRESSES or INTERFACES of the node"},
	{"tape", []string{"tp"}, "tapes are not supported"},
	{"report", []string{"re"}, "use clmgr view report"},
	{"logical_volume", []string{"lv"}, "logical volumes can only be added, deleted and queried. clmgr extend file_system " +
		"makes one larger, together with its file system"},
	{"physical_volume", []string{"pv", "disk"}, "disks can only be queried. To use them, set PHYSICAL_VOLUMES in add file_system and extend volume_group"},
	{"mirror_pool", []string{"mp"}, "mirror pools can only be added, deleted and queried"},
	{"mirror_group", []string{"mg"}, "storage replication is not supported yet"},
	{"storage_agent", nil, "storage replication is not supported yet"},
	{"storage_system", nil, "storage replication is not supported yet"},
	{"user", []string{"ur"}, "users can only be added, modified, deleted and queried"},
	{"group", []string{"gp"}, "groups of users can only be added, modified, deleted and queried. For a resource group, use resource_group (rg)"},
	{"ldap_server", nil, "configure directory services with the commands of the system"},
	{"ldap_client", nil, "configure directory services with the commands of the system"},
	{"efs", nil, "configure encrypted file systems with the commands of the system"},
	{"hmc", nil, "moving processors and memory between partitions is not supported"},
	{"cod", nil, "moving processors and memory between partitions is not supported"},
	{"roha", nil, "moving processors and memory between partitions is not supported"},
	{"smart_assist", nil, "use an agent of the application: AGENT=ocf:heartbeat:NAME in an application_controller"},
	{"option", nil, "use the attributes of the cluster"},
	{"security", nil, "it is not needed, because the nodes always use TLS 1.3 with certificates of the cluster's own CA"},
}

// ForeignOperations lists pairs of action and class that PowerHA supports and Holdfast does not.
var ForeignOperations = []struct{ Action, Class, Why string }{
	{"move", "service_ip", "an address moves with its group. To use another interface, set INTERFACE= of the service_ip"},
	{"move", "persistent_ip", "delete it and add it on the other node"},
	{"manage", "node", "use clmgr clear node NODE to end a quarantine, and clmgr online or offline for the cluster services"},
	{"manage", "network", "it is not needed, because there is nothing to discover"},
	{"modify", "log", "set the directory and level of the logs in node.yaml of each node"},
	{"modify", "snapshot", "a snapshot cannot be changed. Add a new one, and delete this one"},
	{"delete", "event", "it is not needed, because the cluster limits its history itself"},
	{"query", "log", "use clmgr view log"},
}

// absentClasses are the ForeignClasses of which PowerHA's clusters usually have no objects either.
var absentClasses = []string{"tape", "mirror_group", "storage_agent", "storage_system", "hmc", "cod"}

// queryOfNone returns the query of such a class, or nil. Scripts ask for them to find out that there are none.
func queryOfNone(a *Action, word string) *Operation {
	f := findForeign(ForeignClasses, word)
	if a.Name != "query" || f == nil || !slices.Contains(absentClasses, f.Name) {
		return nil
	}
	return &Operation{Class: f.Name, Names: NamesListOpt, Doc: "there are none: " + f.Why, Run: func(_ context.Context, s *session.Session, t *Target) error {
		if len(t.Names) > 0 {
			return exit.Fail(exit.NotFound, "there is no %s %q: %s", f.Name, t.Name(), f.Why)
		}
		s.Notice("there is no %s: %s", f.Name, f.Why)
		return s.PrintNames(f.Name, nil)
	}}
}

// sameBeginning is how many letters of a misspelt class are enough for a query.
const sameBeginning = 5

// looselyNamed returns the class that PowerHA would understand, or "". It ignores underscores and a plural. For a query,
// which can do no harm, the beginning decides, as it does there.
func looselyNamed(a *Action, word string) string {
	plain := func(s string) string {
		return strings.TrimSuffix(strings.NewReplacer("_", "", "-", "").Replace(s), "s")
	}
	could := slices.DeleteFunc(a.ClassNames(), func(name string) bool { return plain(name) != plain(word) })
	if len(could) == 0 && a.Name == "query" && len(word) > sameBeginning {
		could = slices.DeleteFunc(a.ClassNames(), func(name string) bool { return !strings.HasPrefix(name, word[:sameBeginning]) })
	}
	if len(could) != 1 {
		return ""
	}
	return could[0]
}

// addGracePeriod makes one tolerance of PowerHA's two waits.
func addGracePeriod(s *session.Session) {
	at := func(name string) (int, int) {
		i := slices.IndexFunc(s.Set, func(a attribute.Assignment) bool { return strings.EqualFold(a.Attribute, name) })
		if i < 0 {
			return 0, 0
		}
		n, _ := strconv.Atoi(s.Set[i].Value) // other values are refused later
		return i, n
	}
	i, silence := at("HEARTBEAT_FREQUENCY")
	if _, grace := at("GRACE_PERIOD"); silence > 0 && grace > 0 {
		s.Set[i].Value = strconv.Itoa(silence + grace)
		s.Take("GRACE_PERIOD")
	}
}

func findForeign(list []ForeignWord, word string) *ForeignWord {
	w := strings.ToLower(word)
	for i := range list {
		if list[i].Name == w || slices.Contains(list[i].Aliases, w) {
			return &list[i]
		}
	}
	return nil
}

// foreignClass rejects a class that only PowerHA has. It returns nil if PowerHA has no such class either.
func foreignClass(a *Action, word string) error {
	w := strings.ToLower(word)
	for _, o := range ForeignOperations {
		if o.Action == a.Name && (o.Class == w || sameClass(o.Class, w)) {
			return exit.Fail(exit.NotFound, "%s %s of PowerHA does not exist here: %s", a.Name, o.Class, o.Why)
		}
	}
	if f := findForeign(ForeignClasses, word); f != nil {
		return exit.Fail(exit.NotFound, "the class %s of PowerHA does not work here: %s", f.Name, f.Why)
	}
	return nil
}

// sameClass reports whether the word is an alias of the class, which may be one of the tables' own.
func sameClass(class, word string) bool {
	if c := ClassNamed(class); c != nil && slices.Contains(c.Aliases, word) {
		return true
	}
	for i := range Actions {
		for _, o := range Actions[i].Operations {
			if o.Class == class && slices.Contains(o.Aliases, word) {
				return true
			}
		}
	}
	f := findForeign(ForeignClasses, word)
	return f != nil && f.Name == class
}

// plural maps PowerHA's plural argument names to ours.
var plural = map[string]string{"NODES": "NODE"}

// ForeignAttributes drops PowerHA attributes that have no effect here, with a notice for each, and rejects those that
// cannot be ignored. The conditions of a query are not settings, and are kept.
func ForeignAttributes(s *session.Session, t *Target) error {
	if t.Action.Name == "query" {
		return nil
	}
	class := t.Operation.Class
	if t.Class != nil {
		class = t.Class.Name
	}
	if class == "cluster" {
		addGracePeriod(s)
	}
	keep := s.Set[:0:0]
	for _, a := range s.Set {
		if one, ok := plural[strings.ToUpper(a.Attribute)]; ok && !t.knows(a.Attribute) && t.knows(one) {
			a.Attribute = one
		}
		f := attribute.FindForeign(a.Attribute, class, t.Action.Name)
		switch {
		case f == nil || t.knows(a.Attribute):
			keep = append(keep, a)
		case a.Value == "" && !f.Later && (t.Action.Name == "add" || t.Action.modifies()): // generated scripts name all attributes
			s.Foreign++
		case f.Takes(a.Value):
			s.Foreign++
			s.Notice("%s: %s has no effect: %s", t.What(), f.Name, f.Why)
		case f.Taken:
			return exit.Fail(exit.Incorrect, "%s: %s=%s: %s", t.What(), f.Name, console.Printable(a.Value), f.Refusal(a.Value))
		default:
			return exit.Fail(exit.NotFound, "%s: %s", t.What(), f.Refusal(a.Value))
		}
	}
	s.Set = keep
	return nil
}

// knows reports whether the operation takes the attribute.
func (t *Target) knows(attr string) bool {
	if t.SetsAttributes() && t.Class != nil && (t.Class.Attribute(attr) != nil || strings.EqualFold(attr, "NAME")) {
		return true
	}
	for _, a := range t.Operation.Attrs {
		if strings.EqualFold(a.Name, attr) {
			return true
		}
	}
	return false
}

// idleOptions reports options that have no effect here: PowerHA's output formats apply only to queries.
func idleOptions(s *session.Session, t *Target) {
	lists := t.Action.Name == "query" && t.Operation.Class != "status" || t.Action.Name == "view" && t.Operation.Class == "log" && t.Name() == ""
	lists = lists || t.Action.Name == "describe" || t.Operation.Class == "report" && strings.EqualFold(t.Name(), "availability")
	idle := func(option, why string) { s.Notice("%s: %s has no effect: %s", t.What(), option, why) }
	const forms = "it works only with queries; -o json and -o yaml work everywhere"
	switch {
	case !lists && s.CSV:
		idle("-o csv", forms)
	case !lists && s.Form == session.FormColon:
		idle("-c (or -d)", forms)
	case !lists && s.Form == session.FormXML:
		idle("-x", forms)
	case s.NoHeader && s.Form != session.FormColon:
		idle("-S", "it works only with -c or -d")
	}
	records := t.Class != nil || t.Operation.Class == "snapshot" || strings.HasSuffix(t.Operation.Class, "agent")
	if len(s.Attrs) > 0 && (!lists || s.Form == session.FormJSON && !records) {
		idle("-a", "it works only with queries of objects")
	}
}
