// Package cib reads Pacemaker's configuration, the CIB, in any schema from 0.6 on. It resolves what Pacemaker resolves
// before it schedules: templates, references, defaults, tags, patterns and resource sets.
//
// Every part of the model points to the XML element that it came from, and every element and attribute remembers
// whether it was understood. So a caller can account for the whole file.
package cib

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

// No real CIB comes near these limits.
const (
	maxDepth      = 64
	maxElements   = 400_000
	maxAttributes = 100
)

// An Element is an XML element.
type Element struct {
	Name     string
	Line     int
	Parent   *Element
	Children []*Element
	// Part means that the element only structures or refines its parent, as a list of operations or a rule does.
	Part bool
	// Spare means that the element may have no effect: it is a default, or another value takes precedence somewhere.
	Spare bool

	attributes []attribute
	known      bool
}

type attribute struct {
	name, value string
	known       bool
}

// Get returns the value of an attribute, and marks it as understood. Old schemas spell names with _ instead of -.
func (e *Element) Get(name string) string {
	for i := range e.attributes {
		if a := &e.attributes[i]; a.name == name {
			a.known = true
			return a.value
		}
	}
	return ""
}

// ID returns the element's id.
func (e *Element) ID() string { return e.Get("id") }

// Known reports whether the reader understood the element.
func (e *Element) Known() bool { return e.known }

// UnknownAttributes lists the attributes that nothing has asked for.
func (e *Element) UnknownAttributes() []string {
	var names []string
	for _, a := range e.attributes {
		if !a.known && a.name != "id" && a.name != "description" {
			names = append(names, a.name)
		}
	}
	return names
}

// Walk calls f for the element and all that it contains, in the order of the file.
func (e *Element) Walk(f func(*Element)) {
	f(e)
	for _, c := range e.Children {
		c.Walk(f)
	}
}

// all returns the children with one of the names, and marks them as understood.
func (e *Element) all(names ...string) []*Element {
	var found []*Element
	for _, c := range e.Children {
		if slices.Contains(names, c.Name) {
			c.known = true
			found = append(found, c)
		}
	}
	return found
}

// parts is like all, for children that are only a part of the element.
func (e *Element) parts(names ...string) []*Element {
	found := e.all(names...)
	for _, c := range found {
		c.Part = true
	}
	return found
}

// accept marks the element and its content as understood, and the content as its parts.
func (e *Element) accept() {
	e.Walk(func(c *Element) {
		c.known, c.Part = true, c.Part || c != e
		c.acceptAttributes()
	})
}

func (e *Element) acceptAttributes() {
	for i := range e.attributes {
		e.attributes[i].known = true
	}
}

// strange describes the first thing in the element that was not understood, or returns "".
func (e *Element) strange() string {
	if !e.known {
		return "the unknown element <" + e.Name + ">"
	}
	if names := e.UnknownAttributes(); len(names) > 0 {
		return fmt.Sprintf("the unknown attribute %s in <%s>", names[0], e.Name)
	}
	for _, c := range e.Children {
		if what := c.strange(); what != "" {
			return what
		}
	}
	return ""
}

// parse reads a document in UTF-8. Its errors never quote the text, which may hold secrets.
func parse(text []byte) (*Element, error) {
	d := xml.NewDecoder(bytes.NewReader(text))
	d.CharsetReader = func(_ string, r io.Reader) (io.Reader, error) { return r, nil }
	var root, open *Element
	for depth, count := 0, 0; ; {
		line, _ := d.InputPos()
		token, err := d.Token()
		switch {
		case errors.Is(err, io.EOF) && root != nil:
			return root, nil
		case err != nil:
			return nil, malformed(d, err, len(text))
		}
		switch t := token.(type) {
		case xml.Directive:
			return nil, fmt.Errorf("line %d declares a document type or entities, which a CIB never needs; %s", line, howToSave)
		case xml.EndElement:
			open, depth = open.Parent, depth-1
		case xml.StartElement:
			depth, count = depth+1, count+1
			switch {
			case depth > maxDepth:
				return nil, fmt.Errorf("line %d: the elements are nested more than %d deep, which no CIB is", line, maxDepth)
			case count > maxElements:
				return nil, fmt.Errorf("it has more than %d elements; leave the status out: cibadmin --query --scope configuration", maxElements)
			case len(t.Attr) > maxAttributes:
				return nil, fmt.Errorf("line %d: an element has more than %d attributes, which none in a CIB has", line, maxAttributes)
			case open == nil && root != nil:
				return nil, fmt.Errorf("line %d: a second document begins; %s", line, howToSave)
			}
			open = newElement(t, line, open)
			if root == nil {
				root = open
			}
		}
	}
}

func newElement(t xml.StartElement, line int, parent *Element) *Element {
	e := &Element{Name: t.Name.Local, Line: line, Parent: parent, attributes: make([]attribute, len(t.Attr))}
	for i, a := range t.Attr {
		e.attributes[i] = attribute{name: strings.ReplaceAll(a.Name.Local, "_", "-"), value: a.Value}
	}
	if parent != nil {
		parent.Children = append(parent.Children, e)
	}
	return e
}

func malformed(d *xml.Decoder, err error, size int) error {
	line, _ := d.InputPos()
	switch {
	case errors.Is(err, io.EOF):
		return fmt.Errorf("it has no XML element; %s", howToSave)
	case strings.Contains(err.Error(), "entity"):
		return fmt.Errorf("line %d has an entity or a bare &, which Pacemaker never writes; %s", line, howToSave)
	case d.InputOffset() == int64(size):
		return fmt.Errorf("the XML is cut off in line %d; %s", line, howToSave)
	}
	return fmt.Errorf("line %d is not well-formed XML; %s", line, howToSave)
}
