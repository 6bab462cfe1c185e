package pgserver

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/safepath"
)

// Settings are a server's configured parameters. Those that have their default are missing.
type Settings map[string]string

// AlteredFile is the file in the data directory that ALTER SYSTEM writes.
const AlteredFile = "postgresql.auto.conf"

const (
	maxIncludeDepth = 10 // as in PostgreSQL
	maxFileSize     = 1 << 20
)

var (
	settingLine = regexp.MustCompile(`^[ \t]*([A-Za-z_][\w.]*)[ \t]*=?[ \t]*(?:'((?:[^'\\\n]|\\.|'')*)'|([^\s#']+))`)
	option      = regexp.MustCompile(`(?:^|\s)(?:(?:-c\s*|--)["']?([\w-]+)=|-p\s*)["']?([^\s"']*)`)
	listItem    = regexp.MustCompile(`"((?:[^"]|"")*)"|[^,\s](?:[^,]*[^,\s])?`)
	unescape    = strings.NewReplacer(`''`, `'`, `\'`, `'`, `\\`, `\`)
)

// A Configuration is what a server's files say.
type Configuration struct {
	File string `json:"file"` // postgresql.conf
	// Settings are those of that file, of the one that ALTER SYSTEM writes, and of all that they include.
	Settings Settings `json:"settings"`
	// AgentDirectory is the directory of the agent pgsql, if the main file includes files from it.
	AgentDirectory string `json:"agent_directory,omitempty"`

	sources map[string]string // the file of each setting
}

// A parser reads files in the server's order. It stops at the first that it cannot read, because the server does too.
type parser struct {
	*reader
	Configuration
	included []string // by the first file itself
}

func newParser(of func() rights) *parser {
	return &parser{reader: newReader(of), Settings: Settings{}, sources: map[string]string{}}
}

// readConfiguration reads the files itself, because `postgres -C` fails without a data directory. After an error it
// returns the settings up to there.
func (l Layout) readConfiguration(file string) (Configuration, error) {
	p := newParser(l.rights)
	p.File = file
	err := p.parseFile(file, 0)
	for _, dir := range []string{l.Defined["tmpdir"], agentTmp, filepath.Join(l.Work(), "agent")} {
		if l.Pgsql && p.AgentDirectory == "" && dir != "" && slices.ContainsFunc(p.included, func(path string) bool { return strings.HasPrefix(path, dir+"/") }) {
			p.AgentDirectory = dir
		}
	}
	if err == nil {
		err = p.parseFile(l.Dir().file(AlteredFile), 0)
	}
	return p.Configuration, err
}

// withOptions returns the settings as a server's options overrule them.
func (s Settings) withOptions(options string) Settings {
	all, given := Settings{}, optionSettings(options)
	if _, ok := given["primary_conninfo"]; ok { // the only one whose value has several words
		_, rest, _ := strings.Cut(options, "primary_conninfo=")
		given["primary_conninfo"], _, _ = strings.Cut(strings.TrimLeft(strings.ReplaceAll(rest, `"`, `'`), `'`), `'`)
	}
	maps.Copy(all, s)
	maps.Copy(all, given)
	return all
}

// SourceOf returns the file whose value of a setting counts, or the main file if none has it. It returns "" if an
// option overrides the files.
func (l Layout) SourceOf(setting string) string {
	if _, given := optionSettings(l.Options)[setting]; given {
		return ""
	}
	return cmp.Or(l.Files.sources[setting], l.Config)
}

// parseFile skips a missing file. A copy has none before it is made, and the server names any other itself.
func (p *parser) parseFile(path string, depth int) error {
	if depth > maxIncludeDepth {
		return fmt.Errorf("read %s: the includes are nested more than %d deep", path, maxIncludeDepth)
	}
	text, err := p.read(path)
	if err != nil {
		return unlessMissing(err)
	}
	return p.parse(path, text, depth)
}

func unlessMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return nil
	}
	return err
}

func (p *parser) parse(path, text string, depth int) error {
	for name, value := range settingsIn(text) {
		if !p.deadline.IsZero() && time.Now().After(p.deadline) {
			return fmt.Errorf("read %s: %w", path, ErrNoAnswer)
		}
		if name != "include" && name != "include_if_exists" && name != "include_dir" {
			p.Settings[name], p.sources[name] = value, path
			continue
		}
		if !filepath.IsAbs(value) {
			value = filepath.Join(filepath.Dir(path), value)
		}
		if depth == 0 {
			p.included = append(p.included, value)
		}
		parse := p.parseFile
		if name == "include_dir" {
			parse = p.parseDirectory
		}
		// For the server, a file that it may not open does not exist.
		if err := parse(value, depth+1); err != nil && (name != "include_if_exists" || !errors.Is(err, fs.ErrPermission)) {
			return err
		}
	}
	return nil
}

func (p *parser) parseDirectory(dir string, depth int) error {
	entries, err := p.list(dir)
	if err != nil {
		return unlessMissing(err)
	}
	slices.SortFunc(entries, func(a, b fs.DirEntry) int { return strings.Compare(a.Name(), b.Name()) })
	for _, e := range entries {
		if name := e.Name(); strings.HasSuffix(name, ".conf") && name[0] != '.' && !e.IsDir() {
			if err := p.parseFile(filepath.Join(dir, name), depth); err != nil {
				return err
			}
		}
	}
	return nil
}

// settingsIn yields the names and values in the text of one file.
func settingsIn(text string) iter.Seq2[string, string] {
	return func(yield func(name, value string) bool) {
		for line := range strings.Lines(text) {
			if m := settingLine.FindStringSubmatch(line); m != nil && !yield(strings.ToLower(m[1]), unescape.Replace(m[2])+m[3]) {
				return
			}
		}
	}
}

// optionSettings returns the settings among a server's options.
func optionSettings(options string) Settings {
	s := Settings{}
	for _, m := range option.FindAllStringSubmatch(options, -1) {
		name := cmp.Or(strings.ReplaceAll(m[1], "-", "_"), "port")
		s[name] = m[2]
	}
	return s
}

// splitList reads a list of paths as the server does. ALTER SYSTEM puts each into double quotes.
func splitList(value string) (items []string) {
	for _, m := range listItem.FindAllStringSubmatch(value, -1) {
		if strings.HasPrefix(m[0], `"`) {
			m[0] = strings.ReplaceAll(m[1], `""`, `"`)
		}
		items = append(items, m[0])
	}
	return items
}

// connectionValue returns a plain value of a connection string, or "".
func connectionValue(conninfo, key string) (value string) {
	for word := range strings.FieldsSeq(conninfo) {
		if v, ok := strings.CutPrefix(word, key+"="); ok {
			value = strings.Trim(v, "'")
		}
	}
	return value
}

func syncFile(path string) error {
	f, err := safepath.OpenRegular(path)
	if err != nil {
		return err
	}
	defer f.Close()
	return f.Sync()
}

// readFile reads a file of a fixed name that the database's user controls, so it neither opens a device nor reads without
// end. It has root's rights, because a wrong owner or mode must not hide the server's role. Other names need a reader.
func readFile(path string) (string, error) {
	f, err := safepath.OpenRegular(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxFileSize))
	return string(text), err
}
