package config

import (
	"fmt"
	"sort"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// A Fault is one thing that is wrong with a file.
type Fault struct {
	File   string
	Line   int    // from 1; 0 when the fault has no place in the file
	Column int    // from 1, in characters
	Key    string // the key's path, e.g. resource_groups[2].nodes[0]; empty for the whole file
	Text   string // what is wrong, and what would be right
}

// Error returns one line in the form file:line:column: key: text.
func (f Fault) Error() string {
	var b strings.Builder
	b.WriteString(f.File)
	if f.Line > 0 {
		fmt.Fprintf(&b, ":%d:%d", f.Line, f.Column)
	}
	if f.Key != "" {
		b.WriteString(": " + f.Key)
	}
	b.WriteString(": " + f.Text)
	return b.String()
}

// Faults lists all faults of a file, in file order.
type Faults []Fault

// Error returns one line per fault.
func (f Faults) Error() string {
	lines := make([]string, len(f))
	for i := range f {
		lines[i] = f[i].Error()
	}
	return strings.Join(lines, "\n")
}

// maxFaults limits the faults reported for one file. Nobody reads more, and a hostile file must not cause unbounded
// output.
const maxFaults = 200

// A place is a position in a file.
type place struct{ line, column int }

// A report collects the faults of one file. It records the position of each key so that later checks can refer to it.
type report struct {
	file   string
	faults Faults
	places map[string]place
	// spoiled holds the paths of values that could not be read. Anything missing there is not reported as a separate
	// fault.
	spoiled map[string]bool
	full    bool
	// draft accepts marked places, and unfilled counts them.
	draft    bool
	unfilled int
}

func newReport(file string) *report {
	return &report{file: file, places: map[string]place{}, spoiled: map[string]bool{}}
}

// add records a fault. It returns early once the report is full.
func (r *report) add(at place, key, format string, args ...any) {
	if len(r.faults) >= maxFaults {
		r.full = true
		return
	}
	r.faults = append(r.faults, Fault{File: r.file, Line: at.line, Column: at.column, Key: clip(key), Text: clip(fmt.Sprintf(format, args...))})
}

// spoil records a fault that prevented the value at key from being read.
func (r *report) spoil(at place, key, format string, args ...any) {
	if len(r.spoiled) < maxFaults {
		r.spoiled[key] = true
	}
	r.add(at, key, format, args...)
}

// clip truncates a value so that hostile input cannot fill the screen.
func clip(s string) string {
	return phrase.ShortenMiddle(s, 600)
}

// find returns the position of a key or, if the file lacks the key, of the nearest enclosing value.
func (r *report) find(key string) place {
	for {
		if p, ok := r.places[key]; ok {
			return p
		}
		i := strings.LastIndexAny(key, ".[")
		if i < 0 {
			return r.places[""]
		}
		key = key[:i]
	}
}

// problems adds the problems found by cluster.Validate; prefix is the definition's path in the file ("cluster." in a
// scenario). Problems that only follow from an unreadable value are omitted.
func (r *report) problems(prefix string, list []cluster.Problem) {
	for _, p := range list {
		key := prefix + p.Path
		if r.follows(prefix, key, p) {
			continue
		}
		r.add(r.find(key), strings.TrimSuffix(key, "."), "%s", p.Sentence())
	}
}

// follows reports whether the problem is only a consequence of a known fault: one in the same value, in an enclosing or
// nested value, or in a referenced object that could not be read.
func (r *report) follows(prefix, key string, p cluster.Problem) bool {
	for s := range r.spoiled {
		if s == key || strings.HasPrefix(key, s+".") || strings.HasPrefix(key, s+"[") || strings.HasPrefix(s, key+".") || strings.HasPrefix(s, key+"[") {
			return true
		}
		if p.Refers != "" && names(strings.TrimPrefix(s, prefix), cluster.ListOf(p.Refers)) {
			return true
		}
	}
	return false
}

// names reports whether the value at path would have supplied the name of an object in the list, as nodes, nodes[3] and
// nodes[3].name do.
func names(path, list string) bool {
	rest, ok := strings.CutPrefix(path, list)
	return ok && (!strings.Contains(rest, ".") || strings.HasSuffix(rest, "].name"))
}

// err returns the faults as an error, or nil if there are none.
func (r *report) err() error {
	if len(r.faults) == 0 {
		return nil
	}
	sort.SliceStable(r.faults, func(i, j int) bool {
		a, b := r.faults[i], r.faults[j]
		return a.Line < b.Line || a.Line == b.Line && a.Column < b.Column
	})
	if r.full {
		r.faults = append(r.faults, Fault{File: r.file, Text: fmt.Sprintf("there are more than %d errors; the others are not listed", maxFaults)})
	}
	return r.faults
}
