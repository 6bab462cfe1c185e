package footprint

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/look"
	"github.com/holdfast-ha/holdfast/pkg/secret"
	"github.com/holdfast-ha/holdfast/pkg/shellscript"
)

// A program that refuses a file often quotes it, and everybody can read a warning. So a report loses what it has from
// a file that not every user may read.

const (
	maxQuotable = 2000 // files that are read for one report
	leastLine   = 8    // a shorter line of a file may be in any sentence
	leastPart   = 4    // of a word that a program has cut short
)

var (
	pathInText = regexp.MustCompile(`/[\w@+.-]+(?:/[\w@+.-]*[\w@+-])+`)
	// placeInText matches a path with the number of a line.
	placeInText = regexp.MustCompile(`(` + pathInText.String() + `)["']?(?:[:\[(]|,? (?:at )?line:? )[0-9]+`)
	wordInText  = regexp.MustCompile("[^\\s\"'`.,;:=()\\[\\]<>{}]+")
	settingName = regexp.MustCompile(`^[A-Za-z_.-]+\s*[=:]$`)
	// partOfQuote matches the place of an error, or else a word.
	partOfQuote = regexp.MustCompile(placeInText.String() + `|\bline:? [0-9]+|` + pathInText.String() + `|` + wordInText.String())
)

func (l *Look) withoutPrivateText(q *look.Consultation, reports []look.Report) []look.Report {
	for i := range reports {
		r := &reports[i]
		if len(r.Advice) == 0 && r.Unknown == "" {
			continue
		}
		lines := l.privateLines()
		for j := range r.Advice {
			a := &r.Advice[j]
			if own, quote, quotes := strings.Cut(a.Text, ": "); q.Command != nil {
				a.Text = l.withoutWords(a.Text, a.Subject)
			} else if quotes && a.Topic == "refused" {
				a.Text = own + ": " + l.withoutSettings(quote, r, &q.Application)
			}
			a.Subject, a.Text = withoutLines(a.Subject, lines), withoutLines(a.Text, lines)
		}
		r.Unknown = withoutLines(l.withoutWords(r.Unknown), lines)
	}
	return reports
}

// withoutSettings cleans the complaint of a program that has read an application's settings. Unless it names the place,
// it may be about any of them.
func (l *Look) withoutSettings(quote string, r *look.Report, a *Application) string {
	if placeInText.MatchString(quote) {
		return l.withoutWords(quote)
	}
	if filepath.IsAbs(r.Config) && l.at(r.Config).place == away {
		return onlyPlaces(quote)
	}
	return l.withoutWords(quote, slices.Concat([]string{r.Config}, r.Uses, l.candidates(a))...)
}

// withoutWords masks the words that a text has from private files: from those that it names, and from the others given.
func (l *Look) withoutWords(text string, others ...string) string {
	for _, m := range placeInText.FindAllStringSubmatch(text, -1) {
		if l.at(m[1]).place == away { // it is never opened, so its rights are not known
			return onlyPlaces(text)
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
		return secret.Hidden
	})
}

func onlyPlaces(text string) string {
	return strings.Join(append(placeInText.FindAllString(text, -1), "the message is not shown, because it may quote a private file"), ": ")
}

func withoutLines(text string, lines []string) string {
	for _, line := range lines {
		text = strings.ReplaceAll(text, line, secret.Hidden)
	}
	return text
}

// privateLines lists the lines of the private files that were looked at lately. It leaves out a line that is only a path,
// because messages name those anyway.
func (l *Look) privateLines() (lines []string) {
	var used []string
	l.m.mu.Lock()
	for path, c := range l.m.contents {
		if c.form == formText && !shellscript.OfSystem(path) {
			used = append(used, path)
		}
	}
	l.m.mu.Unlock()
	for line := range strings.Lines(string(l.privateText(used))) {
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
