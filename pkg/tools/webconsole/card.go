package webconsole

import (
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
)

// A card shows one cause with all its effects.
type card struct {
	Sign                            sign
	Key, Word                       string
	What, Why, Since, Next, Command string
	First                           string // the harmless remedy, if Next is not one
	Risky                           bool
	Do                              *order // runs the command from the page; nil if not offered
	Effects                         []effect
	Logs                            []row
	Details                         []string // folded away
}

// An effect is the impact of a cause on some groups, or on the cluster.
type effect struct {
	Text   string
	Groups []string
	More   int // groups that are not named
}

// effectOn returns the text with which a card introduces the groups that have a problem.
func effectOn(p *api.Problem) string {
	switch {
	case p.Code == "group_unknown" && p.Severity == api.SeverityError:
		return "Not known whether they still run"
	case p.Code == "group_unknown":
		return "Waiting for the takeover"
	case p.Code == "group_recovering":
		return "Being recovered"
	case p.Code == "group_nowhere":
		return "Running on no node"
	case p.Code == "no_takeover":
		return "No node could take over"
	case p.Code == "group_error":
		return "In error"
	case p.Code == "not_ready":
		return "Not ready"
	case p.Code == "one_copy":
		return "No standby is ready"
	case p.Code == "groups_together":
		return "On one node with a group that should run apart"
	}
	return "Affected"
}

// cards returns the causes of some problems, split into alarms and informational notes.
func (o *one) cards(problems []api.Problem) (alarms, notes []card) {
	for _, cause := range health.Causes(o.status, problems) {
		if c := o.card(&cause); cause.Worst().Severity == api.SeverityInfo {
			notes = append(notes, c)
		} else {
			alarms = append(alarms, c)
		}
	}
	return alarms, notes
}

// allCards returns both alarms and notes, for the page of one object.
func (o *one) allCards(problems []api.Problem) []card {
	alarms, notes := o.cards(problems)
	return append(alarms, notes...)
}

func (o *one) card(cause *health.Cause) card {
	entry := health.Entry{Root: cause.Root, Effects: cause.Effects}
	root, worst, urgent := &entry.Root, cause.Worst(), entry.Urgent()
	c := card{Sign: signOf(worst.Severity), Key: root.Code + " " + root.Object, Word: strings.ToLower(string(worst.Severity)),
		What: capital(root.What), Since: o.since(root.Since), Next: urgent.Advice, Command: urgent.Command, Risky: urgent.Risky}
	if urgent != root && (urgent.Risky || urgent.Interrupts) && !root.Risky {
		c.First = health.Next(root)
	}
	if all := health.Entries(o.status, append([]api.Problem{*root}, cause.Effects...)); urgent.Code == "group_error" && len(all) == 1 {
		c.Command = all[0].Urgent().Command // for all the groups
	}
	if by := o.remedy(c.Command); by != nil && o.may(by.op.Role()) {
		c.Do = by
	}
	technical := urgent.Code == "node_down" || urgent.Code == "witness_down" || urgent.Code == "group_unknown" && urgent.Severity != api.SeverityError
	if !technical && !strings.Contains(urgent.What, urgent.Why) { // heartbeats and proofs go into the details
		c.Why = capital(o.local(urgent.Why))
	}
	if root.Why != "" && (technical || root != urgent) {
		c.Details = append(c.Details, capital(o.local(root.Why)))
	}
	for i := range cause.Effects {
		p := &cause.Effects[i]
		if i == 0 && root.Group != "" && p.Code == root.Code {
			c.addEffect(o.status, root)
		}
		c.addEffect(o.status, p)
		if p.Group != "" || p.Why != "" {
			c.Details = append(c.Details, strings.TrimSuffix(capital(p.What)+": "+o.local(p.Why), ": "))
		}
	}
	slices.SortStableFunc(c.Effects, func(a, b effect) int { return min(1, len(b.Groups)) - min(1, len(a.Groups)) }) // groups first
	for i := range c.Effects {
		if e := &c.Effects[i]; len(e.Groups) > mostRows {
			e.Groups, e.More = e.Groups[:mostRows], len(e.Groups)-mostRows
		}
	}
	c.Logs = o.failedStarts(urgent.Group)
	return c
}

func (c *card) addEffect(st *api.Status, p *api.Problem) {
	groups, text := health.GroupsOf(st, p), effectOn(p)
	if len(groups) == 0 {
		first, _, _ := strings.Cut(p.What, ": ")
		text = capital(first)
	}
	i := slices.IndexFunc(c.Effects, func(e effect) bool { return e.Text == text })
	if i < 0 {
		i, c.Effects = len(c.Effects), append(c.Effects, effect{Text: text})
	}
	for _, name := range groups {
		if !slices.Contains(c.Effects[i].Groups, name) {
			c.Effects[i].Groups = append(c.Effects[i].Groups, name)
		}
	}
}
