package footprint

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// A database runs well with the wrong data, or without flushing it. So no run shows that such a difference is harmless.

// decidersOf names the settings that count for a group. Other programs may use the same words for something else.
func decidersOf(g Group) (names []string) {
	for _, name := range slices.Sorted(maps.Keys(deciders)) {
		if g.Storage && slices.ContainsFunc(g.Applications, func(a Application) bool { return !a.Everywhere && runs(&a, deciders[name].program) }) {
			names = append(names, name)
		}
	}
	return names
}

// decisions returns a word "name=digest" for each of these settings to which a file gives an unusual value:
// itself, in a file that it includes, or on a command line.
func (l *Look) decisions(f File, names []string) string {
	if len(names) == 0 || f.Role != Config || f.Form != formText || !l.at(f.Path).is(unix.S_IFREG) {
		return ""
	}
	last := map[string]string{}
	for _, x := range slices.Concat(l.withIncludes(f.Path, map[string]bool{}), l.content(l.at(f.Path)).options) {
		if last[x.name] = x.value; filepath.IsAbs(x.value) && slices.Contains(names, x.name) {
			last[x.name] = l.at(x.value).real // a server that rewrites its configuration resolves links
		}
	}
	var list []string
	for _, name := range names {
		if value, set := last[name]; set && value != deciders[name].usual {
			list = append(list, name+"="+l.digest([]byte(value)))
		}
	}
	return strings.Join(list, " ")
}

// withIncludes returns the settings of a file in their order, with those of the files that it includes in their places.
func (l *Look) withIncludes(path string, seen map[string]bool) (list []setting) {
	e := l.at(path)
	if !e.is(unix.S_IFREG) || e.size > maxText || seen[e.real] || len(seen) >= maxRemembered {
		return nil
	}
	seen[e.real] = true
	for _, x := range l.content(e).settings {
		if x.name != "include" {
			list = append(list, x)
			continue
		}
		if !filepath.IsAbs(x.value) {
			x.value = filepath.Join(filepath.Dir(path), x.value)
		}
		dir, pattern := filepath.Dir(x.value), filepath.Base(x.value)
		if !l.at(dir).is(unix.S_IFDIR) {
			continue
		}
		for _, name := range l.names(l.at(dir)) {
			if matches, _ := filepath.Match(pattern, name); matches { // a wrong pattern matches nothing
				list = append(list, l.withIncludes(filepath.Join(dir, name), seen)...)
			}
		}
	}
	return list
}

// addConfig adds a difference between two versions of a configuration. If they differ in a decider, it has no ID by which
// a run could accept it, and another subject, so that a waiver for the file does not cover it.
func (c *comparison) addConfig(d Difference, want, here File, names []string) {
	theirs, ours := strings.Fields(want.Decisions), strings.Fields(c.decisions(here, names))
	var differing, values []string
	for _, word := range slices.Concat(theirs, ours) {
		name, _, _ := strings.Cut(word, "=")
		if x, known := deciders[name]; known && slices.Contains(theirs, word) != slices.Contains(ours, word) {
			differing, values, d.OtherData = append(differing, name), append(values, word), d.OtherData || x.lax == nil
		}
	}
	if len(differing) == 0 || d.Weight != Likely {
		d.OtherData = false
		c.add(d)
		return
	}
	slices.Sort(differing)
	slices.Sort(values) // a waiver is for these values, whichever node has which
	c.found = append(c.found, Difference{Subject: strings.Join(slices.Compact(differing), " and ") + " in " + d.Subject,
		Fault: "must be as on " + c.holder, Weight: Likely, Config: true, OtherData: d.OtherData,
		Mark: c.digest([]byte(strings.Join(values, " ")))[:8]})
}
