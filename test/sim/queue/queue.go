// Package queue orders the events of a simulated run by time, and events of the same time by their arrival.
package queue

import "time"

// A Queue is a binary heap. The zero value is empty.
type Queue[T any] struct {
	heap   []item[T]
	pushed uint64
}

type item[T any] struct {
	at    time.Duration
	seq   uint64
	value T
}

// Len returns the number of waiting values.
func (q *Queue[T]) Len() int { return len(q.heap) }

// Pushed returns the number of values that were ever added.
func (q *Queue[T]) Pushed() uint64 { return q.pushed }

func (q *Queue[T]) before(i, j int) bool {
	a, b := &q.heap[i], &q.heap[j]
	return a.at < b.at || a.at == b.at && a.seq < b.seq
}

// Push adds a value that is due at the given time.
func (q *Queue[T]) Push(at time.Duration, value T) {
	q.pushed++
	q.heap = append(q.heap, item[T]{at, q.pushed, value})
	for h, i := q.heap, len(q.heap)-1; i > 0; {
		up := (i - 1) / 2
		if !q.before(i, up) {
			break
		}
		h[i], h[up] = h[up], h[i]
		i = up
	}
}

// Pop removes the value that is due first. The queue must not be empty.
func (q *Queue[T]) Pop() (time.Duration, T) {
	h, last := q.heap, len(q.heap)-1
	first := h[0]
	h[0], h[last] = h[last], item[T]{}
	q.heap = h[:last]
	for i, c := 0, 1; c < last; i, c = c, 2*c+1 {
		if c+1 < last && q.before(c+1, c) {
			c++
		}
		if !q.before(c, i) {
			break
		}
		h[i], h[c] = h[c], h[i]
	}
	return first.at, first.value
}
