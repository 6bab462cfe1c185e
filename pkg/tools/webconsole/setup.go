package webconsole

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/manual"
)

// An editable is a class whose objects have forms.
type editable struct{ class, noun, heading string }

var editables = []editable{{"resource_group", "service", "Services"}, {"application_controller", "application", "Applications"},
	{"application_monitor", "monitor", "Monitors"}, {"service_ip", "address", "Addresses"}, {"file_system", "file system", "File systems"}}

// The operations that have forms, besides adding, changing and deleting those.
const (
	goBack   = "manage snapshot"
	activate = "sync cluster"
)

// edits reports whether the pages may change the definition. That is root on every node, so a shared console never may.
func (o *one) edits() bool { return o.console.Env != nil && o.me.Role == api.RoleAdmin }

func formPage(operation, object string) string {
	return "edit?" + url.Values{"op": {operation}, "n": {object}}.Encode()
}

// titleOf words an operation. It is empty if the pages have no form for it.
func titleOf(operation, object string) string {
	switch operation {
	case goBack:
		return "Go back to an earlier definition"
	case activate:
		return "Activate the staged changes"
	}
	for _, e := range editables {
		titles := map[string]string{"add " + e.class: "Add " + e.noun, "modify " + e.class: "Change " + e.noun, "delete " + e.class: "Delete " + e.noun}
		if titles[operation] != "" {
			return strings.TrimSpace(titles[operation] + " " + object)
		}
	}
	return ""
}

// editButtons lead to the forms of an object, if there are any.
func (o *one) editButtons(class, name string) []button {
	if !o.edits() || titleOf("modify "+class, name) == "" {
		return nil
	}
	return []button{{"Change", formPage("modify "+class, name)}, {"Delete", formPage("delete "+class, name)}}
}

// setup lists what the definition has, with the forms that change it.
func (c *console) setup(r *http.Request, o *one) (*page, error) {
	if !o.edits() {
		return nil, errNoPage
	}
	s, find := o.session(nil), searchOf(r)
	inv, end, err := manual.TakeInventory(r.Context(), s)
	defer end()
	if err != nil {
		return o.still("set up").addAll("title", "Set up", "tables", []table{{Heading: "The definition is not known", Note: err.Error()}})
	}
	var tables []table
	if o.status.Cluster.Unsynced {
		tables = append(tables, table{Heading: "Staged changes", Buttons: []button{{titleOf(activate, ""), formPage(activate, "")}}})
	}
	for _, e := range editables {
		t := table{Heading: e.heading, Buttons: []button{{titleOf("add "+e.class, ""), formPage("add "+e.class, "")}}}
		names := slices.DeleteFunc(grammar.ClassNamed(e.class).Names(inv.Definition), func(name string) bool { return !find.has(name) })
		users := inv.Definition.UsersByName(e.class)
		for _, name := range names[:min(len(names), mostListed)] {
			f := row{Name: name, Buttons: o.editButtons(e.class, name)}
			if e.class == "resource_group" {
				f.Page = "group"
			} else {
				f.State = "used by " + cmp.Or(strings.Join(users[name], ", "), "nothing")
			}
			t.Rows = append(t.Rows, f)
		}
		t.Note = leftOut(len(names), mostListed)
		tables = append(tables, t)
	}
	return o.still("set up").addAll("title", "Set up", "search", find, "tables", tables, "earlier", c.earlier(r.Context(), o))
}

// earlier lists the definitions that the cluster has saved before each change, the newest first.
func (c *console) earlier(ctx context.Context, o *one) []table {
	ctx, cancel := context.WithTimeout(ctx, previewWait)
	defer cancel()
	t := table{Heading: "Earlier definitions"}
	list, err := c.client(o.index).Snapshots(ctx)
	if err != nil {
		t.Note = "Not known: " + err.Error()
	}
	slices.SortFunc(list.Snapshots, func(a, b api.Snapshot) int { return cmp.Compare(b.Version, a.Version) })
	for i := range list.Snapshots {
		if x := &list.Snapshots[i]; x.Auto && x.Damaged == "" {
			t.Rows = append(t.Rows, row{Name: fmt.Sprint("Version ", x.Version), State: "until " + o.clock(x.Taken), Note: x.Description,
				Buttons: []button{{"Go back to it", formPage(goBack, x.Name)}}})
		}
	}
	if len(t.Rows) == 0 && err == nil {
		t.Note = "There is none yet. The cluster saves one before each change."
	}
	return []table{t}
}
