package keepalived

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/tools/importer"
	"github.com/holdfast-ha/holdfast/pkg/util/redact"
)

// Limits on what parameters, loops and includes may expand to.
const (
	maxLines     = 50_000
	maxLine      = 4096 // keepalived's own is 1024
	maxRecursion = 64
)

// hidden takes the place of a parameter's value if its name marks a secret.
const hidden = "(secret)"

// A reader does what keepalived does before it parses a line: comments, @host conditions, parameters, loops and
// includes. It reads a file as one host does.
type reader struct {
	*parser
	top   string // the file that was named
	alone bool   // no other file was named
	host  string // keepalived's config-id; empty for a host that no condition names

	hosts      []string // those that the conditions name
	parameters map[string]string
	reading    []string // the files that are open, outermost first
	lines      int
	bytes      int
	files      int
	depth      int
}

// read parses a file as the given host, and lists the hosts that its conditions name.
func read(in importer.Input, host string, alone bool) (root *statement, hosts []string, err error) {
	r := &reader{parser: newParser(in.Name), top: in.Name, alone: alone, host: host,
		parameters: map[string]string{"_HASH": "#", "_BANG": "!"}}
	if host != "" {
		r.parameters["_INSTANCE"] = host
	}
	if err := r.file(in); err != nil {
		return nil, r.hosts, err
	}
	root, err = r.finish()
	return root, r.hosts, err
}

var definition = regexp.MustCompile(`(?s)^\$([A-Za-z_]\w*)=[ \t]*(.*)$`)

// continued matches the first line of a definition that has several.
var continued = regexp.MustCompile(`^(@\S+\s+)?\$[A-Za-z_]\w*=.*\\$`)

func (r *reader) file(in importer.Input) error {
	r.reading = append(r.reading, identity(in.Name))
	defer func() { r.reading = r.reading[:len(r.reading)-1] }()
	at := position{file: in.Name}
	var body []string // of a definition that is not complete yet
	var start position
	for raw := range strings.Lines(string(in.Text) + "\n\n") {
		at.line++
		line := uncomment(strings.TrimSuffix(raw, "\n"))
		if len(body) == 0 {
			start = at
		}
		if more := strings.HasSuffix(line, `\`); more && (len(body) > 0 || continued.MatchString(line)) {
			body = append(body, strings.TrimSpace(strings.TrimSuffix(line, `\`)))
			continue
		}
		if len(body) > 0 {
			line, body = strings.Join(append(body, line), "\n"), nil
		}
		if err := r.expand(start, line); err != nil {
			return err
		}
	}
	return nil
}

// expand processes one line, or a whole definition.
func (r *reader) expand(at position, line string) error {
	if line = strings.TrimSpace(line); line == "" || line == `\` {
		return nil
	}
	r.depth++
	defer func() { r.depth-- }()
	r.lines, r.bytes = r.lines+1, r.bytes+len(line)
	switch {
	case r.depth > maxRecursion:
		return at.errorf("parameters or includes are nested more than %d deep; does a parameter contain itself?", maxRecursion)
	case r.lines > maxLines || r.count > maxLines || r.bytes > importer.MaxInput:
		return at.errorf("the configuration has more than %d lines or %d MiB when it is expanded", maxLines, importer.MaxInput>>20)
	case line[0] == '@':
		return r.conditional(at, line)
	}
	if match := definition.FindStringSubmatch(line); match != nil {
		r.define(at, match[1], match[2])
		return nil
	}
	if len(line) > maxLine {
		return at.errorf("the line is longer than %d bytes, which keepalived cannot read", maxLine)
	}
	if line[0] == '~' {
		return r.loop(at, line)
	}
	if replaced, changed := r.substitute(at, line); changed {
		return r.expandAll(at, replaced)
	}
	if words, _ := split(line); len(words) == 2 && slices.Contains(includeKeywords, words[0]) {
		return r.include(at, words[1])
	}
	return r.line(at, line)
}

func (r *reader) expandAll(at position, lines string) error {
	for line := range strings.Lines(lines) {
		if err := r.expand(at, line); err != nil {
			return err
		}
	}
	return nil
}

var hostCondition = regexp.MustCompile(`(?s)^@(\^?)([\w.-]+)[ \t]+(.*)$`)

func (r *reader) conditional(at position, line string) error {
	match := hostCondition.FindStringSubmatch(line)
	if match == nil {
		return r.line(at, line) // Some templates write @NAME@.
	}
	if !slices.Contains(r.hosts, match[2]) {
		if r.hosts = append(r.hosts, match[2]); len(r.hosts) > maxNodes {
			return at.errorf("the conditions name more than %d hosts, which is the limit for a cluster", maxNodes)
		}
	}
	if (match[2] == r.host) == (match[1] == "^") {
		return nil
	}
	return r.expand(at, match[3])
}

func (r *reader) define(at position, name, value string) {
	if redact.Name(name) && !strings.Contains(value, "\n") {
		value = hidden
	}
	r.parameters[name] = value
	r.add(&statement{position: at, words: []string{"parameter", name}, remark: "its value is written where it is used"})
}

var reference = regexp.MustCompile(`\$(?:\{([A-Za-z_]\w*)\}|([A-Za-z_]\w*)([ \t,)]|$))`)

// substitute replaces the parameters that are defined, once. It stops when the line has become too long anyway.
func (r *reader) substitute(at position, line string) (replaced string, changed bool) {
	size := 0
	replaced = reference.ReplaceAllStringFunc(line, func(text string) string {
		match := reference.FindStringSubmatch(text)
		name := match[1] + match[2]
		value, defined := r.parameters[name]
		if !defined && name == "_PWD" {
			value, defined = filepath.Dir(identity(at.file)), true
		}
		if !defined || size > maxLine || strings.Contains(value, "\n") && (match[3] != "" || !strings.HasSuffix(line, text)) {
			return text
		}
		size, changed = size+len(value), true
		return value + match[3]
	})
	return replaced, changed
}
