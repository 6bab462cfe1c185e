package console

import (
	"bytes"
	"io"
	"regexp"
	"strings"
	"unicode/utf8"
)

// A Screen is a terminal that people read: long lines are broken between words, and what is bad news has a colour. Output to a pipe or a
// file never goes through one, so that scripts find whole lines.
type Screen struct {
	to      io.Writer
	columns int
	Colour  bool
	// prompts says that the end of a line may never come: what is written is shown at once. Otherwise a line is held until it is whole,
	// because tables are written in pieces.
	Prompts bool
	open    []byte  // the line that is not whole yet
	Before  *Screen // must have shown all it has, before this one shows something
}

// narrowest is the fewest columns for which lines are broken.
const narrowest = 30

// NewScreen makes the screen for a terminal of that many columns.
func NewScreen(to io.Writer, columns int, colour bool) *Screen {
	return &Screen{to: to, columns: max(columns, narrowest), Colour: colour}
}

// Coloured reports whether the terminal is to have colours at all.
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
	if bytes.ContainsAny(p, "\r\x1b") { // a line that is drawn over itself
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

// Flush shows what has no end yet.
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

// Colours marks the words for states and findings that need somebody.
func Colours(text string) string {
	return badNews.ReplaceAllStringFunc(text, func(word string) string {
		if word == "WARNING" || word == "UNKNOWN" {
			return Yellow + word + Normal
		}
		return Red + word + Normal
	})
}

var (
	// aCommand is a line that somebody may want to copy, and not a usage line or a row of a table: it stays in one piece.
	aCommand = regexp.MustCompile(`^\s*(?:[#$] )?(?:clmgr|systemctl|modprobe) [^\[|]*$|` +
		`^  (?:# .{1,76}$|echo \S+ >|d=\$\(mktemp |mkdir -p |mkfs\.|umount \S*/|sed -i |usermod -u |ip address |chfs -|(?:apt-get|dnf|yum|zypper) install )`)
	// aMark begins a line and is what the next ones stand below: "ERROR: ", "fix: ", "- ".
	aMark = regexp.MustCompile(`^\s*(?:[^\s:]{1,12}:|[-*]) +`)
	aGap  = regexp.MustCompile(`\S {2,}`)
)

// IsCommand reports whether a line is a command that somebody may want to copy.
func IsCommand(line string) bool { return aCommand.MatchString(line) && !aGap.MatchString(line) }

// BreakLine breaks a line that is too long between words, never within one. The rest stands below the last column of a table, or is
// indented as the line is.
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

// breakAt is the last blank at which a line is not too long, or the first one there is behind a word that is too long itself; -1: the line
// stays as it is.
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

// hanging is how far the second line of a long one is indented.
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
