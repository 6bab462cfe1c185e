package problem

import (
	"cmp"
	"slices"
)

// A Severity says how much attention a problem needs. Its values are those of api.Severity.
type Severity string

// The severities.
const (
	Info    Severity = "INFO"
	Warning Severity = "WARNING"
	Error   Severity = "ERROR"
	Unknown Severity = "UNKNOWN"
)

// A Kind is an entry of the catalogue. It is also an error, for errors.Is. Package objection says what it may do.
type Kind struct {
	// Code is for programs, and never changes once it is released. The variants of an entry share it.
	Code string
	// Severity is empty for a kind that only passes between our own parts, and that clmgr check never shows.
	Severity Severity
	Class    string // the subject's class in clmgr, unless the cause names one

	Quiet bool // its source records its own events, so the history gets no second one
	Risky bool // the command can destroy data if the condition in the advice is not true

	// These may refer to the subject as {object}, {group} and {node}, and to an argument by its name in braces.
	What, Why, Advice, Command string

	// Meaning is for the manual. So is Remedy, which is needed only if the advice does not stand by itself.
	Meaning, Remedy string
}

var catalogue []*Kind

// Catalogue lists all kinds, ordered by code. Each entry comes before its variants.
func Catalogue() []*Kind {
	return slices.SortedStableFunc(slices.Values(catalogue), func(a, b *Kind) int { return cmp.Compare(a.Code, b.Code) })
}

// Find returns the entry of a problem code, or nil.
func Find(code string) *Kind {
	if i := slices.IndexFunc(catalogue, func(k *Kind) bool { return k.Code == code && k.Meaning != "" && k.Severity != "" }); i >= 0 {
		return catalogue[i]
	}
	return nil
}

func declare(k Kind) *Kind {
	catalogue = append(catalogue, &k)
	return &k
}

// variant declares another wording or severity for the same code. What it leaves empty stays as it is, except that a
// new sentence drops the reason, and that advice, command and risk are replaced together.
func (k *Kind) variant(v Kind) *Kind {
	v.Code, v.Quiet = k.Code, k.Quiet
	v.Severity, v.Class = cmp.Or(v.Severity, k.Severity), cmp.Or(v.Class, k.Class)
	if v.What == "" {
		v.What, v.Why = k.What, cmp.Or(v.Why, k.Why)
	}
	if v.Advice == "" && v.Command == "" {
		v.Advice, v.Command, v.Risky = k.Advice, k.Command, k.Risky
	}
	return declare(v)
}

// New returns a cause of this kind without a subject.
func (k *Kind) New() Cause { return Cause{Kind: k} }

// About returns a cause of this kind for an object.
func (k *Kind) About(object string) Cause { return Cause{Kind: k, Object: object} }

func (k *Kind) Error() string { return k.New().Error() }

// Is reports whether the target has the same code.
func (k *Kind) Is(target error) bool { return hasCode(target, k.Code) }

func (k *Kind) code() string { return k.Code }
