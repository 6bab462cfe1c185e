package iostall

import (
	"runtime"
	"sync/atomic"
	"syscall"
	"time"
)

// The daemon has priority over the programs that it runs. On a machine that gets too little processor time, such as a
// guest of an overloaded host, it leaves them almost none. They have not failed then, and a restart would not help. A
// busy application cannot cause this, because it takes nothing from the daemon.

// ownTime returns the processor time that this process has used, divided by the number of processors.
var ownTime atomic.Pointer[func() time.Duration]

// WatchOwnTime stops all timeouts from counting while this process takes a large share of the machine.
func WatchOwnTime() {
	ownTime.Store(new(func() time.Duration {
		var u syscall.Rusage
		_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // it fails only for wrong arguments
		return time.Duration(u.Utime.Nano()+u.Stime.Nano()) / time.Duration(runtime.NumCPU())
	}))
}

// crowding returns a function that reports whether this process has taken more than a third of the machine since now.
// The repository's voter has the same priority, and may take as much.
func crowding() func() bool {
	used := ownTime.Load()
	if used == nil {
		return func() bool { return false }
	}
	began, before := time.Now(), (*used)()
	return func() bool { return (*used)()-before > time.Since(began)/3 }
}
