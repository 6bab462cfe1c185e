// Package syncs has the ways in which goroutines share work, and wake each other.
//
// This file lets them share a costly look at the system. When a hundred groups start at once, each needs the
// list of all processes or addresses, and a hundred lists would cost a hundred times a hundred.
package syncs

import (
	"errors"
	"runtime"
	"sync"
	"time"
)

var errUnfinished = errors.New("the look at the system did not end")

// A Reading is the result of one kind of look. All who get it share it, so nobody may change it. The zero value is ready.
type Reading[T any] struct {
	mu     sync.Mutex
	next   *look[T] // which has not begun
	newest *look[T] // which has
}

type look[T any] struct {
	began time.Time
	done  chan struct{}
	value T
	err   error
}

// Fresh returns the result of a look that began after this call did. It is therefore as true as a look of one's own.
func (r *Reading[T]) Fresh(read func() (T, error)) (T, error) {
	r.mu.Lock()
	l, before := r.next, r.newest
	if l != nil {
		r.mu.Unlock()
		<-l.done
		return l.value, l.err
	}
	l = &look[T]{done: make(chan struct{}), err: errUnfinished} // which stays if read panics
	r.next = l
	r.mu.Unlock()
	defer close(l.done)
	if before != nil {
		<-before.done
	}
	runtime.Gosched() // those who were woken with this goroutine join it
	r.mu.Lock()
	l.began, r.next, r.newest = time.Now(), nil, l
	r.mu.Unlock()
	l.value, l.err = read()
	return l.value, l.err
}

// Within is like Fresh, but also takes a successful look that began less than age ago.
func (r *Reading[T]) Within(age time.Duration, read func() (T, error)) (T, error) {
	r.mu.Lock()
	l := r.newest
	r.mu.Unlock()
	if l != nil && time.Since(l.began) < age {
		if <-l.done; l.err == nil {
			return l.value, nil
		}
	}
	return r.Fresh(read)
}
