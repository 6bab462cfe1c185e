package webconsole

import (
	"context"
	"net/http"
	"net/url"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

func logPage(group, node string) string {
	return "log?" + url.Values{"n": {group}, "on": {node}}.Encode()
}

// failedStarts links to the logs of the nodes on which a group has failed.
func (o *one) failedStarts(group string) (out []row) {
	if g := o.status.Group(group); g != nil {
		for _, in := range g.Instances {
			if in.Failure != "" && in.State != api.GroupOnline || in.State == api.GroupError {
				out = append(out, row{Name: "Log of " + group + " on " + in.Node, Link: logPage(group, in.Node)})
			}
		}
	}
	return out
}

// startLog shows what a group's programs have written on a node.
func (c *console) startLog(r *http.Request, o *one) (*page, error) {
	g, node := o.status.Group(r.URL.Query().Get("n")), r.URL.Query().Get("on")
	if g == nil || g.On(node) == nil {
		return nil, errNoPage
	}
	ctx, cancel := context.WithTimeout(r.Context(), previewWait)
	defer cancel()
	shown := struct {
		Group, Node, Failure, Not string
		api.GroupLog
	}{Group: g.Name, Node: node, Failure: capital(g.On(node).Failure)}
	var err error
	switch shown.GroupLog, err = c.client(o.index).GroupLog(ctx, g.Name, node); {
	case api.CodeOf(err) == api.CodeForbidden:
		shown.Not = "The output of programs may hold secrets, so it needs the role admin, and a console that is not shared."
	case err != nil:
		shown.Not = "The logs of " + node + " are not known: " + whyUnknown(err) + "."
	}
	return o.still("log of "+g.Name).addAll("log", shown, "events", o.eventRows(shortHistory, func(e *api.Event) bool { return e.Group == g.Name && e.Node == node }))
}
