package cluster

import (
	"fmt"
	"math"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
	"github.com/holdfast-ha/holdfast/pkg/util/shellwords"
)

// ParseSeconds reads a time as clmgr takes it: a plain number of seconds (30, 0.5), or a duration (500ms, 2m, 1d12h).
func ParseSeconds(s string) (time.Duration, error) {
	if f, err := strconv.ParseFloat(strings.TrimSpace(s), 64); err == nil {
		if math.IsNaN(f) || f < 0 || f > float64(math.MaxInt64)/float64(time.Second) {
			return 0, fmt.Errorf("the time %q is not allowed", s)
		}
		return time.Duration(math.Round(f * float64(time.Second))), nil
	}
	d, err := ParseDuration(s)
	if err != nil {
		return 0, fmt.Errorf("%q is not a time; use seconds (30) or a duration (500ms, 2m, 1d)", s)
	}
	return d, nil
}

var (
	unitWord    = regexp.MustCompile(` *[A-Za-z]+ *`)
	unitLetters = map[string]string{"ms": "ms", "msec": "ms", "s": "s", "sec": "s", "secs": "s", "second": "s", "seconds": "s",
		"min": "m", "mins": "m", "minute": "m", "minutes": "m", "h": "h", "hour": "h", "hours": "h",
		"d": "d", "day": "d", "days": "d", "w": "w", "week": "w", "weeks": "w"}
)

// ParseDuration parses a Go duration, plus weeks and days (1w2d12h). It rejects negative durations and plain numbers
// other than 0. Units may be upper case, except M, which could mean months. They may be
// written out, and follow a blank: 5 s, 1 hour 30 min.
func ParseDuration(s string) (time.Duration, error) {
	bad := fmt.Errorf("%q is not a duration; use a number with a unit, for example 500ms, 30s, 5m, 2h or 1d", s)
	s = unitWord.ReplaceAllStringFunc(strings.TrimSpace(s), func(word string) string {
		word = strings.TrimSpace(word)
		if unit := unitLetters[strings.ToLower(word)]; unit != "" {
			return unit
		}
		return word
	})
	rest, days := s, time.Duration(0)
	for _, unit := range []struct {
		letter string
		days   float64
	}{{"w", 7}, {"d", 1}} {
		number, after, found := strings.Cut(rest, unit.letter)
		if !found {
			continue
		}
		f, err := strconv.ParseFloat(number, 64)
		if f *= unit.days; err != nil || math.IsNaN(f) || f < 0 || f+days.Hours()/24 > 100_000 {
			return 0, bad
		}
		days, rest = days+time.Duration(f*float64(24*time.Hour)), after
		if rest == "" {
			return days, nil
		}
	}
	d, err := time.ParseDuration(rest)
	if err != nil || d < 0 || d > math.MaxInt64-days || rest != s && strings.HasPrefix(rest, "+") {
		return 0, bad
	}
	return days + d, nil
}

// FormatDuration writes a duration in the shortest form that ParseDuration reads back: 30s, 1m30s, 2h, 1d.
func FormatDuration(d time.Duration) string {
	const day = 24 * time.Hour
	out := ""
	if d >= day {
		out = strconv.FormatInt(int64(d/day), 10) + "d"
		d %= day
		if d == 0 {
			return out
		}
	}
	s := d.String()
	if strings.HasSuffix(s, "m0s") {
		s = strings.TrimSuffix(s, "0s")
	}
	if strings.HasSuffix(s, "h0m") {
		s = strings.TrimSuffix(s, "0m")
	}
	return out + s
}

// FormatSeconds writes a time as a query shows it: a plain number of seconds when it is whole, else a duration.
func FormatSeconds(d time.Duration) string {
	if d%time.Second == 0 {
		return strconv.FormatInt(int64(d/time.Second), 10)
	}
	return FormatDuration(d)
}

var (
	yesWords = []string{"yes", "true", "enabled", "enable", "on", "y"}
	noWords  = []string{"no", "false", "disabled", "disable", "off", "n"}
)

// BoolWords lists the words that ParseBool takes.
func BoolWords() []string { return slices.Concat(yesWords, noWords) }

// ParseBool parses PowerHA's booleans, ignoring case: yes, no, true, false, enabled, disabled, on, off.
func ParseBool(s string) (bool, error) {
	switch word := strings.ToLower(s); {
	case slices.Contains(yesWords, word):
		return true, nil
	case slices.Contains(noWords, word):
		return false, nil
	}
	return false, fmt.Errorf("%q is not a yes or no; use yes, no, true or false", s)
}

// SplitList splits a list that is separated by commas, spaces, or both; empty entries are dropped.
func SplitList(s string) []string {
	words := strings.FieldsFunc(s, func(r rune) bool { return r == ',' || r == ' ' || r == '\t' || r == '\n' })
	return append([]string(nil), words...) // nil for an empty list
}

// SplitCommand splits a command line into words, with the shell's quoting.
func SplitCommand(s string) ([]string, error) { return shellwords.Split(s) }

// JoinCommand is the inverse of SplitCommand.
func JoinCommand(words []string) string { return shellwords.Join(words) }

// CheckName returns an error if s is not a valid object name.
func CheckName(s string) error {
	if s == "" {
		return fmt.Errorf("a name is needed")
	}
	if len(s) > 64 {
		return fmt.Errorf("the name has %d characters, but at most 64 are allowed", len(s))
	}
	for i := 0; i < len(s); i++ {
		c := s[i]
		letter := c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9'
		switch {
		case letter:
		case i == 0:
			return fmt.Errorf("the name must begin with a letter or a digit")
		case c == '_' || c == '-' || c == '.':
		default:
			return fmt.Errorf("the name may contain only letters, digits, '_', '-' and '.'")
		}
	}
	return nil
}

// IsInterface reports whether s is a valid interface name.
func IsInterface(s string) bool {
	return s != "" && len(s) <= 15 && s != "." && s != ".." && !strings.ContainsAny(s, "/ \t\n:,")
}

// ParseNodeAddress parses an address with an optional prefix length, which is 0 if absent.
func ParseNodeAddress(s string) (netip.Addr, int, error) {
	if p, err := netip.ParsePrefix(s); err == nil {
		return p.Addr(), p.Bits(), nil
	}
	a, err := netip.ParseAddr(s)
	if err != nil {
		return a, 0, fmt.Errorf("%q is not an IP address (for example 10.1.1.1/24, 10.1.1.1 or fd00::1/64)", s)
	}
	return a, 0, nil
}

// TurnsText reports whether r changes the order in which text is displayed.
func TurnsText(r rune) bool {
	return r >= 0x202a && r <= 0x202e || r >= 0x2066 && r <= 0x2069
}

// Shortened formats a value for a message: truncated, on one line and without terminal control characters.
func Shortened(v string) string {
	v = phrase.ShortenToHead(v, 80)
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || TurnsText(r) || r == utf8.RuneError {
			return '?'
		}
		return r
	}, v)
}
