package archive

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/model/backup"
)

// Files is a source: files and directories, read by GNU tar with their owners, modes, ACLs, extended attributes, capabilities, holes and hard links.
// A file that changes or vanishes while it is read is counted in the Report. One that cannot be read fails the backup, and so does a source without any
// file.
type Files struct {
	Program string   // GNU tar; "tar" if empty
	Root    string   // an absolute path. The names in the image are relative to it
	Names   []string // below Root; all if empty. For a symbolic link, the target directory is read too
	Exclude []string // patterns: those with a slash are paths below Root, others are names in any directory
	Without []string // absolute paths of directories that are never read, even if a link leads to them. They are empty in the image
	OneFS   bool     // skip file systems mounted below Root and Names
	// Skipped is called for each file system that OneFS skipped and that no pattern excludes. It may be nil.
	Skipped func(dir string)
}

// resolved follows the symbolic links of the names, because an image of a link alone would have no files. It also finds each name under which a directory
// of Without would be read.
func (f Files) resolved() (names, empty []string, err error) {
	root, err := filepath.EvalSymlinks(f.Root)
	if err != nil {
		return nil, nil, err
	}
	names = []string{"."}
	if len(f.Names) > 0 {
		names = nil
	}
	for _, n := range f.Names {
		names = append(names, inArchive(n))
		full := filepath.Join(f.Root, n)
		if info, err := os.Lstat(full); err != nil || info.Mode()&fs.ModeSymlink == 0 {
			continue // tar reports what is missing
		}
		target, err := filepath.EvalSymlinks(full)
		if err != nil {
			return nil, nil, err
		}
		below, err := filepath.Rel(root, target)
		if err != nil || !filepath.IsLocal(below) {
			return nil, nil, fmt.Errorf("%s is a symbolic link to %s, which is outside of %s", full, target, f.Root)
		}
		names = append(names, inArchive(below))
	}
	if !f.OneFS { // with OneFS, a name below another is a separate file system
		names = outermost(names)
	}
	for _, dir := range f.Without {
		if dir, err = filepath.EvalSymlinks(dir); err != nil {
			return nil, nil, err
		}
		for _, n := range append([]string{"."}, names...) {
			there, err := filepath.EvalSymlinks(filepath.Join(f.Root, n))
			if err != nil {
				continue // tar reports what is missing
			}
			if below, err := filepath.Rel(there, dir); err == nil && filepath.IsLocal(below) {
				empty = append(empty, inArchive(path.Join(n, below)))
			}
			if below, err := filepath.Rel(dir, there); err == nil && filepath.IsLocal(below) && !f.OneFS {
				return nil, nil, fmt.Errorf("%s cannot be backed up, because it is in %s", path.Join(f.Root, n), dir)
			}
		}
	}
	slices.Sort(empty)
	return names, slices.Compact(empty), nil
}

// outermost drops names that are below others, because tar would store their files twice.
func outermost(names []string) []string {
	var out []string
	given := map[string]bool{}
	for _, n := range names {
		given[n] = true
	}
	taken := map[string]bool{}
	for _, n := range names {
		inner := taken[n]
		for i := range len(n) {
			inner = inner || n[i] == '/' && given[n[:i]]
		}
		if taken[n] = true; !inner {
			out = append(out, n)
		}
	}
	return out
}

// excludeArgs returns the arguments that make tar exclude the same files as backup.Excludes. By default, tar's * would
// match slashes.
func excludeArgs(patterns []string) []string {
	args := []string{"--no-wildcards-match-slash"}
	for _, p := range patterns {
		spellings := []string{p}
		if backup.IsPattern(p) {
			spellings = append(spellings, literally(p))
		}
		for _, s := range spellings {
			if strings.Contains(s, "/") {
				args = append(args, "--anchored", "--exclude="+inArchive(s))
			} else { // the slash keeps .* from matching the dot that starts every name
				args = append(args, "--no-anchored", "--exclude=*/"+s)
			}
		}
	}
	return args
}

