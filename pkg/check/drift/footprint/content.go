package footprint

import (
	"bytes"
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/platform/safepath"
	"github.com/holdfast-ha/holdfast/pkg/platform/shellscript"
)

const (
	maxText     = 1 << 20
	maxHashed   = 256 << 20 // of a larger file, the size and the start count
	headSize    = 4096
	maxMentions = 200
	self, other = "\x00", "\x01" // in place of the members' names
	// A file may change again within one tick of its clock, and keep its stamp.
	settled = 2 * time.Second
)

// content is what is known of a file with that stamp.
type content struct {
	stamp
	form         drift.Form
	whole, lines string // digests of all bytes, and without comments
	anonymous    string
	outline      drift.Outline
	pemFile
	since int64 // when it got this content
	// A text may name other files, and name this node and no other.
	mentions  []string
	listings  []listing
	namesSelf bool
	words     words
	locales   string              // of their archive only
	hosts     map[string][]string // of the table of hosts only
	// A program may be a script, which runs others.
	runnable bool
	parsed   *atomic.Pointer[shellscript.Script]

	used time.Time
}

// script parses a text as a shell script, once.
func (c *content) script(l *Look, e *entry) *shellscript.Script {
	if c.parsed.Load() == nil {
		text, _ := l.text(e) // one that has just gone names nothing
		c.parsed.Store(new(shellscript.Read(text)))
	}
	return c.parsed.Load()
}

// describe returns an entry as a file of that role, without its access.
func (l *Look) describe(path string, role drift.Role) drift.File {
	f, e := drift.File{Path: path, Role: role}, l.at(path)
	if role != drift.Output {
		f.Changed = max(e.changed, e.linked)
	}
	switch f.Link = e.link; {
	case e.link && e.place == away:
		f.Form, f.Digest = formAway, l.digest([]byte(e.real))
	case e.link && !e.exists:
		f.Form = formDangling
	case !e.exists:
		f.Changed = l.at(filepath.Dir(path)).changed
	case e.is(unix.S_IFDIR):
		f.Form = formDirectory
	case !e.is(unix.S_IFREG):
		f.Form = formSpecial
	case role == drift.Output:
		f.Form = formFile
	default:
		c := l.content(e)
		f.Changed = max(c.since, e.linked)
		if f.Form, f.Digest = c.form, c.whole; c.lines != "" && (role == drift.Config || below(path, "/etc")) {
			f.Digest, f.Anonymous, f.Outline = c.lines, c.anonymous, c.outline
		}
	}
	return f
}

func (l *Look) content(e *entry) content {
	l.m.mu.Lock()
	old := l.m.contents[e.real]
	if old != nil && old.stamp == e.stamp {
		old.used = l.now
		defer l.m.mu.Unlock()
		return *old
	}
	l.m.mu.Unlock()
	c, err := l.read(e)
	if err != nil {
		return content{form: formUnread}
	}
	if c.since, c.parsed = e.changed, new(atomic.Pointer[shellscript.Script]); old != nil && cmp.Or(old.lines, old.whole) == cmp.Or(c.lines, c.whole) {
		c.since = old.since
	}
	if c.stamp, c.used = e.stamp, l.now; l.now.Sub(time.Unix(0, e.changed)).Abs() > settled {
		l.m.mu.Lock()
		defer l.m.mu.Unlock()
		l.m.contents[e.real] = new(c)
	}
	return c
}

func (l *Look) read(e *entry) (c content, err error) {
	if e.is(unix.S_IFDIR) { // a file that comes or goes changes the configuration as much as an edit
		names := slices.DeleteFunc(l.names(e), func(name string) bool { return isLeftover(name) || document.MatchString("/"+name) })
		return content{form: formDirectory, lines: l.digest([]byte(strings.Join(names, "/")))}, nil
	}
	f, err := safepath.Open(l.m.Root+e.real, os.O_RDONLY)
	if err != nil {
		return c, err
	}
	defer f.Close()
	if info, err := f.Stat(); err != nil || !info.Mode().IsRegular() {
		return c, errors.Join(err, os.ErrInvalid)
	}
	head, err := io.ReadAll(io.LimitReader(f, headSize))
	if err != nil {
		return c, err
	}
	c.runnable = looksRunnable(head)
	if c.form = formOf(head); c.form == formText && e.size <= maxText {
		text, err := io.ReadAll(io.MultiReader(bytes.NewReader(head), io.LimitReader(f, maxText)))
		if l.readText(&c, text); e.real == l.at(hostsFile).real {
			c.hosts = hostsIn(text)
		}
		return c, err
	}
	if e.real == l.at(localeArchive).real {
		c.locales = localesIn(f)
	}
	h := hmac.New(sha256.New, []byte(l.site.Key))
	fmt.Fprintf(h, "%d %s", e.size, head)
	if e.size <= maxHashed {
		_, err = io.Copy(h, io.LimitReader(f, maxHashed))
	}
	c.whole = hex.EncodeToString(h.Sum(nil)[:12])
	return c, err
}

