package stuck

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// The holder of a mutex sleeps, and fake time cannot move while another goroutine waits for the mutex.
func TestStuck(t *testing.T) {
	synctest.Test(t, func(*testing.T) {
		var mu sync.Mutex
		mu.Lock()
		time.AfterFunc(time.Second, mu.Unlock)
		mu.Lock()
	})
}
