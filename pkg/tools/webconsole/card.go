package webconsole

import (
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
)

// A card shows one entry of clmgr status: a cause, its effects and its remedies.
type card struct {
	Sign             sign
	Key, Word        string
	What, Why, Since string
	Effects          []string
	Groups           effect
	Remedies         []remedy
	Logs             []row
}

// An effect names some groups.
type effect struct {
	Text   string
	Groups []string
	More   int // groups that are not named
}

// A remedy is one piece of advice.
type remedy struct {
	Advice, Command string
	Condition       string // under which alone a risky command may be run
	Do              *order // runs the command from the page; nil if not offered
}

// mostCards keeps a page quick while hundreds of groups have different problems.
const mostCards = 50

// cards returns the causes of some problems, split into alarms and informational notes.
func (o *one) cards(problems []api.Problem) (alarms, notes []card) {
	for _, e := range health.Entries(o.status, problems) {
		list := &alarms
		if e.Severity == api.SeverityInfo {
			list = &notes
		}
		if len(*list) < mostCards {
			*list = append(*list, o.card(&e))
		} else if len(*list) == mostCards {
			*list = append(*list, card{Sign: signOf(e.Severity), What: "There is more",
				Remedies: []remedy{{Advice: "Each group's page has its own. To see all", Command: "clmgr status -v"}}})
		}
	}
	return alarms, notes
}

// allCards returns both alarms and notes, for the page of one object.
func (o *one) allCards(problems []api.Problem) []card {
	alarms, notes := o.cards(problems)
	return append(alarms, notes...)
}

func (o *one) card(e *health.Entry) card {
	named := min(len(e.Groups), mostRows)
	c := card{Sign: signOf(e.Severity), Key: e.Root.Code + " " + e.Root.Object, Word: strings.ToLower(string(e.Severity)),
		What: capital(o.local(e.Root.What)), Why: capital(o.local(e.Cause())), Since: o.since(e.Root.Since),
		Groups: effect{Groups: e.Groups[:named], More: len(e.Groups) - named}, Logs: o.failedStarts(e.Urgent().Group)}
	for _, text := range e.Consequences() {
		c.Effects = append(c.Effects, o.local(text))
	}
	for _, p := range e.Remedies() {
		r := remedy{Advice: o.local(p.Advice), Command: p.Command}
		if p.Risky { // its last sentence leads to the command, and the others to safer ways
			if r.Condition, r.Advice = r.Advice, ""; strings.Contains(r.Condition, ". ") {
				r.Advice, r.Condition, _ = strings.CutLast(r.Condition, ". ")
			}
		}
		if request, ok := health.AdvisedRequest(p.Command); ok && o.may(request) {
			r.Do = orderFor(api.Choice(request.Preview()))
		}
		c.Remedies = append(c.Remedies, r)
	}
	return c
}
