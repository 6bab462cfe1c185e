package member

import (
	"context"
	"sync"
)

// saves tracks the writes in progress outside the loop.
type saves struct {
	mu   sync.Mutex
	next map[string]*save // has a key while a write of that name runs; the value is the next write, or nil
}

type save struct {
	write func()
	done  chan struct{}
}

// Save runs write in another goroutine, so that a stalled disk does not block the caller. Writes of one name run one at
// a time and in order. A newer write replaces one that has not started, so each must store all the data for its name.
// The channel is closed when this write, or the one that replaced it, has returned. A step that needs the file on disk
// either waits for that, or is passed to OnLoop by write. The daemon finishes all writes before it exits.
func (m *Member) Save(name string, write func()) <-chan struct{} {
	s := &m.saves
	s.mu.Lock()
	defer s.mu.Unlock()
	next, running := s.next[name]
	if next == nil {
		next = &save{done: make(chan struct{})}
	}
	next.write = write
	if s.next == nil {
		s.next = map[string]*save{}
	}
	s.next[name] = next
	if !running {
		m.Go(func(context.Context) {
			for x := s.take(name); x != nil; x = s.take(name) {
				x.write()
				close(x.done)
			}
		})
	}
	return next.done
}

// take returns the pending write, or nil if there is none.
func (s *saves) take(name string) *save {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := s.next[name]
	if next == nil {
		delete(s.next, name)
	} else {
		s.next[name] = nil
	}
	return next
}
