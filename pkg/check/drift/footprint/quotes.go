package footprint

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/platform/shellscript"
	"github.com/holdfast-ha/holdfast/pkg/util/redact"
)

// A program that refuses a file often quotes it, and everybody can read a warning. So a report loses what it has from
// a file that not every user may read.

const (
	maxQuotable = 2000 // files that are read for one report
	leastLine   = 8    // a shorter line of a file may be in any sentence
	leastPart   = 4    // of a word that a program has cut short
)

var (
	pathInText, placeInText = drift.PathInText, drift.PlaceInText

	wordInText  = regexp.MustCompile("[^\\s\"'`.,;:=()\\[\\]<>{}]+")
	settingName = regexp.MustCompile(`^[A-Za-z_.-]+\s*[=:]$`)
	nameOfValue = regexp.MustCompile(`^["']?[\w.-]+["']?[ \t]*[ \t=:]`)
	valueInText = regexp.MustCompile(`[^\s"';]+`)
	// partOfQuote matches the place of an error, or else a word.
	partOfQuote = regexp.MustCompile(placeInText.String() + `|\bline:? [0-9]+|` + pathInText.String() + `|` + wordInText.String())
)

func (l *Look) withoutPrivateText(q *drift.Consultation, reports []drift.Report) []drift.Report {
	for i := range reports {
		r := &reports[i]
		if len(r.Advice) == 0 && r.Unknown == "" {
			continue
		}
		lines, values := l.privateLines(), l.privateValues(q.Command)
		for j := range r.Advice {
			a := &r.Advice[j]
			if own, quote, quotes := strings.Cut(a.Text, ": "); q.Command != nil {
				a.Text = l.withoutWords(a.Text, a.Subject)
			} else if quotes && a.Topic == "refused" {
				a.Text = own + ": " + l.withoutSettings(quote, r, &q.Application)
			}
			a.Subject, a.Text = l.withoutValues(withoutLines(a.Subject, lines), values), l.withoutValues(withoutLines(a.Text, lines), values)
		}
		r.Unknown = l.withoutValues(withoutLines(l.withoutWords(r.Unknown), lines), values)
	}
	return reports
}

// lastWords cleans what a program has said when it failed. Single words go only if it names a line of a file, because a
// private script also has the words of its own messages.
func (l *Look) lastWords(text string) string {
	if placeInText.MatchString(text) {
		text = l.withoutWords(text)
	}
	return withoutLines(text, l.privateLines())
}

// privateValues returns what an administrator's assistant may have read, and need not say from where: all but the first
// word of each line of the private files. The assistant's own words are left out, or nothing would remain of its messages.
func (l *Look) privateValues(command []string) *redact.Scrubber {
	if command == nil {
		return redact.NewScrubber(nil)
	}
	own := l.at(command[0])
	paths := slices.Concat(l.usedTexts(), command[1:])
	if own.is(unix.S_IFREG) && own.size <= maxText {
		paths = append(paths, l.content(own).mentions...)
	}
	paths = slices.DeleteFunc(paths, func(path string) bool { return !filepath.IsAbs(path) || l.at(path).real == own.real })
	var values []string
	for line := range strings.Lines(string(l.privateText(paths))) {
		if name := nameOfValue.FindString(line); name != "" && wordInText.MatchString(strings.TrimSpace(line[len(name):])) {
			line = line[len(name):]
		}
		values = append(append(values, strings.Trim(line, " \t\r\n\"';")), wordInText.FindAllString(line, -1)...)
		values = append(values, valueInText.FindAllString(line, -1)...)
	}
	return redact.NewScrubber(values)
}

// withoutValues leaves the paths of this node's files whole.
func (l *Look) withoutValues(text string, values *redact.Scrubber) (clean string) {
	done := 0
	for _, at := range pathInText.FindAllStringIndex(text, -1) {
		if path := text[at[0]:at[1]]; l.at(path).exists {
			clean, done = clean+values.Known(text[done:at[0]])+path, at[1]
		}
	}
	return clean + values.Known(text[done:])
}

// withoutSettings cleans the complaint of a program that has read an application's settings. Unless it names the place,
// it may be about any of them.
func (l *Look) withoutSettings(quote string, r *drift.Report, a *drift.Application) string {
	if placeInText.MatchString(quote) {
		return l.withoutWords(quote)
	}
	if filepath.IsAbs(r.Config) && l.at(r.Config).place == away {
		return drift.OnlyPlaces(quote)
	}
	return l.withoutWords(quote, slices.Concat([]string{r.Config}, r.Uses, l.candidates(a))...)
}

// withoutWords masks the words that a text has from private files: from those that it names, and from the others given.
func (l *Look) withoutWords(text string, others ...string) string {
	for _, m := range placeInText.FindAllStringSubmatch(text, -1) {
		if l.at(m[1]).place == away { // it is never opened, so its rights are not known
			return drift.OnlyPlaces(text)
		}
	}
	named := pathInText.FindAllString(text, -1)
	private := strings.ToLower(string(l.privateText(slices.Concat(named, others))))
	words := wordInText.FindAllString(private, -1)
	return partOfQuote.ReplaceAllStringFunc(text, func(part string) string {
		word := strings.ToLower(part)
		if placeInText.MatchString(part) || filepath.IsAbs(part) && l.at(part).exists ||
			!slices.Contains(words, word) && (len(word) < leastPart || !strings.Contains(private, word)) {
			return part
		}
		return redact.Hidden
	})
}

func withoutLines(text string, lines []string) string {
	for _, line := range lines {
		text = strings.ReplaceAll(text, line, redact.Hidden)
	}
	return text
}

// usedTexts lists the text files that were looked at lately.
func (l *Look) usedTexts() (used []string) {
	l.m.mu.Lock()
	defer l.m.mu.Unlock()
	for path, c := range l.m.contents {
		if c.form == formText && !shellscript.OfSystem(path) {
			used = append(used, path)
		}
	}
	return used
}

// privateLines lists the lines of those that are private. It leaves out a line that is only a path, because messages name
// those anyway.
func (l *Look) privateLines() (lines []string) {
	for line := range strings.Lines(string(l.privateText(l.usedTexts()))) {
		line = strings.TrimSpace(line)
		onlyName := settingName.MatchString(line) // other masks need it, to find its value
		if len(line) >= leastLine && !onlyName && !strings.HasPrefix(line, "#!") && pathInText.FindString(line) != line {
			lines = append(lines, line)
		}
	}
	return lines
}

// privateText joins the files that not every user may read, without their comments.
func (l *Look) privateText(paths []string) (all []byte) {
	paths = slices.Compact(slices.Sorted(slices.Values(paths)))
	for _, path := range paths[:min(len(paths), maxQuotable)] {
		if !filepath.IsAbs(path) || len(all) > maxText {
			continue
		}
		if text, public, err := l.textAndWhetherPublic(l.at(path)); err == nil && !public && formOf(text[:min(len(text), headSize)]) == formText {
			all = append(all, withoutComments(text)...)
		}
	}
	return all
}
