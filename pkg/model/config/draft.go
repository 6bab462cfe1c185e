package config

import (
	"reflect"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A draft is a cluster file that a program has written, with marked places for the values that it could not know.
// DecodeCluster refuses each marked place. DecodeScenario uses its example, so that a draft can be simulated.

const markStart, markEnd = "FILL_IN(", ")"

// Mark returns the value of a marked place. The example must be valid there.
func Mark(example string) string { return markStart + example + markEnd }

// Marked reports whether a value is a marked place, and returns its example.
func Marked(value string) (example string, ok bool) {
	rest, ok := strings.CutPrefix(value, markStart)
	if !ok {
		return "", false
	}
	return strings.CutSuffix(rest, markEnd)
}

// EncodeDraft writes a definition as EncodeCluster does, but without validating it, and with comments. It asks for the
// lines that go above each entry of a list, by the list's key and the entry's index. Above other keys the index is -1.
func EncodeDraft(d *cluster.Definition, comments func(key string, index int) []string) []byte {
	var e encoder
	for key, value := range saidIn(reflect.ValueOf(d.Sparse()).Elem()) {
		if e.Len() > 0 {
			e.WriteString("\n")
		}
		if value.Kind() != reflect.Slice {
			e.comment("", comments(key, -1))
			e.entry(key, value, 0)
			continue
		}
		e.WriteString(key + ":\n")
		for i := range value.Len() {
			e.comment("  ", comments(key, i))
			e.item(value.Index(i), 1)
		}
	}
	return []byte(e.String())
}

func (e *encoder) comment(pad string, lines []string) {
	for _, line := range lines {
		e.WriteString(strings.TrimRight(pad+"# "+line, " ") + "\n")
	}
}
