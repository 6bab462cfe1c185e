package footprint

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
)

const maxMembersNamed = 200

func (l *Look) outlineOf(lines []byte) (o drift.Outline) {
	h := hmac.New(sha256.New, []byte(l.site.Key))
	for line := range bytes.Lines(lines) {
		h.Reset()
		h.Write(line)
		o.Sum += binary.BigEndian.Uint64(h.Sum(nil))
	}
	var members []string
	frame := l.replaceMembers(lines, func(word []byte, whose string) string {
		if len(members) <= maxMembersNamed {
			members = append(members, map[string]string{self: "s", other: "o"}[whose]+l.digest(word)[:6])
		}
		return self
	})
	if len(members) > 0 && len(members) <= maxMembersNamed {
		o.Frame, o.Members = l.digest(frame), strings.Join(members, " ")
	}
	return o
}

// fits reports whether two texts differ only where each names itself, or another member. In the other places both name the
// same member, as in a list of peers.
func fits(o, p drift.Outline) bool {
	here, there := strings.Fields(o.Members), strings.Fields(p.Members)
	if o.Frame == "" || o.Frame != p.Frame || len(here) != len(there) {
		return false
	}
	for i, word := range here {
		if word[0] != there[i][0] && word[1:] != there[i][1:] {
			return false
		}
	}
	return true
}

// mark names the way in which two versions of a configuration differ, whichever node has which.
func (l *Look) mark(a, b drift.File) string {
	what := pair(a, b)
	switch x, y := a.Outline.Sum, b.Outline.Sum; {
	case a.Form != b.Form, a.Form == formPEM: // a renewal is no new difference
		what = pair(drift.File{Form: a.Form}, drift.File{Form: b.Form})
	case x != 0 && y != 0 && x != y:
		what = strconv.FormatUint(min(x-y, y-x), 10)
	}
	return l.digest([]byte(what))[:8]
}
