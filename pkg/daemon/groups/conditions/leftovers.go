package conditions

import "time"

const (
	// leftoversEvery spaces the searches while they find nothing, because a search is slow without cgroups.
	leftoversEvery = 10 * time.Second
	// leftoversInARow tells a script that starts a service again and again from one whose child was late once.
	leftoversInARow = 3
)

// A leftoverCount notices a script that passes only because it starts something, which is then ended.
type leftoverCount struct {
	searched time.Time
	inARow   int
}

// due reports whether the next check should search for leftovers.
func (l *leftoverCount) due(now time.Time) bool {
	return l.inARow > 0 || now.Sub(l.searched) >= leftoversEvery
}

// add counts the result of a search, and reports whether that has changed habitual.
func (l *leftoverCount) add(found bool, now time.Time) bool {
	before := l.habitual()
	if l.searched, l.inARow = now, l.inARow+1; !found {
		l.inARow = 0
	}
	return l.habitual() != before
}

func (l *leftoverCount) habitual() bool { return l.inARow >= leftoversInARow }
