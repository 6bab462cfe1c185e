package pacemaker

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/tools/importer"
	"github.com/holdfast-ha/holdfast/pkg/tools/importer/pacemaker/cib"
)

// A translationLog records what became of the elements of a CIB.
type translationLog struct {
	verdicts map[*cib.Element]*verdict
	remarks  []remark
}

type verdict struct {
	outcome importer.Outcome
	into    importer.Object
	texts   []string
}

// A remark is a verdict that stands only if a block is imported.
type remark struct {
	element *cib.Element
	about   *block
	change  string // empty if the element is translated
}

// maxTexts limits the sentences about an element that many resources use.
const maxTexts = 3

// nothing is what an element becomes if it leaves no trace in the cluster file.
var nothing importer.Object

func newTranslationLog() *translationLog {
	return &translationLog{verdicts: map[*cib.Element]*verdict{}}
}

func severity(o importer.Outcome) int {
	return slices.Index([]importer.Outcome{importer.Translated, importer.Changed, importer.Refused}, o)
}

// enter records an outcome. Of several for one element, the worst counts. The element may be nil.
func (l *translationLog) enter(e *cib.Element, outcome importer.Outcome, into importer.Object, text string) {
	if e == nil {
		return
	}
	v := l.verdicts[e]
	switch {
	case v == nil:
		v = &verdict{outcome: outcome}
		l.verdicts[e] = v
	case severity(outcome) < severity(v.outcome):
		text = ""
	case severity(outcome) > severity(v.outcome):
		v.outcome, v.texts = outcome, nil
	}
	v.into = cmp.Or(v.into, into)
	if text != "" && len(v.texts) < maxTexts && !slices.Contains(v.texts, text) {
		v.texts = append(v.texts, text)
	}
}

func (l *translationLog) translated(e *cib.Element, into importer.Object) {
	l.enter(e, importer.Translated, into, "")
}

func (l *translationLog) changed(e *cib.Element, into importer.Object, how string, args ...any) {
	l.enter(e, importer.Changed, into, fmt.Sprintf(how, args...))
}

func (l *translationLog) refused(e *cib.Element, why string, args ...any) {
	l.enter(e, importer.Refused, nothing, fmt.Sprintf(why, args...))
}

// kept records an element as translated, or as changed if there is a change.
func (l *translationLog) kept(e *cib.Element, into importer.Object, change string) {
	if change == "" {
		l.translated(e, into)
	} else {
		l.enter(e, importer.Changed, into, change)
	}
}

// remark is like kept, for the time before it is known whether the block is imported.
func (l *translationLog) remark(e *cib.Element, about *block, change string, args ...any) {
	if len(args) > 0 {
		change = fmt.Sprintf(change, args...)
	}
	l.remarks = append(l.remarks, remark{e, about, change})
}

// settle turns the remarks into verdicts.
func (l *translationLog) settle() {
	for _, r := range l.remarks {
		switch u, v := r.about.unit, l.verdicts[r.element]; {
		case u.refusal != "" && (v == nil || v.outcome != importer.Refused):
			l.refused(r.element, "it concerns %s, which is left out", r.about.ID)
		case u.refusal != "":
		case u.name == "":
			l.kept(r.element, nothing, r.change)
		default:
			l.kept(r.element, importer.Group(u.name), r.change)
		}
	}
}

// The texts for elements that no rule has entered.
const (
	unknownElement = "Holdfast does not know this element"
	unclaimed      = "Holdfast has no rule for it"
	overridden     = "it has no effect, because it is disabled or overridden, or applies to no imported resource"
)

// report gives each element of the CIB its outcome.
func (l *translationLog) report(b *importer.Builder, root *cib.Element, file string) {
	var walk func(e *cib.Element, owner string, around *verdict)
	walk = func(e *cib.Element, owner string, around *verdict) {
		name := importer.Element{Kind: e.Name, ID: e.ID(), File: file, Line: e.Line}
		if e.Name == "nvpair" || e.Name == "op" {
			name.ID, name.Within = cmp.Or(e.Get("name"), e.ID(), e.Get("id-ref")), owner
		} else if e.Name == "node" {
			name.ID = cmp.Or(e.Get("uname"), e.ID())
		}
		v := l.verdictOf(e, around)
		if v != nil && v.into.Class == "application_monitor" { // no mere detail, because the file has an entry for it
			name.ID, name.Within = cmp.Or(e.ID(), name.ID), ""
		}
		switch {
		case v != nil:
			record(b, name, v.outcome, v.into, strings.Join(v.texts, "; "))
			around = v
			if name.Within == "" {
				owner = name.Kind + " " + name.ID
			}
		case e.Name == "rsc_defaults" || e.Name == "op_defaults":
			owner = e.Name
		}
		if !e.Known() {
			return
		}
		if around == nil || around.outcome != importer.Refused {
			for _, attribute := range e.UnknownAttributes() {
				b.Refused(importer.Element{Kind: "attribute", ID: attribute, File: file, Line: e.Line},
					"Holdfast does not know this attribute of <%s>", e.Name)
			}
		}
		for _, c := range e.Children {
			walk(c, owner, around)
		}
	}
	walk(root, "", nil)
}

// verdictOf returns the verdict on an element, or nil if it shares that of the element around it.
func (l *translationLog) verdictOf(e *cib.Element, around *verdict) *verdict {
	switch v := l.verdicts[e]; {
	case v != nil:
		return v
	case !e.Known():
		return &verdict{outcome: importer.Refused, texts: []string{unknownElement}}
	case e.Part:
		return nil
	case around != nil && around.outcome == importer.Refused:
		return around
	case e.Spare:
		return &verdict{outcome: importer.Changed, texts: []string{overridden}}
	}
	return &verdict{outcome: importer.Refused, texts: []string{unclaimed}}
}

// leftOut records an element and all that it contains as changed.
func (l *translationLog) leftOut(e *cib.Element, how string) {
	e.Walk(func(c *cib.Element) {
		if c.Known() && !c.Part && l.verdicts[c] == nil {
			l.enter(c, importer.Changed, nothing, how)
		}
	})
}

func record(b *importer.Builder, e importer.Element, outcome importer.Outcome, into importer.Object, text string) {
	switch outcome {
	case importer.Translated:
		b.Translated(e, into)
	case importer.Changed:
		b.Changed(e, into, "%s", text)
	default:
		b.Refused(e, "%s", text)
	}
}
