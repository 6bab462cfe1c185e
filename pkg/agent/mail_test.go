package agent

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
		n += len(b.take())
	}
	<-done
	if n != 8000 || len(b.take()) != 0 {
		t.Errorf("%d events of 8000", n)
	}
	b.wake()
	b.wake()
	<-b.ready
	if got := b.take(); len(got) != 0 {
		t.Errorf("a wake brought %d functions", len(got))
	}
}
