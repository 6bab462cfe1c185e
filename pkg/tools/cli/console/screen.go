package console

import (
	"bytes"
	"io"
	"regexp"
	"strings"
	"unicode/utf8"
)

// A Screen is a terminal that people read: long lines wrap between words, and bad news is coloured. Output to a pipe or
// a file never goes through one, so that scripts get whole lines.
type Screen struct {
	to      io.Writer
	columns int
	Colour  bool
	// Prompts means that a newline may never come, so output is shown at once. Otherwise a line is buffered until it is
	// complete, because tables are written in pieces.
	Prompts bool
	open    []byte  // the incomplete line
	Before  *Screen // is flushed before this screen shows anything
}

// narrowest is the fewest columns for which lines are broken.
const narrowest = 30

// NewScreen makes the screen for a terminal of that many columns.
func NewScreen(to io.Writer, columns int, colour bool) *Screen {
	return &Screen{to: to, columns: max(columns, narrowest), Colour: colour}
}

// Coloured reports whether to use colours on the terminal.
func Coloured(getenv func(string) string) bool {
	term := getenv("TERM")
	return getenv("NO_COLOR") == "" && //nolint:misspell // its name, by the convention
		term != "" && term != "dumb"
}

func (s *Screen) Write(p []byte) (int, error) {
	if s.Before != nil {
		if err := s.Before.Flush(); err != nil {
			return 0, err
		}
	}
	if bytes.ContainsAny(p, "\r\x1b") { // a line that is updated in place
		if err := s.Flush(); err != nil {
			return 0, err
		}
		return s.to.Write(p)
	}
	s.open = append(s.open, p...)
	if end := bytes.LastIndexByte(s.open, '\n'); end >= 0 {
		whole := string(s.open[:end])
		s.open = append(s.open[:0], s.open[end+1:]...)
		if _, err := io.WriteString(s.to, s.lines(whole)+"\n"); err != nil {
			return 0, err
		}
	}
	if s.Prompts {
		if err := s.Flush(); err != nil {
			return 0, err
		}
	}
	return len(p), nil
}

// Flush writes the incomplete line.
func (s *Screen) Flush() error {
	if len(s.open) == 0 {
		return nil
	}
	text := s.lines(string(s.open))
	s.open = s.open[:0]
	_, err := io.WriteString(s.to, text)
	return err
}

func (s *Screen) lines(text string) string {
	var out []string
	for line := range strings.SplitSeq(text, "\n") {
		out = append(out, BreakLine(line, s.columns-1)...) // a full last column makes some terminals add an empty line
	}
	text = strings.Join(out, "\n")
	if s.Colour {
		text = Colours(text)
	}
	return text
}

const (
	Red    = "\x1b[31m"
	Yellow = "\x1b[33m"
	Normal = "\x1b[0m"
)

var badNews = regexp.MustCompile(`\b(?:ERROR|DOWN|FAILED|CRITICAL|WARNING|UNKNOWN)\b`)

// Colours highlights the words for states and findings that need attention.
func Colours(text string) string {
	return badNews.ReplaceAllStringFunc(text, func(word string) string {
		if word == "WARNING" || word == "UNKNOWN" {
			return Yellow + word + Normal
		}
		return Red + word + Normal
	})
}

var (
	// aCommand matches a line that a user may want to copy, other than a usage line or a table row. Such a line is not
	// wrapped.
	aCommand = regexp.MustCompile(`^\s*(?:[#$] )?(?:clmgr|systemctl|modprobe) [^\[|]*$|` +
		`^  (?:# .{1,76}$|echo \S+ >|d=\$\(mktemp |if test -e |mv \S*/|mkdir -p |mkfs\.|umount \S*/|sed -i |usermod -u |groupmod -g |ip address |chfs -|(?:apt-get|dnf|yum|zypper) install )`)
	// aMark matches a line prefix after which continuation lines are aligned: "ERROR: ", "fix: ", "- ".
	aMark = regexp.MustCompile(`^\s*(?:[^\s:]{1,12}:|[-*]) +`)
	aGap  = regexp.MustCompile(`\S {2,}`)
)

// IsCommand reports whether a line is a command that somebody may want to copy.
func IsCommand(line string) bool { return aCommand.MatchString(line) && !aGap.MatchString(line) }

// BreakLine wraps a long line between words, never within one. The rest is aligned with the last column of a table, or
// indented like the line.
func BreakLine(line string, width int) []string {
	if utf8.RuneCountInString(line) <= width || IsCommand(line) || strings.Contains(line, "\t") {
		return []string{line}
	}
	hang := hanging(line, width)
	indent := strings.Repeat(" ", hang)
	var out []string
	for runes := []rune(line); ; {
		cut := breakAt(runes, hang, width)
		if cut < 0 {
			return append(out, string(runes))
		}
		out = append(out, strings.TrimRight(string(runes[:cut]), " "))
		rest := strings.TrimLeft(string(runes[cut:]), " ")
		if rest == "" {
			return out
		}
		runes = []rune(indent + rest)
	}
}

// breakAt returns the last space that keeps the line within width, or the first space after an overlong word. It
// returns -1 if the line is not to be broken.
func breakAt(line []rune, from, width int) int {
	if len(line) <= width {
		return -1
	}
	for i := width; i > from; i-- {
		if line[i] == ' ' {
			return i
		}
	}
	for i := width; i < len(line); i++ {
		if line[i] == ' ' {
			return i
		}
	}
	return -1
}

// hanging returns the indent of a long line's continuation.
func hanging(line string, width int) int {
	column := -1
	for _, at := range aGap.FindAllStringIndex(line, -1) {
		if n := utf8.RuneCountInString(line[:at[1]]); n <= width*2/3 {
			column = n
		}
	}
	if column > 0 {
		return column
	}
	if mark := aMark.FindString(line); mark != "" {
		return utf8.RuneCountInString(mark)
	}
	if indent := len(line) - len(strings.TrimLeft(line, " ")); indent > 0 && indent <= width*2/3 {
		return indent
	}
	return 2
}

// WrapFor wraps a text unless a screen will do it.
func WrapFor(w io.Writer, text string, n int) []string {
	if _, ok := w.(*Screen); ok {
		return []string{strings.Join(strings.Fields(text), " ")}
	}
	return Wrap(text, n)
}
