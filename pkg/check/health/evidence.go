package health

import (
	"fmt"
	"maps"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// FactSentence says who has looked at what.
func FactSentence(f *api.Fact) string {
	switch {
	case f.Kind == api.FactVotes:
		return f.Node + " " + f.Text
	case f.State == api.FactUnknown:
		return f.Group + " on " + f.Node + ": not known"
	case f.Kind == api.FactAnswers, f.Kind == api.FactStorage:
		return f.Group + " on " + f.Node + " " + f.Text
	}
	return f.Group + ", standby " + f.Node + ": " + f.Text
}

// FactDetails lists the faults and the notes of a fact, and what could not be checked.
func FactDetails(f *api.Fact) (out []string) {
	for _, part := range []struct {
		label string
		list  []string
	}{{"Fault: ", f.Faults}, {"Note: ", f.Notes}, {"Not checked: ", f.Unchecked}} {
		for _, text := range part.list {
			out = append(out, part.label+plain(text))
		}
	}
	return out
}

// EvidenceLines shows what was seen, when, and what could not be checked. It returns nothing without evidence.
func EvidenceLines(e *api.Evidence) []string {
	if len(e.Facts)+len(e.Silent) == 0 {
		return nil
	}
	out := []string{"Seen:"}
	for i := range e.Facts {
		f := &e.Facts[i]
		line := "  " + plain(FactSentence(f))
		if f.State != api.FactUnknown {
			line += fmt.Sprintf(" (%.0f s ago)", f.AgeSeconds)
		}
		out = append(out, line)
		for _, detail := range FactDetails(f) {
			out = append(out, "    "+detail)
		}
	}
	for _, node := range slices.Sorted(maps.Keys(e.Silent)) {
		out = append(out, "  "+node+": not known, because "+plain(e.Silent[node]))
	}
	return out
}
