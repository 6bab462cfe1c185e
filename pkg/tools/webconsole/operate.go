package webconsole

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/moment"
	"github.com/holdfast-ha/holdfast/pkg/tools/overview"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// A proposal is an operation that somebody may start, with what it would do.
type proposal struct {
	*order
	api.Preview
	Notice  string // why a submitted form had no effect
	Not     string // why it cannot be done; then there is no button
	Summary []string
	Effect  string // beyond the steps
	Stops   bool   // a service ends
	Long    bool   // the steps are folded away
	Fields  []field
	ID      string // of the form
}

const previewWait = 12 * time.Second

// propose previews an order. The second result identifies the preview; if it changes, the cluster has changed.
func (c *console) propose(ctx context.Context, o *one, by *order) (*proposal, string) {
	p, r := &proposal{order: by, Effect: by.text(by.effect)}, by.request()
	if r.Op == api.OpCancelOrder {
		at := slices.IndexFunc(o.status.Orders, func(x api.Order) bool { return x.Number == r.Order })
		if at < 0 {
			p.Not = "There is no such order any more."
		} else {
			p.Effect = "This will not be done: " + overview.Order(&o.status.Orders[at], o.location)
		}
		return p, p.Not
	}
	ctx, cancel := context.WithTimeout(ctx, previewWait)
	defer cancel()
	var err error
	switch p.Preview, err = c.client(o.index).Preview(ctx, r.Preview()); {
	case api.CodeOf(err) == api.CodeForbidden:
		p.Not = "Your access only shows the cluster. This needs the role " + string(by.op.Role()) + "."
	case errors.Is(err, problem.NoPreview):
		p.Not = "The daemon that answers is too old to show a plan for this. Use the command below."
	case err != nil:
		p.Not = "The cluster does not say what would happen, so this is not possible from here now: " + err.Error()
	case p.Refused != "":
		p.Not = "The cluster would refuse this: " + p.Refused
	case p.Already:
		p.Not = "It is so already."
	case p.Lacks != "":
		p.Not = "Your access cannot do this. It needs the role " + string(p.Lacks) + "."
	}
	p.Summary, p.Long = health.Summarise(p.Preview), len(p.Steps) > health.FewSteps
	p.Stops = slices.ContainsFunc(p.Groups, func(g api.PreviewGroup) bool { return g.Ends() })
	return p, fmt.Sprint(p.Not, p.Steps, p.Groups, p.Warnings)
}

// do shows what an operation would do, with the button that starts it.
func (c *console) do(r *http.Request, o *one) (*page, error) {
	by := orderOf(o.status, r.URL.Query())
	if by == nil {
		return nil, errNoPage
	}
	return c.offerPage(r, o, by, "")
}

func (c *console) offerPage(r *http.Request, o *one, by *order, notice string) (*page, error) {
	p, seen := c.propose(r.Context(), o, by)
	p.Notice = notice
	if _, p.Fields = o.purposeOf(r, by); p.Not == "" {
		p.ID = c.dispatcher.issue(&ticket{cluster: o.index, title: by.Title(), back: by.Back(), order: by, seen: seen, warned: len(p.Warnings) > 0}).id
	}
	return o.still(by.Title()).addAll("do", p)
}

// A purpose is what a person adds to an operation.
type purpose struct {
	api.Purpose
	at, until time.Time
}

// purposeOf reads that from a form, and returns its fields with what was typed.
func (o *one) purposeOf(r *http.Request, by *order) (p purpose, fields []field) {
	from := o.now.In(o.location)
	ask := func(name, doc string, read func(text string) error) {
		x := field{Name: name, Doc: doc, Value: strings.TrimSpace(r.PostForm.Get(name))}
		if err := read(x.Value); err != nil && x.Value != "" {
			x.Mistake = err.Error()
		}
		fields = append(fields, x)
	}
	future := func(into *time.Time) func(string) error {
		return func(text string) (err error) {
			if *into, err = moment.Future(text, from); err == nil {
				from = *into
			}
			return err
		}
	}
	ask("REASON", "Why you do this. It shows in the status, the events and the audit.", func(text string) error {
		p.Reason = text
		return api.Purpose{Reason: text}.Check()
	})
	ask("TICKET", "The id of your change ticket.", func(text string) error {
		p.Ticket = text
		return api.Purpose{Ticket: text}.Check()
	})
	if by.Later {
		ask("AT", "Do it later, such as 02:00, sat 02:00 or +2h. Your zone is "+from.Format("MST")+".", future(&p.at))
	}
	if by.Ends {
		ask("UNTIL", "Warn if it still lasts then, such as 06:00 or +4h. Nothing ends by itself.", future(&p.until))
	}
	return p, fields
}

