package backupjob

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive"
	rules "github.com/holdfast-ha/holdfast/pkg/model/backup"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// files returns the source for this node's files. It never includes the store, or the daemon's state and keys.
func (o *task) files() (archive.Files, error) {
	f := archive.Files{Root: "/", Exclude: o.Exclude, Without: []string{o.State}, Skipped: o.found.skipped.add}
	o.found.local = true
	for _, dir := range o.Kept {
		if _, err := os.Lstat(dir); err == nil {
			f.Without = append(f.Without, dir)
		}
	}
	if o.mounted() {
		f.Without = append(f.Without, o.Store)
	}
	own, virtual, err := localMounts(o.Shared)
	if err != nil {
		return f, finalError{err}
	}
	if len(o.Files) == 0 {
		if len(own) == 0 {
			return f, finalError{errors.New("a backup of whole nodes needs Linux or AIX: use FILES or COMMAND")}
		}
		f.Exclude = append(slices.Clip(f.Exclude), transient...)
		f.OneFS, f.Names = true, withSubvolumes(own, f)
	} else if f.Names, err = o.names(listLocal); err != nil {
		return f, err
	}
	for _, name := range o.Files {
		if _, err := os.Lstat(name); err != nil && !rules.IsPattern(name) {
			return f, finalError{err}
		}
	}
	for _, v := range virtual { // /proc has endless files
		if !f.OneFS && slices.ContainsFunc(f.Names, func(name string) bool { return name != v && cluster.Below(v, name) }) {
			f.Without = append(f.Without, v)
		}
	}
	if _, err := f.Command(); err != nil {
		return f, finalError{err}
	}
	o.explainExcludes(listLocal)
	o.watchParts(f, own)
	return f, nil
}

// A lister returns the paths of the entries in some directories. A missing directory counts as empty.
type lister func(dirs []string) ([]string, error)

func listLocal(dirs []string) ([]string, error) {
	var out []string
	for _, dir := range dirs {
		if info, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ELOOP) || err == nil && !info.IsDir() {
			continue
		}
		entries, err := os.ReadDir(dir)
		if err != nil && !errors.Is(err, syscall.ENOTDIR) {
			return nil, err
		}
		for _, e := range entries {
			out = append(out, path.Join(dir, e.Name()))
		}
	}
	return out, nil
}

// expand finds the paths that a pattern matches.
func expand(pattern string, list lister) ([]string, error) {
	elements := strings.Split(path.Clean("/"+pattern), "/")
	fixed := slices.IndexFunc(elements, rules.IsPattern)
	if fixed < 0 {
		fixed = len(elements) - 1
	}
	found := []string{path.Join("/", path.Join(elements[:fixed]...))}
	for _, element := range elements[fixed:] {
		all, err := list(found)
		if err != nil {
			return nil, fmt.Errorf("find the files of %s: %w", pattern, err)
		}
		if found = slices.DeleteFunc(all, func(p string) bool { return !rules.MatchName(element, path.Base(p)) }); len(found) == 0 {
			break
		}
	}
	return found, nil
}

// names returns the paths that FILES currently matches.
func (o *task) names(list lister) ([]string, error) {
	var names []string
	for _, entry := range o.Files {
		found := []string{path.Clean(entry)}
		if rules.IsPattern(entry) {
			var err error
			if found, err = expand(entry, list); err != nil {
				return nil, err
			}
			found = slices.DeleteFunc(found, o.neverRead)
			o.notePart(entry, len(found) > 0)
		} else if o.Host != "" && !rules.Excludes(o.Exclude, found[0]) { // watchParts cannot inspect another machine
			o.notePart(found[0], true)
		}
		switch {
		case len(found) == 0:
			o.found.notef("nothing matches %s", entry)
		case !slices.ContainsFunc(found, func(name string) bool { return !rules.Excludes(o.Exclude, name) }):
			o.found.notef("EXCLUDE leaves out all of %s", entry)
		}
		names = append(names, found...)
	}
	if len(names) == 0 {
		return nil, finalError{fmt.Errorf("nothing matches FILES=%s: check the patterns, and whether the file systems are mounted", rules.JoinPaths(o.Files))}
	}
	return names, nil
}

