package main

import (
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// timerSlack is how late the kernel may wake the threads that relaxTimers adjusts.
const timerSlack = "10000000" // ns: the thread's own sleep interval when idle

// relaxTimers reduces the cost of an idle daemon. Whenever a Go process wakes up, the runtime's monitor thread wakes
// too, and sleeps 20 us at a time until all is quiet again: five to eight times per incoming message, which on a
// virtual machine is more than half the cost of an idle daemon (measured: 200 context switches a second, 80 with this
// and fewer messages). The thread sleeps on kernel timers, so a timer slack of a few milliseconds merges those sleeps
// into one, and likewise all the sleeps of a lease request.
//
// The monitor is one of the threads that the runtime starts before main; the main thread, and threads that it creates
// later, are unaffected. Once the process is quiet, the monitor does its work (taking the processor from a thread in a
// system call or a long computation, polling the network if no other thread has) only every 10 ms anyway, so a pause of
// that length is nothing new. No cluster timing depends on it: the deadman, whose timing matters, is a separate process
// and is not adjusted.
func relaxTimers() {
	dir, err := os.ReadDir("/proc/self/task")
	if err != nil {
		return
	}
	own := strconv.Itoa(unix.Gettid())
	for _, thread := range dir {
		if thread.Name() != own {
			relaxed = append(relaxed, thread.Name())
		}
	}
	tightenTimers(false)
}

// relaxed are the threads that relaxTimers has found.
var relaxed []string

// tightenTimers suspends relaxTimers, or resumes it. Each system call that blocks keeps a processor of the runtime until
// the monitor takes it away. When many groups start, hundreds of such calls would otherwise wait for each other.
func tightenTimers(busy bool) {
	slack := timerSlack
	if busy {
		slack = "0" // the thread's default
	}
	for _, thread := range relaxed {
		_ = os.WriteFile("/proc/"+thread+"/timerslack_ns", []byte(slack), 0) // without the privilege, nothing changes
	}
}
