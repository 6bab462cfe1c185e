package webconsole

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/pkg/client"
)

var factSigns = map[api.FactState]sign{api.FactHolds: well, api.FactFails: warning, api.FactUnknown: unknown}

// evidenceTable shows what the nodes have seen of a group or, without one, of the votes.
func (c *console) evidenceTable(r *http.Request, o *one, group string) table {
	t := table{Heading: "Evidence"}
	e, err := c.evidence.get(r, o, pageWait, question[api.Evidence]{maxAge: detailsAge, version: o.lastEvent(),
		ask: func(ctx context.Context, c *client.Client) (api.Evidence, error) { return c.Evidence(ctx, "") }})
	if err != nil {
		t.Note = "Not known: " + whyUnknown(err) + "."
		return t
	}
	for i := range e.Facts {
		f := &e.Facts[i]
		if f.Group != group {
			continue
		}
		seen := row{Sign: factSigns[f.State], Page: "node", Name: f.Node, State: "not known", Note: strings.Join(health.FactDetails(f), ". ")}
		if f.State != api.FactUnknown {
			seen.State = f.Text + ", at " + o.clock(f.Seen)
		}
		t.Rows = append(t.Rows, o.aged(seen))
	}
	for _, node := range slices.Sorted(maps.Keys(e.Silent)) {
		t.Rows = append(t.Rows, row{Sign: unknown, Page: "node", Name: node, State: "not known", Note: e.Silent[node]})
	}
	return t
}