// order handles a submitted form. It runs the previewed operation once, or shows what has changed.
func (c *console) order(r *http.Request, o *one) (*ticket, int, *page, error) {
	by, notice := orderOf(o.status, r.URL.Query()), "This form is too old, so nothing was done. This is what would happen now."
	t := c.dispatcher.find(o.index, r.PostForm.Get("id"))
	if t != nil && t.order != nil {
		by, notice = t.order, c.objection(r, o, t)
	}
	if by == nil {
		return nil, 0, nil, errNoPage
	}
	if notice != "" {
		p, err := c.offerPage(r, o, by, notice)
		return nil, http.StatusConflict, p, err
	}
	why, _ := o.purposeOf(r, by)
	c.dispatcher.begin(t, func(ctx context.Context, from stage) {
		if from == isOpen {
			t.why = why
		}
		t.warned = t.warned || from == isWarned
		c.carryOut(ctx, t)
	})
	return t, 0, nil, nil
}

// objection returns the reason why a form is not carried out, or "" if it is or already was.
func (c *console) objection(r *http.Request, o *one, t *ticket) string {
	at, _, _ := c.dispatcher.state(t)
	_, fields := o.purposeOf(r, t.order)
	switch {
	case at != isOpen:
		return ""
	case t.order.Destructive && strings.TrimSpace(r.PostForm.Get("name")) != t.order.Object:
		return fmt.Sprintf("Nothing was done, because the name that you typed is not %s.", t.order.Object)
	case t.order.Destructive && r.PostForm.Get("sure") != "yes":
		return fmt.Sprintf("Nothing was done, because you have not confirmed that you have seen that %s is off.", t.order.Object)
	case slices.ContainsFunc(fields, func(x field) bool { return x.Mistake != "" }):
		return "Nothing was done, because a field below has a mistake."
	}
	if _, seen := c.propose(r.Context(), o, t.order); seen != t.seen {
		return "The cluster has changed since you opened this page, so nothing was done. This is what would happen now."
	}
	return ""
}

// An outcome is the progress of an operation, or of a change.
type outcome struct {
	Sign           sign
	Heading, Title string
	Text           []string
	Buttons        []button
	Again          string // the button that sends the form again, if that helps
	ID             string
}

var stages = map[stage]outcome{
	isSending:  {Sign: moving, Heading: "Asking the cluster"},
	isAccepted: {Sign: moving, Heading: "The cluster has accepted this"},
	isDone:     {Sign: well, Heading: "Done"},
	isRefused:  {Sign: bad, Heading: "Nothing was done"},
	isFailed:   {Sign: bad, Heading: "It did not succeed"},
	isWarned:   {Sign: warning, Heading: "Nothing was done yet, because of a new warning", Again: "Do it all the same"},
	isUnknown:  {Sign: unknown, Heading: "It is not known whether this was done", Again: "Ask again"},
}

// result follows an operation that was started.
func (c *console) result(r *http.Request, o *one) (*page, error) {
	t := c.dispatcher.find(o.index, r.URL.Query().Get("id"))
	if t == nil {
		return nil, errNoPage
	}
	at, text, waits := c.dispatcher.state(t)
	if at == isOpen {
		return nil, errNoPage
	}
	out := stages[at]
	out.Title, out.ID, out.Buttons = t.title, t.id, []button{t.back}
	text += phrase.If(at == isUnknown, "\nYou can safely ask again: the cluster does it only once.")
	for line := range strings.Lines(cmp.Or(text, strings.Join(waits, "\n"))) {
		out.Text = append(out.Text, capital(o.local(strings.TrimSpace(line))))
	}
	if t.order == nil && (at == isDone || at == isFailed) {
		out.Buttons = append(out.Buttons, button{"Go back to an earlier definition …", "setup#earlier"})
	}
	return o.page(t.title).addAll("outcome", out, "seen", o.seenBy(), "groups", o.grid(search{}))
}
