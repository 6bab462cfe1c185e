package webconsole

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
)

const (
	askLimit   = 5 * time.Second // timeout for the daemon's answer
	pageWait   = 3 * time.Second // how long a page that needs the answer waits
	errorAge   = 2 * time.Second // delay before a failed question is retried
	detailsAge = 15 * time.Second
)

// A memo caches the answers to one kind of question, so that a daemon is asked once however many pages are open.
type memo[A any] struct {
	mu      sync.Mutex
	entries map[string]*memoEntry[A]
}

type memoEntry[A any] struct {
	answer  A
	err     error
	version string
	at      time.Time
	pending chan struct{} // closed when the daemon answers; nil if no call is pending
	missed  bool          // a page was made without the pending answer
}

// A question is one call to a cluster, and says when its answer is outdated.
type question[A any] struct {
	key     string
	version string        // a different version invalidates the answer
	maxAge  time.Duration // 0: no limit
	ask     func(context.Context, *client.Client) (A, error)
}

type noAnswerError string

func (e noAnswerError) Error() string { return string(e) }

const (
	errNotYet    noAnswerError = "the cluster has not answered yet"
	errNoContact noAnswerError = "the cluster does not answer"
)

// get returns the newest answer, and asks again if that is outdated. A page that is being loaded waits for some time.
// An open page never waits, so that nothing delays the news of a crash; it is updated when the answer arrives.
func (m *memo[A]) get(r *http.Request, o *one, wait time.Duration, q question[A]) (A, error) {
	if o.err != nil {
		var none A
		return none, errNoContact
	}
	e, pending := m.refresh(o, q)
	if pending != nil && !r.URL.Query().Has("live") {
		late := time.NewTimer(wait)
		defer late.Stop()
		select {
		case <-pending:
		case <-late.C:
		case <-r.Context().Done():
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	e.missed = e.pending != nil
	return e.answer, e.err
}

func (m *memo[A]) refresh(o *one, q question[A]) (*memoEntry[A], <-chan struct{}) {
	c, key := o.console, fmt.Sprint(o.index, " ", q.key)
	m.mu.Lock()
	defer m.mu.Unlock()
	e := m.entries[key]
	if e == nil {
		if m.entries == nil {
			m.entries = map[string]*memoEntry[A]{}
		}
		e = &memoEntry[A]{err: errNotYet}
		m.entries[key] = e
	}
	age := time.Since(e.at)
	expired := q.maxAge > 0 && age > q.maxAge
	if e.pending != nil || e.version == q.version && !expired && (e.err == nil || age < errorAge) {
		return e, e.pending
	}
	if q.maxAge > 0 && age > 2*q.maxAge+pollLimit { // no page has been open, and the old answer would look current
		e.err = errNotYet
	}
	done := make(chan struct{})
	e.pending = done
	c.dispatcher.run(func() {
		ctx, cancel := context.WithTimeout(c.dispatcher.ctx, askLimit)
		defer cancel()
		answer, err := q.ask(ctx, c.client(o.index))
		m.mu.Lock()
		missed := e.missed
		*e = memoEntry[A]{answer: answer, err: err, version: q.version, at: time.Now()}
		m.mu.Unlock()
		close(done)
		if missed {
			c.dispatcher.wake()
		}
	})
	return e, done
}

// version returns a string that changes whenever the status does.
func (o *one) version() string { return fmt.Sprint(o.status.Instance, " ", o.status.Version) }

// whyUnknown says why a question has no answer. A daemon that lacks the call is older than this console.
func whyUnknown(err error) string {
	switch api.CodeOf(err) {
	case api.CodeNotFound, api.CodeForbidden, api.CodeInvalid:
		return "the node that answers does not tell this. Its daemon may be older than this console"
	}
	return err.Error()
}
