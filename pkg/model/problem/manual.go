package problem

import (
	"cmp"
	"slices"
	"strings"
)

// An Entry is what the manual says about a problem code.
type Entry struct {
	Code       string     `json:"code"`
	Severities []Severity `json:"severities"` // the usual one first
	Meaning    string     `json:"meaning"`
	Remedy     string     `json:"remedy"`
	Command    string     `json:"command,omitempty"` // words in capitals stand for your own names
}

// Entries describes all problem codes, in order.
func Entries() (out []Entry) {
	for _, k := range Catalogue() {
		switch n := len(out); {
		case k.Severity == "":
		case n == 0 || out[n-1].Code != k.Code:
			out = append(out, k.entry())
		case !slices.Contains(out[n-1].Severities, k.Severity):
			out[n-1].Severities = append(out[n-1].Severities, k.Severity)
		}
	}
	return out
}

func (k *Kind) entry() Entry {
	e := Entry{Code: k.Code, Severities: []Severity{k.Severity}, Meaning: k.Meaning, Remedy: k.Remedy}
	if e.Remedy != "" {
		return e
	}
	placeholder := func(name string) string {
		switch name {
		case "object":
			return cmp.Or(map[string]string{"node": "NODE", "resource_group": "GROUP"}[k.Class], "NAME")
		case "self":
			return "this node"
		}
		return strings.ToUpper(name)
	}
	advice, end := Expand(k.Advice, placeholder), "."
	if e.Command = Expand(k.Command, placeholder); e.Command != "" {
		end = ":"
	}
	e.Remedy = strings.ToUpper(advice[:1]) + advice[1:] + end
	return e
}

// SeverityText lists the severities for a sentence.
func (e Entry) SeverityText() string {
	text := string(e.Severities[0])
	for _, s := range e.Severities[1:] {
		text += " or " + string(s)
	}
	return text
}
