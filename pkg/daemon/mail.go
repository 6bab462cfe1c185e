package daemon

import (
	"sync"

	"github.com/holdfast-ha/holdfast/pkg/util/syncs"
)

// mailbox delivers functions to the loop, which runs them between passes. Posting never blocks and never drops, because
// a callback that holds a lock, or a goroutine that is exiting, must not wait for the loop. Its size is bounded by the
// work that can be in progress at once.
type mailbox struct {
	mu    sync.Mutex
	list  []func()
	news  bool // something other than routine was posted
	ready chan struct{}
}

func newMailbox() *mailbox { return &mailbox{ready: make(chan struct{}, 1)} }

func (b *mailbox) post(f func()) { b.put(f, true) }

// postRoutine is for what comes every moment, and says nothing about a group.
func (b *mailbox) postRoutine(f func()) { b.put(f, false) }

// wake makes the loop run a pass without an event.
func (b *mailbox) wake() { b.put(nil, true) }

func (b *mailbox) put(f func(), news bool) {
	b.mu.Lock()
	if b.news = b.news || news; f != nil {
		b.list = append(b.list, f)
	}
	b.mu.Unlock()
	syncs.Wake(b.ready)
}

func (b *mailbox) take() (list []func(), news bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	list, news, b.list, b.news = b.list, b.news, nil, false
	return list, news
}
