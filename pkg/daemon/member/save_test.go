package member

import (
	"slices"
	"testing"
	"testing/synctest"
)

func TestSavesRunInOrderAndNewestWins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := New(Config{})
		disk := make(chan struct{})
		var written []int
		save := func(n int) <-chan struct{} {
			return m.Save("a", func() { <-disk; written = append(written, n) })
		}
		save(1)
		synctest.Wait()
		replaced := save(2)
		save(3)
		<-m.Save("b", func() {}) // another file does not wait
		select {
		case <-replaced:
			t.Error("a save is done although nothing was written")
		default:
		}
		close(disk)
		<-replaced
		save(4)
		if m.Close(nil); !slices.Equal(written, []int{1, 3, 4}) {
			t.Errorf("written: %v", written)
		}
	})
}
