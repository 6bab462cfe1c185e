package webconsole

import (
	"net/url"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/manual"
)

// A field is one input of a form.
type field struct {
	Name, Doc, Value string
	Was              string // what the definition had when the form was made
	Mistake          string
	Required         bool
	Options          []option // all possible values
	Known            []string // some of them
}

type option struct{ Value, Words string }

// A draft is one of clmgr's forms, with what was typed.
type draft struct {
	Title, Page string
	Edition     string // of the definition that it was made from
	Notice      string
	Output      string // what clmgr has said about it
	Fields      []field
	Back        button

	form *manual.Form
}

// newDraft fills the form of an operation: from the definition, and then with what was typed over that. conflict means
// that the definition has changed since the typed form was made.
func newDraft(inv *manual.Inventory, operation, object string, typed url.Values) (d *draft, conflict bool, err error) {
	f, err := manual.NewForm(operation)
	if err == nil && f.Subject != "" {
		f, err = inv.Load(f, object)
	} else if err == nil {
		inv.FitDialect(f)
	}
	if err != nil {
		return nil, false, err
	}
	d = &draft{Title: titleOf(operation, object), Page: formPage(operation, object), Edition: inv.Edition, Back: button{"Back to the set-up", "setup"}, form: f}
	conflict = typed.Has("edition") && typed.Get("edition") != inv.Edition
	for i := range f.Fields {
		x := &f.Fields[i]
		y := field{Name: x.Name, Doc: capitalWord(x.Doc), Value: x.Value, Was: x.Value, Required: x.Required}
		if x.Seconds {
			y.Doc += " (in seconds)"
		}
		switch was := typed.Get("was." + x.Name); {
		case !typed.Has(x.Name) && x.Name == "NAME" && f.Subject == "":
			y.Value = object
		case !typed.Has(x.Name) || typed.Get(x.Name) == was: // untouched, so another's change stays
		default:
			if y.Value = typed.Get(x.Name); conflict && was != x.Value {
				y.Mistake = "Someone else has set this to “" + x.Value + "” meanwhile. It was “" + was + "”."
			}
		}
		d.Fields = append(d.Fields, y)
	}
	return d, conflict, nil
}

func capitalWord(text string) string {
	return strings.ToUpper(text[:min(1, len(text))]) + text[min(1, len(text)):]
}

func (d *draft) values() (all []string) {
	for i := range d.Fields {
		all = append(all, d.Fields[i].Value)
	}
	return all
}

// refuse shows an error at the fields that it is about, or else above them.
func (d *draft) refuse(err error) {
	mistakes, placed := attribute.Mistakes(err), 0
	for i := range d.Fields {
		if e := mistakes[d.Fields[i].Name]; e != nil {
			d.Fields[i].Mistake, placed = e.Error(), placed+1
		}
	}
	if d.Notice = "Nothing was changed, because a field below has a mistake."; placed == 0 || placed < len(mistakes) {
		d.Notice = capital(err.Error())
	}
}

// offerChoices adds the values that the cluster and its nodes have.
func (d *draft) offerChoices(inv *manual.Inventory) {
	for i := range d.Fields {
		x, y := &d.form.Fields[i], &d.Fields[i]
		if !x.Choice {
			continue
		}
		if y.Known = inv.Choices(x); !x.Closed {
			continue
		}
		if !slices.Contains(y.Known, y.Value) {
			y.Known = slices.Insert(y.Known, 0, y.Value)
		}
		for _, value := range y.Known {
			words := attribute.PolicyWords(value)
			if words != value {
				words = capitalWord(strings.ToLower(words)) + " (" + value + ")"
			}
			y.Options = append(y.Options, option{value, words})
		}
	}
}

// Usual returns the fields that are shown at first.
func (d *draft) Usual() []field { return d.Fields[:d.form.Usual] }

// Rare returns the others.
func (d *draft) Rare() []field { return d.Fields[d.form.Usual:] }

// RareUsed reports whether one of those was typed in, or has a mistake.
func (d *draft) RareUsed() bool {
	return slices.ContainsFunc(d.Rare(), func(x field) bool { return x.Value != x.Was || x.Mistake != "" })
}