// neverRead reports whether a path is the daemon's state or a store. Naming such a path is an error, but a pattern just
// skips it.
func (o *task) neverRead(name string) bool {
	return o.Host == "" && slices.ContainsFunc(append([]string{o.State, o.Store}, o.Kept...), func(dir string) bool {
		return path.IsAbs(dir) && cluster.Below(name, dir)
	})
}

// explainExcludes reports the patterns that probably do not do what was intended. Cluster files and earlier versions
// accept them.
func (o *task) explainExcludes(list lister) {
	for _, e := range o.Exclude {
		switch {
		case rules.CheckExclude(e) != nil:
			o.found.notef("EXCLUDE %s was taken as %s", e, path.Clean("/"+e))
		case strings.Contains(e, "**") && path.IsAbs(e):
			o.found.notef("in EXCLUDE %s, ** matches one name only", e)
		case strings.Contains(e, " ") && path.IsAbs(e):
			if found, err := expand(e, list); err == nil && len(found) == 0 {
				o.found.notef("nothing matches EXCLUDE %q (commas separate several patterns)", e)
			}
		}
	}
}

// mostParts is the maximum number of paths in an image's record.
const mostParts = 300

// notePart records whether a part of the job has any content. The totals would not show that a small part is gone.
func (o *task) notePart(part string, filled bool) {
	b := o.About.Baseline
	switch {
	case b == nil || slices.Contains(b.Filled, part) || slices.Contains(b.Emptied, part):
	case filled && len(b.Filled) < mostParts:
		b.Filled = append(b.Filled, part)
	case !filled && slices.Contains(o.watched, part):
		b.Emptied = append(b.Emptied, part)
	}
}

// watchParts inspects the named paths, and the mounts that belong or used to belong to the job.
func (o *task) watchParts(f archive.Files, disks []string) {
	read := func(dir string) bool {
		below := func(outer string) bool { return cluster.Below(dir, outer) }
		return slices.ContainsFunc(f.Names, below) && !slices.ContainsFunc(f.Without, below) && !rules.Excludes(f.Exclude, dir+"/x")
	}
	// Any kind of mount at, above or directly below a named path holds the job's data. Further down only disks count,
	// because containers and users mount things there all the time.
	named := func(point string) bool {
		return len(o.Files) > 0 && slices.ContainsFunc(f.Names, func(name string) bool {
			return cluster.Below(name, point) || path.Dir(point) == path.Clean(name) && read(point)
		})
	}
	for _, name := range o.Files {
		if name = path.Clean(name); !rules.IsPattern(name) && read(name) {
			o.notePart(name, !vacant(name))
		}
	}
	steady, all := steadyMounts(o.Shared)
	for _, point := range steady {
		passing := point == "/mnt" || cluster.Below(point, "/media") || cluster.Below(point, "/run")
		if point != "/" && (named(point) || !passing && slices.Contains(disks, point) && read(point)) {
			o.notePart(rules.Mounted+point, true)
		}
	}
	for _, part := range o.watched {
		if point, ok := strings.CutPrefix(part, rules.Mounted); ok && !all[point] && (named(point) || read(point)) {
			o.notePart(part, false)
		}
	}
}

// vacant reports whether a path has no file with content. A large tree is assumed to have one.
func vacant(name string) bool {
	const most = 100
	empty, seen := true, 0
	_ = filepath.WalkDir(name+"/.", func(_ string, entry fs.DirEntry, err error) error {
		var info fs.FileInfo
		if err != nil { // the path is a file, or tar will report it
			info, err = os.Stat(name)
			empty = err == nil && info.Mode().IsRegular() && info.Size() == 0
			return fs.SkipAll
		}
		if !entry.IsDir() {
			info, err = entry.Info()
			empty = err == nil && info.Mode().IsRegular() && info.Size() == 0
		}
		if seen++; seen > most || !empty {
			empty = false
			return fs.SkipAll
		}
		return nil
	})
	return empty
}
