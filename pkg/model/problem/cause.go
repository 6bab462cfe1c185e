package problem

import (
	"errors"
	"maps"
	"strconv"
	"strings"
)

// A Cause is one thing that is wrong. Its methods return changed copies.
type Cause struct {
	Kind *Kind
	// The subject. Class is empty if the kind says it.
	Class, Object, Group, Node string
	Args                       map[string]string
	// Behind is what led to it: another Cause, or any error.
	Behind error
}

// OfKind returns the same facts as another kind, usually a variant.
func (c Cause) OfKind(k *Kind) Cause { c.Kind = k; return c }

// OfClass names the class of the object.
func (c Cause) OfClass(class string) Cause { c.Class = class; return c }

// In names the resource group that is affected.
func (c Cause) In(group string) Cause { c.Group = group; return c }

// On names the node where it is.
func (c Cause) On(node string) Cause { c.Node = node; return c }

// With sets an argument of the kind's texts.
func (c Cause) With(name, value string) Cause {
	args := make(map[string]string, len(c.Args)+1)
	maps.Copy(args, c.Args)
	args[name], c.Args = value, args
	return c
}

// WithNumber is like With, for a number.
func (c Cause) WithNumber(name string, value int) Cause { return c.With(name, strconv.Itoa(value)) }

// From names the cause behind it.
func (c Cause) From(behind error) Cause { c.Behind = behind; return c }

// Because is like From, for a cause of which only the words are known. They may be empty.
func (c Cause) Because(words string) Cause {
	if words == "" {
		return c.From(nil)
	}
	return c.From(errors.New(words))
}

// What says in one sentence what is wrong.
func (c Cause) What() string { return c.fill(c.Kind.What) }

// Why describes the cause behind it, or else gives the kind's own reason.
func (c Cause) Why() string {
	if c.Behind != nil {
		return c.Behind.Error()
	}
	return c.fill(c.Kind.Why)
}

// Advice says what to do.
func (c Cause) Advice() string { return c.fill(c.Kind.Advice) }

// Command returns the command that does it, or that shows more.
func (c Cause) Command() string { return c.fill(c.Kind.Command) }

func (c Cause) Error() string {
	if why := c.Why(); why != "" {
		return c.What() + ": " + why
	}
	return c.What()
}

func (c Cause) Unwrap() error { return c.Behind }

// Is reports whether the target has the same code.
func (c Cause) Is(target error) bool { return hasCode(target, c.Kind.Code) }

func (c Cause) code() string { return c.Kind.Code }

func (c Cause) fill(text string) string {
	return Expand(text, func(name string) string {
		switch name {
		case "object":
			return c.Object
		case "group":
			return c.Group
		case "node":
			return c.Node
		}
		return c.Args[name]
	})
}

// Expand replaces each name in braces with its value. Braces within a value stay as they are.
func Expand(template string, value func(name string) string) string {
	var b strings.Builder
	for template != "" {
		before, rest, found := strings.Cut(template, "{")
		b.WriteString(before)
		name, after, _ := strings.Cut(rest, "}")
		if found {
			b.WriteString(value(name))
		}
		template = after
	}
	return b.String()
}
