package evidence

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
)

// lastWordsLimit is all that a recovery may lose to the cleaning of a message.
const lastWordsLimit = 250 * time.Millisecond

// LastWords implements executor.Censor. Only the child reads files. Without its answer, a message that names a line of a
// file is cut down to that place. Nobody waits while an earlier answer is overdue.
func (e *Evidence) LastWords(text string, acted bool) string {
	d, unread := e.View().Definition, text
	if drift.PlaceInText.MatchString(text) {
		unread = drift.OnlyPlaces(text)
	} else if !acted { // probes fail all the time
		return text
	}
	if e.needs.Looker == nil || d == nil {
		return text
	}
	if e.lateAnswers.Load() > 0 {
		return unread
	}
	answer := make(chan string, 1)
	go func() {
		defer e.Recover()
		clean := unread
		defer func() { answer <- clean }()
		s := e.sight(e.Context(), d)
		if said := see(s, drift.LastWords, text); s.err == nil {
			clean = said
		}
	}()
	select {
	case clean := <-answer:
		return clean
	case <-time.After(lastWordsLimit):
	}
	e.lateAnswers.Add(1)
	go func() {
		<-answer
		e.lateAnswers.Add(-1)
	}()
	return unread
}
