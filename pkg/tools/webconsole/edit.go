package webconsole

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/manual"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// A change of the definition is a command of clmgr. The console runs that very command: with --plan, and then for real.

// session returns one for the cluster, whose output goes to a writer. Without a writer, it is dropped.
func (o *one) session(out io.Writer) *session.Session {
	if out == nil {
		out = io.Discard
	}
	own := o.console.Env
	s := session.New(session.Env{Stdin: strings.NewReader(""), Stdout: out, Stderr: out, Getenv: own.Getenv, Location: o.location,
		Version: own.Version, LogDir: own.LogDir, Hopeless: own.Hopeless, Calmness: own.Calmness}.Filled(), &session.Command{})
	s.Client = o.console.client(o.index)
	return s
}

// run runs the command of a draft, on the definition that the draft was made from and no other.
func (d *draft) run(ctx context.Context, s *session.Session) error {
	args, err := d.form.Command(d.values())
	if err != nil {
		return err
	}
	if s.Command, err = session.Parse(args); err != nil {
		return err
	}
	// The user agrees to the plan, but not to warnings that it did not have.
	s.PlanOnly, s.Yes, s.Strict, s.Base = s.Planned != nil, true, true, d.Edition
	return grammar.Run(ctx, s)
}

// A changePlan is what a draft would do.
type changePlan struct {
	*draft
	api.Diff
	Summary, Line string
	ID            string // of the ticket; empty if it cannot be done
}

// plan asks what a draft would do. The second result identifies the plan.
func (d *draft) plan(ctx context.Context, o *one) (p *changePlan, seen string, err error) {
	var said strings.Builder
	p = &changePlan{draft: d, Same: true}
	s := o.session(&said)
	s.Planned = func(plan api.Diff) { p.Diff = plan }
	if d.form.Operation == activate {
		p.Diff, err = s.Client.Diff(ctx, api.DefinitionText{Staged: true})
	} else {
		err = d.run(ctx, s)
	}
	if d.Output = said.String(); err != nil {
		return nil, "", err
	}
	shown, _, err := d.form.Shown(d.values())
	p.Summary, p.Line = session.Summary(p.Diff), cluster.JoinCommand(append([]string{"clmgr"}, shown...))
	return p, fmt.Sprintf("%q %s %v", d.values(), d.Edition, p.Diff), err
}

// edit shows the form of a change.
func (c *console) edit(r *http.Request, o *one) (*page, error) {
	_, _, p, err := c.change(r, o)
	return p, err
}

// change leads from a form to its plan, and from there to the change itself.
func (c *console) change(r *http.Request, o *one) (*ticket, int, *page, error) {
	operation, object := r.URL.Query().Get("op"), r.URL.Query().Get("n")
	if !o.edits() || titleOf(operation, object) == "" {
		return nil, 0, nil, errNoPage
	}
	t := c.dispatcher.find(o.index, r.PostForm.Get("id"))
	if t != nil && c.begun(t) { // a second click
		return t, 0, nil, nil
	}
	inv, end, err := manual.TakeInventory(r.Context(), o.session(nil))
	defer end()
	if err != nil {
		p, err := o.still("set up").addAll("tables", []table{{Heading: "The definition is not known", Note: err.Error() + ". Load this page again to go on."}})
		return nil, http.StatusServiceUnavailable, p, err
	}
	d, conflict, err := newDraft(inv, operation, object, r.PostForm)
	if errors.Is(err, attribute.ErrNotFound) {
		return nil, 0, nil, errNoPage
	} else if err != nil {
		return nil, 0, nil, err
	}
	form := func(status int) (*ticket, int, *page, error) {
		if t != nil && c.begun(t) { // the first of two clicks has got ahead
			return t, 0, nil, nil
		}
		d.offerChoices(inv)
		p, err := o.still(d.Title).addAll("edit", d)
		return nil, status, p, err
	}
	switch {
	case conflict:
		d.Notice = "Nothing was changed, because someone else has changed the definition since you opened this form. It now has their values, and your entries."
		return form(http.StatusConflict)
	case r.Method != http.MethodPost || r.PostForm.Has("back"):
		return form(http.StatusOK)
	}
	plan, seen, err := d.plan(r.Context(), o)
	if err != nil {
		d.refuse(err)
		return form(http.StatusUnprocessableEntity)
	}
	if t != nil && (t.seen == seen || c.begun(t)) {
		c.dispatcher.begin(t, func(ctx context.Context, _ stage) { c.apply(ctx, o, t, d) })
		return t, 0, nil, nil
	}
	if r.PostForm.Has("id") {
		d.Notice = "The cluster has changed since you saw the plan, so nothing was changed. This is what would happen now."
	}
	if !plan.Same && plan.Refused == "" {
		plan.ID = c.dispatcher.issue(&ticket{cluster: o.index, title: plan.Line, back: d.Back, seen: seen}).id
	}
	p, err := o.still(d.Title).addAll("plan", plan)
	return nil, http.StatusOK, p, err
}

func (c *console) begun(t *ticket) bool {
	at, _, _ := c.dispatcher.state(t)
	return at != isOpen
}

// apply makes a change, and shows what clmgr waits for meanwhile.
func (c *console) apply(ctx context.Context, o *one, t *ticket, d *draft) {
	var said strings.Builder
	s := o.session(&said)
	s.Waiting = waiting{c.dispatcher, t}
	if err := d.run(ctx, s); err != nil {
		c.dispatcher.set(t, isFailed, said.String()+err.Error(), nil)
	} else {
		c.dispatcher.set(t, isDone, said.String(), nil)
	}
}

// waiting shows the newest line of a command's progress.
type waiting struct {
	*dispatcher
	ticket *ticket
}

func (w waiting) Write(line []byte) (int, error) {
	w.set(w.ticket, isSending, string(line), nil)
	return len(line), nil
}
