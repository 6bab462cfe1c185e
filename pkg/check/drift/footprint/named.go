package footprint

import (
	"context"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/platform/shellscript"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// A reload, or the first client, makes a program read files that its start has not. So what the definition, the unit, the
// command line and the configuration name counts too.

// maxIncludes is how deep one file may lead to the next.
const maxIncludes = 4

// looksLikeConfiguration keeps the logs and the data among a program's arguments from being compared.
var looksLikeConfiguration = regexp.MustCompile(`/(etc|conf|config)/|\.(conf|cnf|cfg|ini|ya?ml|json|toml|properties|sh|ksh|py|pl)$`)

// declared adds what the definition, the unit, an assistant or the arguments name.
func (d *describer) declared(ctx context.Context, a *drift.Application, user string) {
	for _, path := range a.Scripts {
		if d.at(path).is(unix.S_IFREG) {
			d.add(ctx, filepath.Clean(path), drift.Config, "", func(f *drift.File) { f.Script = true })
		}
	}
	for _, path := range a.Declared {
		if d.at(path).exists {
			d.addTree(ctx, path, user)
		} else {
			d.unchecked(path + " of CONFIG, which is not on a local disk of the holder")
		}
	}
	for _, path := range a.Settings {
		if d.at(path).place == onSystem {
			d.addTree(ctx, path, phrase.If(slices.Contains(a.Read, path), user)) // root reads the others
		}
	}
	for _, path := range a.Uses {
		if e := d.at(path); e.place == onSystem && !e.exists {
			d.trees[path] = true // a start would read it, if a node had it
		}
		d.input(ctx, a, path, user)
	}
	for i, word := range slices.Concat(a.Hints, a.Running.Arguments) {
		if looksLikeConfiguration.MatchString(word) {
			if !filepath.IsAbs(word) {
				word = filepath.Join(a.Running.Directory, word)
			}
			if filepath.IsAbs(word) && !temporary(word) {
				d.input(ctx, a, filepath.Clean(word), phrase.If(i >= len(a.Hints), user))
			}
		}
	}
	for _, name := range a.Standing { // the cluster never starts it, so this is all that is known
		if dir := "/etc/" + name; filepath.Base(dir) == name && d.at(dir).place == onSystem && d.at(dir).is(unix.S_IFDIR) {
			d.addTree(ctx, dir, user)
		}
	}
}

func (d *describer) addTree(ctx context.Context, root, user string) {
	if d.trees[root] {
		return
	}
	paths, whole := d.tree(root)
	if !whole {
		d.unchecked(root + ", which has too many files")
		return
	}
	d.trees[root] = true
	for _, path := range paths {
		d.add(ctx, path, drift.Config, user, func(f *drift.File) { f.Optional = path != root && document.MatchString(path) })
	}
}

// settings returns the texts of the configuration that is in use.
func (d *describer) settings() (list []content) {
	for path, f := range d.files {
		if f.Role == drift.Config && f.Form == formText && !f.Optional {
			list = append(list, d.content(d.at(path)))
		}
	}
	return list
}

// mentioned adds the files that the configuration names. It also says which configuration no start has read yet.
func (d *describer) mentioned(ctx context.Context, a *drift.Application, user string) {
	done, names := map[string]bool{}, slices.Clone(a.Running.Arguments)
	for before, depth := -1, 0; len(done) != before && depth < maxIncludes; depth++ {
		before = len(done)
		for _, path := range slices.Sorted(maps.Keys(d.files)) {
			if f := d.files[path]; done[path] || d.usedBy[path] != d.current || f.Role != drift.Config || f.Form != formText || f.Optional {
				continue
			}
			done[path] = true
			if !a.Started.IsZero() && d.at(path).changed > a.Started.UnixNano() {
				d.unchecked("whether a start accepts " + path + ", which was changed since the last one")
			}
			c := d.content(d.at(path))
			if names = append(names, c.mentions...); !d.isScript(path, &c) && inForce(path) {
				d.namedBy(ctx, a, path, &c, user)
			}
		}
	}
	d.aliases(ctx, names)
}

// isScript reports whether a text is a program. What it names, it may only test for, or write.
func (d *describer) isScript(path string, c *content) bool {
	return c.runnable || d.files[path].Script || d.sourced[path] || shellscript.HasScriptName(path) || ofLogin.MatchString(path)
}

func (d *describer) namedBy(ctx context.Context, a *drift.Application, path string, c *content, user string) {
	for _, name := range c.mentions {
		if d.named(ctx, a, name, user); below(name, "/etc") && d.at(name).is(unix.S_IFREG) {
			for _, other := range d.names(d.at(filepath.Dir(name))) { // such as the table that a tool has made of it
				if strings.HasPrefix(other, filepath.Base(name)+".") && !isLeftover(other) {
					d.named(ctx, a, filepath.Join(filepath.Dir(name), other), user)
				}
			}
		}
	}
	for _, x := range c.listings {
		d.addListed(ctx, a, x, user)
	}
	if dir := filepath.Dir(path); dir != "/etc" {
		for _, name := range d.names(d.at(dir)) {
			if beside := filepath.Join(dir, name); strings.Contains(name, ".") && c.words.has(name) {
				d.named(ctx, a, beside, user)
			}
		}
	}
}

// named adds a file that is named somewhere, unless it may be one that the application writes or serves.
func (d *describer) named(ctx context.Context, a *drift.Application, path, user string) {
	e := d.at(path)
	if !likeOutput(path) && !temporary(e.real) && (e.size <= maxText || e.mode&0o111 != 0 || filepath.Ext(path) == ".so") {
		d.input(ctx, a, path, user)
	}
}
