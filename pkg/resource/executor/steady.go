package executor

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// A start script may pass the host's name, or a log file that is named after the time. Neither chooses other data, so
// such a process is also compared without them.

var (
	logFile   = regexp.MustCompile(`\.(log|out|err|trc)$`)
	timeStamp = regexp.MustCompile(`(\d{4}-\d\d-\d\d|\d{6})[-_T.:\d]*([^/]*)$`)
	// hostName matches this machine's name as a whole word, with or without its domain.
	hostName = sync.OnceValue(func() *regexp.Regexp {
		name, _ := os.Hostname() // it fails only where nothing else works
		return namePattern(name)
	})
)

func namePattern(host string) *regexp.Regexp {
	short, _, _ := strings.Cut(host, ".")
	return regexp.MustCompile(`(^|[^[:alnum:]])(` + regexp.QuoteMeta(host) + `|` + regexp.QuoteMeta(short) + `)($|[^[:alnum:]])`)
}

func steadyWord(word string, host *regexp.Regexp) string {
	if word = host.ReplaceAllString(word, "${1}<host>${3}"); logFile.MatchString(word) {
		return timeStamp.ReplaceAllString(word, "<time>${2}")
	}
	return word
}

// steady returns a process and its surroundings without what changes from one start or node to the next.
func steady(p listed, in surroundings) (listed, surroundings) {
	args := p.args()
	in.env = slices.Clone(in.env)
	for _, words := range [][]string{args[1:], in.env} {
		for i := range words {
			words[i] = steadyWord(words[i], hostName())
		}
	}
	p.line = strings.Join(args, "\x00") + "\x00"
	return p, in
}

// steadyLikeness returns nil if the process has nothing that changes.
func (p listed) steadyLikeness(in surroundings, exact *Likeness) *Likeness {
	p, in = steady(p, in)
	l, _ := p.likeness(in)
	if slices.Equal(l.Words, exact.Words) && maps.Equal(l.Settings, exact.Settings) {
		return nil
	}
	return &l
}
