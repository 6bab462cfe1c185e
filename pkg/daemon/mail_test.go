package daemon

import (
	"sync"
	"testing"
)

// No posted function is lost, however many goroutines post, and a wake without an event still wakes the loop.
func TestMailbox(t *testing.T) {
	b := newMailbox()
	var wg sync.WaitGroup
	for range 8 {
		wg.Go(func() {
			for range 1000 {
				b.post(func() {})
			}
		})
	}
	done := make(chan struct{})
	go func() { wg.Wait(); close(done) }()
	n := 0
	for n < 8000 {
		<-b.ready
		list, _ := b.take()
		n += len(list)
	}
	<-done
	if rest, _ := b.take(); n != 8000 || len(rest) != 0 {
		t.Errorf("%d events of 8000", n)
	}
	b.wake()
	b.wake()
	<-b.ready
	if got, news := b.take(); len(got) != 0 || !news {
		t.Errorf("a wake brought %d functions, and news: %v", len(got), news)
	}
	b.postRoutine(func() {})
	if got, news := b.take(); len(got) != 1 || news {
		t.Errorf("routine brought %d functions, and news: %v", len(got), news)
	}
}
