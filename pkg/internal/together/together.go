// Package together lets goroutines share a costly look at the system. When a hundred groups start at once, each needs the
// list of all processes or addresses, and a hundred lists would cost a hundred times a hundred.
package together

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"
)

var errUnfinished = errors.New("the look at the system did not end")

// A Reading is the result of one kind of look. All who get it share it, so nobody may change it. The zero value is ready.
type Reading[T any] struct {
	begun atomic.Uint64 // counts the looks

	turn  sync.Mutex // held during a look
	began time.Time
	value T
	err   error
}

// Fresh returns the result of a look that began after this call did. It is therefore as true as a look of one's own.
func (r *Reading[T]) Fresh(look func() (T, error)) (T, error) { return r.Within(0, look) }

// Within is like Fresh, but also takes a successful look that began less than age ago.
func (r *Reading[T]) Within(age time.Duration, look func() (T, error)) (T, error) {
	before := r.begun.Load()
	r.turn.Lock()
	defer r.turn.Unlock()
	if r.begun.Load() != before || age > 0 && r.err == nil && time.Since(r.began) < age {
		return r.value, r.err
	}
	r.begun.Add(1)
	r.began, r.err = time.Now(), errUnfinished // which stays if the look panics
	r.value, r.err = look()
	return r.value, r.err
}
