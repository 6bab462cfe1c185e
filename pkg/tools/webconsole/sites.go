package webconsole

import (
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

var questions = map[api.SiteQuestion]string{api.MajorityLeft: "Is a majority left?", api.DeathsProven: "Can the deaths be proven?",
	api.CopyLeft: "Is a current copy left?", api.GroupsRestart: "Does each group find a node?"}

var certaintySigns = map[api.Certainty]sign{api.Yes: well, api.OnCommand: off, api.Uncertain: unknown, api.No: warning}

// siteRows says for each site in one row what its loss would do.
func (o *one) siteRows() (rows []row) {
	for _, s := range o.status.Sites {
		r := row{Sign: unknown, Name: "Site " + s.Name, State: "not known", Note: strings.Join(s.Nodes, ", ")}
		if s.State == api.Down {
			r.Sign, r.State = warning, "is down"
		} else if s.Loss != nil {
			r.Sign, r.State = certaintySigns[s.Loss.Survived], "if it is lost: "+s.Loss.Sentence()
		}
		rows = append(rows, o.aged(r))
	}
	return rows
}

// siteTables gives all the answers, with their remedies.
func (o *one) siteTables() (tables []table) {
	for _, s := range o.status.Sites {
		if s.Loss == nil || o.old {
			continue
		}
		t := table{Heading: "If site " + s.Name + " is lost"}
		for _, a := range s.Loss.Answers {
			r := row{Sign: certaintySigns[a.Is], Name: questions[a.Question], State: string(a.Is) + ": " + a.Sentence}
			if a.Command != "" {
				r.Note = a.Advice + ": " + a.Command
			}
			t.Rows = append(t.Rows, r)
		}
		tables = append(tables, t)
	}
	return tables
}
