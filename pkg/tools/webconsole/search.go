package webconsole

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// mostListed is the length of the longest list of groups or objects. A search finds the others.
const mostListed = 100

// A search chooses among many groups.
type search struct {
	Text, Last string // Last is the page's period, which the form keeps
	Filters    bool   // the form also asks for Troubled
	Troubled   bool
}

func searchOf(r *http.Request) search {
	q := r.URL.Query()
	return search{Text: strings.TrimSpace(q.Get("q")), Last: q.Get("last"), Troubled: q.Has("troubled")}
}

func (s search) has(texts ...string) bool {
	return slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(strings.ToLower(text), strings.ToLower(s.Text)) })
}

// finds looks at a group's name, description, state and addresses.
func (s search) finds(g *api.Group, r *row) bool {
	return s.has(g.Name, g.Description, r.State, r.Note) && !(s.Troubled && (r.Sign == well || r.Sign == off))
}

// ifNeeded returns nil while all groups can be seen at a glance.
func (s search) ifNeeded(groups int) *search {
	if groups <= mostRows && s.Text == "" && !s.Troubled {
		return nil
	}
	return &s
}

func leftOut(all, shown int) string {
	if all <= shown {
		return ""
	}
	return fmt.Sprintf("%d more are left out. The search finds them.", all-shown)
}
