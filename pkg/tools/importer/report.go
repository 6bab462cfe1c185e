package importer

import (
	"fmt"
	"io"
	"strings"
)

// An Element is one part of the source, such as a resource, a constraint or a keyword.
type Element struct {
	Kind string `json:"kind"` // in the source's own words: primitive, vrrp_instance
	ID   string `json:"id"`   // its name or id; may be empty
	File string `json:"file"`
	Line int    `json:"line"` // 0 if unknown
	// Within names the element of which this one is a detail, such as "primitive db". Details share a line of the
	// report, and get no comment in the file.
	Within string `json:"within,omitempty"`
}

// String returns "primitive db (cib.xml:12)".
func (e Element) String() string {
	s := strings.TrimSpace(e.Kind + " " + e.ID)
	if e.Within != "" {
		s += " of " + e.Within
	}
	switch {
	case e.File == "":
		return s
	case e.Line == 0:
		return fmt.Sprintf("%s (%s)", s, e.File)
	}
	return fmt.Sprintf("%s (%s:%d)", s, e.File, e.Line)
}

// An Object is an entry of the cluster file. The zero value stands for none.
type Object struct {
	Class string `json:"class"` // as in clmgr: resource_group, service_ip, application_controller, dependency, cluster
	Name  string `json:"name"`
}

// Group returns the Object of a resource group.
func Group(name string) Object { return Object{classGroup, name} }

const classGroup = "resource_group"

func (o Object) String() string { return strings.TrimSpace(o.Class + " " + o.Name) }

// An Outcome says what became of an element.
type Outcome string

// The outcomes.
const (
	Translated Outcome = "translated" // Holdfast does the same
	Changed    Outcome = "changed"    // Holdfast serves its purpose in another way, or does not need it
	Refused    Outcome = "refused"    // it is not in the cluster file, and its purpose is not served
)

// A Finding is the outcome of one element.
type Finding struct {
	Element
	Outcome Outcome `json:"outcome"`
	Into    Object  `json:"into,omitzero"`
	Text    string  `json:"text"` // how it was changed, or why it was refused
}

// A Blank is a marked place in the cluster file.
type Blank struct {
	Object Object `json:"object"`
	What   string `json:"what"`
}

// A Result is a finished import. It holds no secrets.
type Result struct {
	Source   string    `json:"source"`   // the other cluster manager
	Complete bool      `json:"complete"` // nothing was refused
	Findings []Finding `json:"elements"`
	Blanks   []Blank   `json:"fill_in"`
	Notes    []string  `json:"notes"`        // what to know or do, apart from single elements
	Groups   []string  `json:"groups"`       // the resource groups in File
	File     string    `json:"cluster_file"` // empty if everything that could run was refused
}

// Count returns the number of findings with an outcome.
func (r *Result) Count(o Outcome) int {
	n := 0
	for i := range r.Findings {
		if r.Findings[i].Outcome == o {
			n++
		}
	}
	return n
}

// WriteReport prints the report for people. What matters most comes last, where it stays on the screen.
func (r *Result) WriteReport(w io.Writer) {
	section := func(title string, lines []string) {
		if len(lines) > 0 {
			fmt.Fprintf(w, "%s:\n  %s\n\n", title, strings.Join(lines, "\n  "))
		}
	}
	var blanks []string
	for _, b := range r.Blanks {
		blanks = append(blanks, b.Object.String()+": "+b.What)
	}
	section("Translated", r.lines(Translated))
	section("Changed", r.lines(Changed))
	section("Notes", r.Notes)
	section("To fill in, marked FILL_IN in the file", blanks)
	section("Refused", r.lines(Refused))
	fmt.Fprintf(w, "%d translated, %d changed, %d refused, %d to fill in.\n",
		r.Count(Translated), r.Count(Changed), r.Count(Refused), len(r.Blanks))
}

// lines lists the findings with an outcome. Those with the same text share a line, as do the details of one element.
func (r *Result) lines(o Outcome) []string {
	type key struct {
		text, within string
		alone        int
	}
	var order []key
	shared := map[key][]Finding{}
	for i, f := range r.Findings {
		if f.Outcome != o {
			continue
		}
		k := key{text: f.Text}
		if f.Text == "" {
			if k.within = f.Within; f.Within == "" {
				k.alone = i + 1
			}
		}
		if shared[k] == nil {
			order = append(order, k)
		}
		shared[k] = append(shared[k], f)
	}
	lines := make([]string, len(order))
	for i, k := range order {
		lines[i] = line(shared[k])
	}
	return lines
}

// line names the elements of findings with one text. What neighbours have in common is said once, after the last. The
// cause of a refusal comes before a list of elements, where it would be lost.
func line(findings []Finding) string {
	parts := make([]string, len(findings))
	for i, f := range findings {
		if i+1 < len(findings) {
			next := findings[i+1]
			if next.Within == f.Within {
				f.Within = ""
			}
			if next.Into == f.Into {
				f.Into = Object{}
			}
		}
		if parts[i] = f.Element.String(); f.Into != (Object{}) {
			parts[i] += " -> " + f.Into.String()
		}
	}
	const mostNamed = 1000
	if more := len(parts) - mostNamed; more > 0 {
		parts = append(parts[:mostNamed], fmt.Sprintf("and %d more", more))
	}
	if text := findings[0].Text; findings[0].Outcome == Refused && len(findings) > 1 {
		return text + "\n    This concerns " + strings.Join(parts, ", ")
	} else if text != "" {
		return strings.Join(parts, ", ") + ": " + text
	}
	return strings.Join(parts, ", ")
}
