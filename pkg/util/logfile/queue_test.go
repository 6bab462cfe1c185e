package logfile

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// stalledFile takes nothing until it is released.
type stalledFile struct {
	released chan struct{}
	text     strings.Builder
}

func (f *stalledFile) Write(b []byte) (int, error) {
	<-f.released
	return f.text.Write(b)
}

func TestQueueKeepsOrderAndCountsDroppedLines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &stalledFile{released: make(chan struct{})}
		q := &Queue{To: f, Gap: PlainGap}
		line := func(i int) string { return fmt.Sprintf("%1023d\n", i) }
		const kept = 1 + queueLimit/1024 // the first one is being written
		began, want := time.Now(), ""
		for i := range kept + 7 {
			fmt.Fprint(q, line(i))
			synctest.Wait()
			if i < kept {
				want += line(i)
			}
		}
		if time.Since(began) != 0 {
			t.Errorf("the writers waited for %v", time.Since(began))
		}
		if q.Flush(time.Second) {
			t.Error("flushed during the stall")
		}
		close(f.released)
		q.Flush(time.Second)
		fmt.Fprintln(q, "later")
		if want += string(PlainGap(7)) + "later\n"; !q.Flush(time.Second) || f.text.String() != want {
			t.Errorf("%d bytes, want %d; the end: %q", f.text.Len(), len(want), f.text.String()[max(0, f.text.Len()-120):])
		}
	})
}

func TestPatientQueueWaitsOncePerStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &stalledFile{released: make(chan struct{})}
		q := &Queue{To: f, Gap: PlainGap, Patience: time.Second}
		began := time.Now()
		for range 5 {
			fmt.Fprint(q, "a")
		}
		if took := time.Since(began); took != time.Second {
			t.Errorf("five writes took %v", took)
		}
		close(f.released)
		synctest.Wait()
		if fmt.Fprint(q, "b"); f.text.String() != "aaaaab" {
			t.Errorf("after the stall Write returned before its line was written: %q", f.text.String())
		}
	})
}
