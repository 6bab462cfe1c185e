package cluster

import (
	"runtime"
	"runtime/debug"
	"testing"
)

// One thread runs the goroutines, unless -cpu says otherwise. They mostly hand work to each other, which is faster
// without a second thread, and Go has an open report of a hang in the timers of a bubble (golang/go#76052).
func TestMain(m *testing.M) {
	runtime.GOMAXPROCS(1)
	debug.SetGCPercent(400) // the heap is small, and collecting it took a seventh of the time
	m.Run()
}