// excludes returns the patterns, and repeats them for the targets of named links, because tar reads those files under
// the target's name.
func (f Files) excludes() []string {
	patterns := slices.Clone(f.Exclude)
	root, _ := filepath.EvalSymlinks(f.Root) // resolved has reported an error
	for _, e := range f.Exclude {
		for _, n := range f.Names {
			if !strings.Contains(e, "/") || !backup.Overlaps(e, n) {
				continue
			}
			rest, depth := strings.Split(inArchive(e), "/"), strings.Count(inArchive(n), "/")+1
			if info, err := os.Lstat(filepath.Join(f.Root, n)); err != nil || info.Mode()&fs.ModeSymlink == 0 || len(rest) <= depth {
				continue
			}
			target, _ := filepath.EvalSymlinks(filepath.Join(f.Root, n))
			if below, err := filepath.Rel(root, target); err == nil {
				patterns = append(patterns, path.Join("/", literally(below), path.Join(rest[depth:]...)))
			}
		}
	}
	return patterns
}

// noteSkipped reports the file systems that tar did not enter.
func (f Files) noteSkipped(names, empty []string, output *Output) {
	output.Lines()
	for _, quoted := range output.skipped {
		name, err := strconv.Unquote(`"` + strings.NewReplacer(`\\`, `\\`, `\:`, ":", `"`, `\"`).Replace(quoted) + `"`)
		if err != nil {
			name = quoted
		}
		if name = inArchive(name); !slices.Contains(names, name) && !slices.Contains(empty, name) && !backup.Excludes(f.Exclude, name+"/*") {
			f.Skipped(name[1:])
		}
	}
}

// literally returns a pattern that matches only this path.
func literally(path string) string {
	return strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`).Replace(path)
}

// Command returns the command that reads the files. ACLs and security labels are stored as extended attributes. With
// their own options, tar would store them twice and take a third longer for small files. Times are stored in seconds,
// as tar does by default, because fractions would need another kilobyte for each file. A time before 1970 or after 2242
// becomes 1970.
func (f Files) Command() (Command, error) { return f.command(false) }

// manyNames is the maximum number of names passed to tar as arguments. A pattern can match more than fit on a command
// line.
const manyNames = 256

func (f Files) command(here bool) (Command, error) {
	if !path.IsAbs(f.Root) {
		return Command{}, fmt.Errorf("%q must be an absolute path", f.Root)
	}
	names, empty, err := f.resolved()
	if err != nil {
		return Command{}, err
	}
	args := strings.Fields("--create --file=- --no-unquote --format=posix --numeric-owner --sparse --xattrs --sort=name --blocking-factor=128 " +
		"--pax-option=delete=atime,delete=ctime,delete=mtime --warning=no-file-ignored")
	if f.OneFS {
		// tar reports what it skips only in verbose mode.
		args = append(args, "--one-file-system", "--verbose", "--index-file=/dev/null", "--warning=xdev")
	}
	args = append(args, excludeArgs(f.excludes())...)
	for _, dir := range empty {
		args = append(args, "--anchored", "--exclude="+literally(dir)+"/*")
	}
	args = append(args, "--directory="+f.Root)
	c := Command{Path: cmp.Or(f.Program, "tar"), Args: append(args, names...), Watch: here}
	if here && len(names) > manyNames {
		c.Args, c.Input = append(slices.Clip(args), "--null", "--files-from=-"), strings.Join(names, "\x00")+"\x00"
	}
	c.Judge = func(status int, output *Output) (catalog.Report, error) {
		if f.Skipped != nil {
			f.noteSkipped(names, empty, output)
		}
		return judgeTar(status, output)
	}
	return c, nil
}

// inArchive returns the name in the archive of a path below the root.
func inArchive(name string) string {
	if name = path.Clean("/" + name); name == "/" {
		return "."
	}
	return "." + name
}

// judgeTar accepts status 1, which means that files changed while they were read but the image is still complete.
func judgeTar(status int, output *Output) (catalog.Report, error) {
	first, _ := output.Lines()
	if status > 1 || status == 1 && output.Changed() == 0 {
		return catalog.Report{}, fmt.Errorf("tar has failed with exit status %d%s", status, output.Tail())
	}
	return catalog.Report{Changed: output.Changed(), Messages: first}, nil
}

// Stream runs GNU tar.
func (f Files) Stream(ctx context.Context, w io.Writer) (catalog.Report, error) {
	c, err := f.command(true)
	if err != nil {
		return catalog.Report{}, err
	}
	return c.Stream(ctx, w)
}

// extractArgs make tar restore everything. Without --xattrs-include, tar skips capabilities and ACLs. With --acls, it
// removes the ACLs that are stored as attributes.
var extractArgs = []string{"--same-permissions", "--same-owner", "--numeric-owner", "--xattrs", "--xattrs-include=*"}
