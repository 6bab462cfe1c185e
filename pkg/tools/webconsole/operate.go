package webconsole

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// A proposal is an operation that somebody may start, with what it would do.
type proposal struct {
	*order
	Notice string // why a submitted form had no effect
	Not    string // why it cannot be done; then there is no button
	Idle   bool   // because nothing would change
	Steps  []api.PreviewStep
	After  []api.PreviewGroup
	Ends   []string // groups whose service ends
	ID     string   // of the form
}

const previewWait = 12 * time.Second

// propose previews an order. The second result identifies the preview; if it changes, the cluster has changed.
func (c *console) propose(ctx context.Context, o *one, by *order, notice string) (*proposal, string) {
	p := &proposal{order: by, Notice: notice}
	ctx, cancel := context.WithTimeout(ctx, previewWait)
	defer cancel()
	answer, err := c.client(o.index).Preview(ctx, by.preview())
	switch {
	case api.CodeOf(err) == api.CodeForbidden:
		p.Not = "Your access only shows the cluster. This needs the role " + string(by.op.Role()) + "."
	case errors.Is(err, problem.NoPreview):
		p.Not = "The daemon that answers is too old to show a plan for this. Use the command below."
	case err != nil:
		p.Not = "The cluster does not say what would happen, so this is not possible from here now: " + err.Error()
	case answer.Refused != "":
		p.Not = "The cluster would refuse this: " + answer.Refused
	case answer.Already:
		p.Not, p.Idle = "It is so already.", true
	case answer.Lacks != "":
		p.Not = "Your access cannot do this. It needs the role " + string(answer.Lacks) + "."
	}
	p.Steps, p.After = answer.Steps, answer.Groups
	seen := p.Not
	for _, s := range answer.Steps {
		seen += "\n" + s.String()
	}
	for _, g := range answer.Groups {
		seen += "\n" + g.String()
		if g.Ends() {
			p.Ends = append(p.Ends, g.Group)
		}
	}
	return p, seen
}

// do shows what an operation would do, with the button that starts it.
func (c *console) do(r *http.Request, o *one) (*page, error) {
	by := orderOf(o.status, r.URL.Query())
	if by == nil {
		return nil, errNoPage
	}
	p, seen := c.propose(r.Context(), o, by, "")
	return c.offerPage(o, p, seen)
}

func (c *console) offerPage(o *one, p *proposal, seen string) (*page, error) {
	if p.Not == "" {
		p.ID = c.dispatcher.issue(o.index, p.order, seen).id
	}
	out := o.page(p.Title())
	out.Still = true
	return out.addAll("do", p)
}

const maxForm = 4 << 10

// order handles a submitted form. It runs the previewed operation once, or shows what has changed.
func (c *console) order(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, maxForm)
	if err := r.ParseForm(); err != nil {
		refuse(w, http.StatusBadRequest, "The form could not be read, so nothing was done.")
		return
	}
	all := c.first(r)
	i, ok := number(r, len(all))
	if !ok {
		c.write(w, http.StatusOK, nil, errNoPage)
		return
	}
	o := c.one(i, all[i])
	t := c.dispatcher.find(i, r.PostForm.Get("id"))
	by := orderOf(o.status, r.URL.Query())
	if t != nil {
		by = t.order
	}
	if by == nil {
		c.write(w, http.StatusOK, nil, errNoPage)
		return
	}
	notice := "This form is too old, so nothing was done. This is what would happen now."
	if t != nil {
		at, _, _ := c.dispatcher.state(t)
		notice = c.objection(r, o, t, at)
	}
	if notice != "" {
		p, seen := c.propose(r.Context(), o, by, notice)
		page, err := c.offerPage(o, p, seen)
		c.write(w, http.StatusConflict, page, err)
		return
	}
	c.dispatcher.begin(t, func(ctx context.Context) { c.carryOut(ctx, t) })
	w.Header().Set("Location", "result?id="+t.id)
	w.WriteHeader(http.StatusSeeOther)
}

// objection returns the reason why a form is not carried out, or "" if it is or already was.
func (c *console) objection(r *http.Request, o *one, t *ticket, at stage) string {
	if at != isOpen {
		return ""
	}
	if t.order.Destructive && strings.TrimSpace(r.PostForm.Get("name")) != t.order.Object {
		return fmt.Sprintf("Nothing was done, because the name that you typed is not %s.", t.order.Object)
	}
	if t.order.Destructive && r.PostForm.Get("sure") != "yes" {
		return fmt.Sprintf("Nothing was done, because you have not confirmed that you have seen that %s is off.", t.order.Object)
	}
	if _, seen := c.propose(r.Context(), o, t.order, ""); seen != t.seen {
		return "The cluster has changed since you opened this page, so nothing was done. This is what would happen now."
	}
	return ""
}

// An outcome is the progress of an operation.
type outcome struct {
	Sign    sign
	Heading string
	Text    []string
	*order
	Again string // the form's id, if it may be sent again
}

// result follows an operation that was started.
func (c *console) result(r *http.Request, o *one) (*page, error) {
	t := c.dispatcher.find(o.index, r.URL.Query().Get("id"))
	if t == nil {
		return nil, errNoPage
	}
	at, text, waits := c.dispatcher.state(t)
	out := outcome{order: t.order, Text: waits}
	if text != "" {
		out.Text = []string{capital(text)}
	}
	switch at {
	case isOpen:
		return nil, errNoPage
	case isSending:
		out.Sign, out.Heading = moving, "Asking the cluster"
	case isAccepted:
		out.Sign, out.Heading = moving, "The cluster has accepted this"
	case isDone:
		out.Sign, out.Heading = well, "Done"
	case isRefused:
		out.Sign, out.Heading = bad, "Nothing was done"
	case isFailed:
		out.Sign, out.Heading = bad, "The cluster has accepted this, but it did not succeed"
	case isUnknown:
		out.Sign, out.Heading, out.Again = unknown, "It is not known whether this was done", t.id
	}
	return o.page(t.order.Title()).addAll("outcome", out, "seen", o.seenBy(), "groups", o.grid())
}
