package grammar

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// Everyday lists the commands that a bare clmgr shows: the most common ones, in the order in which they are needed.
var Everyday = []struct {
	title    string
	Commands [][2]string
}{
	{"Look", [][2]string{
		{"status", "what runs where? what is wrong?"},
		{"explain rg1", "why a group runs where it does"},
		{"query rg rg1", "an object and its state"},
	}},
	{"Operate", [][2]string{
		{"online cluster", "start cluster services on all nodes"},
		{"move rg rg1 NODE=node2", "move a group to another node"},
		{"offline node node1 MANAGE=move", "empty a node for maintenance"},
		{"clear rg rg1", "try again after a repair"},
	}},
	{"Change", [][2]string{
		{"modify rg rg1 NODES=node1,node2", "change an object; also: add, delete"},
		{"verify cluster", "look for mistakes on all nodes"},
		{"test cluster", "does each group survive a failure?"},
	}},
}

// firstColumn is the column of the descriptions, chosen so that each fits in 80 columns.
const firstColumn = 42

// firstScreen answers a bare clmgr.
func firstScreen(s *session.Session) error {
	s.Plain()
	w := s.Out
	fmt.Fprintln(w, "clmgr ACTION CLASS [NAME] [ATTRIBUTE=VALUE ...]     (rg: resource_group)")
	for _, g := range Everyday {
		fmt.Fprintf(w, "\n%s\n", g.title)
		for _, c := range g.Commands {
			if _, err := FindAction(strings.Fields(c[0])[0]); err != nil {
				continue
			}
			console.TwoColumns(w, "clmgr "+c[0], c[1], firstColumn)
		}
	}
	fmt.Fprint(w, `
Example: a service that moves to the other node when one fails
  clmgr add rg shop ADDRESS=10.1.1.10 START=/shop/start STOP=/shop/stop

More
`)
	for _, l := range [][2]string{
		{"clmgr help actions", "all actions"}, {"clmgr help classes", "all classes (kinds of objects)"},
		{"clmgr help rg", "one class: attributes, an example"},
		{"clmgr help move", "one action"},
		{"clmgr help options", "JSON, force, wait, other clusters"},
		{"clmgr smit", "menus for all of this"},
	} {
		console.TwoColumns(w, l[0], l[1], firstColumn)
	}
	return nil
}

// showClassList answers help classes.
func showClassList(s *session.Session) {
	fmt.Fprintln(s.Out, "Classes of the definition (clmgr help CLASS shows an example and attributes):")
	for _, c := range attribute.Classes() {
		console.TwoColumns(s.Out, withAliases(c.Name, c.Aliases), c.Doc, termWidth)
	}
	fmt.Fprintln(s.Out, "\nOther classes and their actions:")
	own := map[string][]string{}
	aliases := map[string][]string{}
	for i := range Actions {
		for _, o := range Actions[i].Operations {
			if ClassNamed(o.Class) == nil {
				own[o.Class] = append(own[o.Class], Actions[i].Name)
				aliases[o.Class] = o.Aliases
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(own)) {
		console.TwoColumns(s.Out, withAliases(name, aliases[name]), strings.Join(own[name], ", "), termWidth)
	}
}

func withAliases(name string, aliases []string) string {
	if len(aliases) == 0 {
		return name
	}
	return name + " (" + strings.Join(aliases, ", ") + ")"
}

// ownClass finds a class of any action by its name, an alias or a unique prefix. Otherwise it returns the candidates.
func ownClass(word string) (name string, could []string) {
	w := strings.ToLower(word)
	var begin []string
	consider := func(class string, aliases []string) bool {
		if class == w || slices.Contains(aliases, w) {
			name = class
			return true
		}
		if strings.HasPrefix(class, w) && !slices.Contains(begin, class) {
			begin = append(begin, class)
		}
		return false
	}
	for _, c := range attribute.Classes() {
		if consider(c.Name, c.Aliases) {
			return name, nil
		}
	}
	for i := range Actions {
		for _, o := range Actions[i].Operations {
			if consider(o.Class, o.Aliases) {
				return name, nil
			}
		}
	}
	if len(begin) == 1 {
		return begin[0], nil
	}
	return "", begin
}

// showClass answers help CLASS.
func showClass(s *session.Session, name string) {
	w := s.Out
	c := ClassNamed(name)
	if c == nil {
		fmt.Fprintf(w, "%s: actions for this class\n", name)
	} else {
		if x := Example(name); x != "" {
			showExample(s, x)
		}
		paragraph(s, withAliases(c.Name, c.Aliases)+": "+c.Doc, "", "  ")
		fmt.Fprintln(w, "\nAttributes (you can also spell them as in a cluster file):")
		for _, x := range c.Attributes {
			if x.ReadOnly {
				console.TwoColumns(w, x.Name, x.Doc+" (query only)", termWidth)
			} else {
				console.TwoColumns(w, AttributeTerm(x), AttributeDoc(x), termWidth)
			}
		}
		for _, l := range LiveAttributes[c.Name] {
			console.TwoColumns(w, l.Name, l.Doc+" (query only)", termWidth)
		}
		fmt.Fprintln(w, "\nActions:")
	}
	for i := range Actions {
		a := &Actions[i]
		if !slices.Contains(a.ClassNames(), name) {
			continue
		}
		doc := a.Doc
		for _, o := range a.Operations {
			if o.Class == name {
				doc = o.Doc
			}
		}
		console.TwoColumns(w, "clmgr "+a.Name+" "+name, doc, termWidth)
	}
}