var mention = regexp.MustCompile(`(?:^|[\s"'=>(]|\w:)(/[\w@+.-]+/[\w@+./-]+)`)

func (l *Look) readText(c *content, text []byte) {
	lines := withoutComments(text)
	anonymous := l.anonymous(lines)
	c.whole, c.lines, c.anonymous = l.digest(text), l.digest(lines), l.digest(anonymous)
	var isPEM bool
	if c.pemFile, isPEM = parsePEM(text); isPEM {
		c.form = formPEM
		return
	}
	for _, m := range mention.FindAllSubmatchIndex(lines, maxMentions) {
		path := filepath.Clean(string(lines[m[2]:m[3]]))
		c.mentions = append(c.mentions, path)
		if pattern := patternAt(lines[:m[2]], lines[m[3]:]); pattern != "" {
			c.listings = append(c.listings, listing{path, pattern})
		}
	}
	c.outline = l.outlineOf(lines)
	c.words = wordsIn(lines)
	c.namesSelf = bytes.Contains(anonymous, []byte(self)) && !bytes.Contains(anonymous, []byte(other))
}

func (l *Look) digest(b []byte) string {
	h := hmac.New(sha256.New, []byte(l.site.Key))
	h.Write(b)
	return hex.EncodeToString(h.Sum(nil)[:12])
}

func formOf(head []byte) drift.Form {
	switch {
	case len(head) == 0:
		return formEmpty
	case bytes.HasPrefix(head, []byte("\x7fELF")):
		return formProgram
	case slices.ContainsFunc(head, func(b byte) bool { return b < '\a' }):
		return formBinary
	}
	return formText
}

// withoutComments drops empty lines, lines of comment, and indentation. It keeps the line that names an interpreter.
func withoutComments(text []byte) []byte {
	out := make([]byte, 0, len(text))
	first := true
	for line := range bytes.Lines(text) {
		interpreter := first && bytes.HasPrefix(line, []byte("#!"))
		first = false
		line = bytes.Trim(line, " \t\n") // a carriage return breaks scripts, so it counts
		comment := bytes.HasPrefix(line, []byte("#")) || bytes.HasPrefix(line, []byte("//")) ||
			bytes.HasPrefix(line, []byte(";")) && len(bytes.Trim(line, ";")) > 0
		if len(line) > 0 && (!comment || interpreter) {
			out = append(append(out, line...), '\n')
		}
	}
	return out
}

// hostWord matches a host's name without its domain, or an IPv4 address; colonWord an IPv6 address.
var hostWord, colonWord = regexp.MustCompile(`[[:alnum:]][[:alnum:]-]*(\.[0-9]+)*`), regexp.MustCompile(`[[:xdigit:]]*:[[:xdigit:]]*:[[:xdigit:]:]*`)

// anonymous makes the files of two nodes equal if each names itself, or the other, where the other does.
func (l *Look) anonymous(text []byte) []byte {
	return l.replaceMembers(text, func(_ []byte, whose string) string { return whose })
}

// replaceMembers replaces the members' names and addresses. whose is self or other.
func (l *Look) replaceMembers(text []byte, with func(word []byte, whose string) string) []byte {
	replace := func(word []byte) []byte {
		switch {
		case slices.Contains(l.site.Own, string(word)):
			return []byte(with(word, self))
		case slices.Contains(l.site.Others, string(word)):
			return []byte(with(word, other))
		}
		return word
	}
	return hostWord.ReplaceAllFunc(colonWord.ReplaceAllFunc(text, replace), replace)
}
