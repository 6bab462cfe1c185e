package manual

import (
	"context"
	"io"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/cspoc"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/discover"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// This file fills a form with what the cluster has.

// An Inventory answers the questions of forms from one reading of the definition, which includes staged changes.
type Inventory struct {
	Completion
	Definition *cluster.Definition
	Edition    string // see session.Edition
	session    *session.Session
}

// TakeInventory reads the definition. Even with an error, the result has the choices that need no cluster. Call end
// when it is no longer needed.
func TakeInventory(ctx context.Context, s *session.Session) (inv *Inventory, end func(), err error) {
	ctx, end = context.WithTimeout(ctx, 5*CompletionPatience)
	quiet := s.Quiet()
	quiet.Env.Stderr, quiet.Env.Terminal = io.Discard, false
	d, text, err := quiet.Editable(ctx)
	return &Inventory{Completion{Ctx: ctx, Client: s.Client, def: d, Asked: true}, d, session.Edition(text), quiet}, end, err
}

// Choices returns the possible values of a field.
func (inv *Inventory) Choices(x *Field) []string {
	switch {
	case x.Name == "AGENT" && x.Choice:
		if inv.Client.OverNetwork() { // the agents of a workstation are not those of the nodes
			return nil
		}
		return discover.Local().Agents()
	case x.Name == "DEVICE" && x.Choice:
		return cspoc.SharedDisks(inv.Ctx, inv.session)
	case x.choices == nil:
		return nil
	}
	return slices.DeleteFunc(slices.Clone(x.choices(&inv.Completion)), func(w string) bool { return w == FileMark })
}

// FitDialect shows PowerHA's defaults in a form, if the cluster has them.
func (inv *Inventory) FitDialect(f *Form) {
	for i := range f.Fields {
		if x := &f.Fields[i]; x.powerHA != "" && inv.Definition != nil && inv.Definition.Settings.Dialect == cluster.DialectPowerHA {
			x.Value, x.sent = x.powerHA, true // a service that is given by ADDRESS would get other values
		}
	}
}

// Subjects lists the objects of the form's class.
func (inv *Inventory) Subjects(f *Form) []string { return f.target.Class.Names(inv.Definition) }

// Load returns a form for changing the object, filled with its current values.
func (inv *Inventory) Load(f *Form, object string) (_ *Form, err error) {
	out := *f
	out.fixed = []string{object}
	out.Fields = slices.Clone(f.Fields)
	for i := range out.Fields {
		x := &out.Fields[i]
		if x.place != atEnd || f.target.Class.Attribute(x.attribute) == nil {
			continue
		}
		if x.Value, err = f.target.Class.Get(inv.Definition, object, x.attribute); err != nil {
			return nil, err
		}
	}
	return &out, nil
}
