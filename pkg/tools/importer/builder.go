package importer

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
)

// A Builder collects a definition and the outcomes of the source's elements.
type Builder struct {
	// Def is filled by the translator. It may hold secrets, and may lack the nodes' addresses and a third vote.
	Def *cluster.Definition

	source   string
	findings []Finding
	renamed  []Finding
	blanks   []Blank
	notes    []string
	helpers  []service
	names    map[Object]string // the source's names, and ours for them
	taken    map[Object]int    // our names, and the last number that was appended to each
	leftOut  map[Object]string // what must not be in the file, and why
}

// New returns a Builder for an import from the named cluster manager.
func New(source string) *Builder {
	return &Builder{Def: &cluster.Definition{}, source: source,
		names: map[Object]string{}, taken: map[Object]int{}, leftOut: map[Object]string{}}
}

// Translated records that an element became an object, or a part of it. The file names the element in a comment there.
// If the object is left out in the end, the element counts as refused.
func (b *Builder) Translated(e Element, into Object) {
	b.findings = append(b.findings, Finding{e, Translated, into, ""})
}

// Changed is like Translated, and says what differs. into is the zero Object if the element left no trace.
func (b *Builder) Changed(e Element, into Object, how string, args ...any) {
	b.findings = append(b.findings, Finding{e, Changed, into, fmt.Sprintf(how, args...)})
}

// Refused records why an element is not imported. If a group needs the element, call LeaveOut too.
func (b *Builder) Refused(e Element, why string, args ...any) {
	b.findings = append(b.findings, Finding{e, Refused, Object{}, fmt.Sprintf(why, args...)})
}

// LeaveOut keeps an object of Def out of the file. A group takes its resources with it, and the groups that need it.
// why completes the sentence "resource_group web is left out, because".
func (b *Builder) LeaveOut(o Object, why string, args ...any) {
	if _, known := b.leftOut[o]; !known {
		b.leftOut[o] = fmt.Sprintf("%s is left out, because %s", o, fmt.Sprintf(why, args...))
	}
}

// Serves records that an object of Def exists only for another one, and is left out with it. purpose completes a
// sentence that begins with the helper's name, and goes above it in the file.
func (b *Builder) Serves(helper, served Object, purpose string) {
	b.helpers = append(b.helpers, service{helper, served, purpose})
}

type service struct {
	helper, served Object
	purpose        string
}

// Note adds something that the administrator must know or do, and that belongs to no single element.
func (b *Builder) Note(format string, args ...any) {
	if note := fmt.Sprintf(format, args...); !slices.Contains(b.notes, note) {
		b.notes = append(b.notes, note)
	}
}

// FillIn returns the value for a text in an object that the source cannot tell. The example must be valid there,
// because validation and simulations use it.
func (b *Builder) FillIn(in Object, example, what string, args ...any) string {
	b.blanks = append(b.blanks, Blank{in, fmt.Sprintf(what, args...)})
	return config.Mark(example)
}

// Finish completes the definition and returns the result. Once its marked places are filled in, the file loads. An
// error means that no valid file can be made, even without any group. The Builder cannot be used afterwards.
func (b *Builder) Finish() (*Result, error) {
	b.Def.Name = cmp.Or(b.Def.Name, "imported")
	b.hideSecrets()
	b.prune()
	b.addThirdVote()
	b.markAddresses()
	if err := b.leaveOutInvalid(); err != nil {
		return nil, err
	}
	r := b.result()
	if !r.Complete && len(r.Groups) == 0 {
		r.Blanks = []Blank{}
		return r, nil
	}
	r.File = b.write(r)
	if _, err := config.DecodeScenario("the cluster file", []byte(r.File)); err != nil {
		first, _, _ := strings.Cut(err.Error(), "\n")
		return nil, fmt.Errorf("the result would not load: %s", clean(first))
	}
	return r, nil
}

func (b *Builder) result() *Result {
	r := &Result{Source: b.source, Findings: []Finding{}, Blanks: []Blank{}, Notes: []string{}, Groups: []string{}}
	present := objectsOf(b.Def)
	renamed := slices.DeleteFunc(b.renamed, func(f Finding) bool { return !present[f.Into] && f.Into.Class != "cluster" })
	explained := map[string]bool{}
	for _, f := range slices.Concat(b.findings, renamed) {
		if why, out := b.leftOut[f.Into]; out {
			f.Outcome, f.Into, f.Text = Refused, Object{}, why
			explained[why] = true
		}
		f.Kind, f.ID, f.File, f.Text = printable(f.Kind), clean(f.ID), printable(f.File), clean(f.Text)
		f.Within = printable(f.Within)
		r.Findings = append(r.Findings, f)
	}
	for _, o := range sorted(b.leftOut) {
		if why := b.leftOut[o]; !explained[why] {
			explained[why] = true
			r.Findings = append(r.Findings, Finding{Element{Kind: o.Class, ID: clean(o.Name)}, Refused, Object{}, clean(why)})
		}
	}
	for _, blank := range b.blanks {
		if _, out := b.leftOut[blank.Object]; !out {
			r.Blanks = append(r.Blanks, Blank{blank.Object, clean(blank.What)})
		}
	}
	for _, note := range b.notes {
		r.Notes = append(r.Notes, clean(note))
	}
	for _, g := range b.Def.ResourceGroups {
		r.Groups = append(r.Groups, g.Name)
	}
	r.Complete = r.Count(Refused) == 0
	return r
}
