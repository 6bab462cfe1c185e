package keepalived

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/tools/importer"
)

var includeKeywords = []string{"include", "includer", "includem", "includew", "includeb", "includea"}

const (
	maxIncludes = 2000
	configDir   = "/etc/keepalived"
)

// identity returns one name for all the paths of a file.
func identity(path string) string {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	if absolute, err := filepath.Abs(path); err == nil {
		return absolute
	}
	return path
}

func (r *reader) include(at position, pattern string) error {
	s := r.add(&statement{position: at, words: []string{"include", pattern}})
	paths, searched := r.find(at, pattern)
	switch {
	case len(paths) > 0:
		s.remark = "read from " + strings.Join(paths, ", ")
	case strings.ContainsAny(filepath.Base(pattern), "*?[") && isDirectory(filepath.Dir(searched)):
		s.remark = "no file matches " + searched
	default:
		s.problem = "there is no file " + searched + "; copy it there from the node, or remove the line"
	}
	for _, path := range paths {
		if slices.Contains(r.reading, identity(path)) {
			return at.errorf("%s includes itself", path)
		}
		in, err := importer.Read(path, nil)
		if err != nil {
			return at.errorf("%v", err)
		}
		if r.files, r.bytes = r.files+1, r.bytes+len(in.Text); r.files > maxIncludes || r.bytes > importer.MaxInput {
			return at.errorf("more than %d files or %d MiB are included", maxIncludes, importer.MaxInput>>20)
		}
		if err := r.file(in); err != nil {
			return err
		}
	}
	return nil
}

// find lists the files of an include, and says where it has looked. A file that was copied from a node has that node's
// /etc/keepalived around it, and this machine's own may belong to another node.
func (r *reader) find(at position, pattern string) (paths []string, searched string) {
	if !filepath.IsAbs(pattern) {
		return globIn(filepath.Dir(at.file), pattern)
	}
	rest, inConfigDir := strings.CutPrefix(pattern, configDir+"/")
	if !inConfigDir || strings.HasPrefix(identity(r.top), configDir+"/") {
		return globIn("/", pattern)
	}
	paths, searched = globIn(filepath.Dir(r.top), rest)
	if len(paths) == 0 && r.alone {
		if own, _ := globIn("/", pattern); len(own) > 0 {
			return own, pattern
		}
	}
	return paths, searched
}

var literal = strings.NewReplacer("*", `\*`, "?", `\?`, "[", `\[`, `\`, `\\`)

// globIn lists the regular files that match a pattern below a directory. As in a shell, * matches no leading dot.
func globIn(dir, pattern string) (paths []string, searched string) {
	for _, one := range alternatives(pattern) {
		matches, _ := filepath.Glob(filepath.Join(literal.Replace(dir), one)) // A malformed pattern matches nothing.
		for _, path := range matches {
			unseen := filepath.Base(path)[0] == '.' && filepath.Base(one)[0] != '.'
			if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() && !unseen {
				if path == "-" {
					path = "./-"
				}
				paths = append(paths, path)
			}
		}
	}
	return paths, filepath.Join(dir, pattern)
}

var innerBraces = regexp.MustCompile(`^(.*)\{([^{}]*,[^{}]*)\}(.*)$`)

// alternatives expands {a,b} in a pattern.
func alternatives(pattern string) []string {
	var done []string
	todo := []string{pattern}
	for round := 0; len(todo) > 0 && round < maxIncludes; round++ {
		next := todo[0]
		todo = todo[1:]
		if match := innerBraces.FindStringSubmatch(next); match != nil && len(todo) < maxIncludes {
			for choice := range strings.SplitSeq(match[2], ",") {
				todo = append(todo, match[1]+choice+match[3])
			}
		} else if !slices.Contains(done, next) {
			done = append(done, next)
		}
	}
	if len(todo) > 0 {
		return nil // A part of the files would pass for all of them.
	}
	return done
}

func isDirectory(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}
