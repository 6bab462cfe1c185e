package attribute

import (
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// These checks apply to attributes of every kind. They are here rather than in each kind so that new attributes get
// them too. Shell metacharacters are harmless: programs are run by argv, and no value is ever passed to a shell.

// maxList is the maximum length of a list's text. Each entry is limited to MaxText.
const maxList = 64 << 10

// checkText checks a value as it was typed.
func (a *Attribute) checkText(v string) error {
	most := cluster.MaxText
	if a.lists() {
		most = maxList
	}
	switch {
	case len(v) > most:
		return fmt.Errorf("it has %d bytes, but at most %d are allowed", len(v), most)
	case !utf8.ValidString(v):
		return fmt.Errorf("it is not UTF-8")
	case strings.ContainsFunc(v, cluster.TurnsText):
		return fmt.Errorf("it has characters that change the direction of the text")
	case !a.lists() && strings.ContainsFunc(v, unicode.IsControl):
		return fmt.Errorf("it has control characters or more than one line")
	}
	return nil
}

// checkKept checks the value as stored. Spaces and newlines between list entries are gone by then, but those inside an
// entry remain.
func (a *Attribute) checkKept(v string) error {
	if strings.ContainsFunc(v, unicode.IsControl) {
		return fmt.Errorf("it has control characters or more than one line")
	}
	if a.Kind != KindPath && a.Kind != KindCommand && !strings.HasPrefix(v, "/") {
		return nil
	}
	path, _, _ := strings.Cut(v, " ")
	for part := range strings.SplitSeq(path, "/") {
		if part == ".." || part == "." {
			return fmt.Errorf("a path must not contain %q", part)
		}
	}
	return nil
}

// lists reports whether spaces and newlines separate the entries of the value.
func (a *Attribute) lists() bool {
	return a.Kind == KindNames || a.Kind == KindList || a.Kind == KindPairs
}

// bounded truncates an error, which may quote the whole value, to a readable length.
func bounded(err error) error {
	const most = 600
	if text := err.Error(); len(text) > most {
		return errors.New(phrase.ShortenMiddle(text, most))
	}
	return err
}

// parsePrefix reads a prefix length, or a netmask in PowerHA's dotted form.
func parsePrefix(s string) (int, error) {
	if a, err := netip.ParseAddr(s); err == nil && a.Is4() {
		b := a.As4()
		mask := uint32(b[0])<<24 | uint32(b[1])<<16 | uint32(b[2])<<8 | uint32(b[3])
		n := 0
		for mask&(1<<31) != 0 {
			n++
			mask <<= 1
		}
		if mask != 0 || n == 0 {
			return 0, fmt.Errorf("%q is not a valid netmask, such as 255.255.255.0", s)
		}
		return n, nil
	}
	n, err := strconv.Atoi(s)
	if err != nil || n < 1 || n > 128 {
		return 0, fmt.Errorf("%q is not a prefix length (1 to 128) or a netmask (255.255.255.0)", s)
	}
	return n, nil
}
