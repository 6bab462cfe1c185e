package executor

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/platform/proc"
)

// The range of slacks for applications, in nanoseconds. Round numbers are skipped, because a unit with TimerSlackNSec=
// may use them.
const (
	lowestSlack  = 30_000
	highestSlack = 49_999
)

// freeSlack finds a slack that is not taken.
func freeSlack(taken func(uint64) bool) (uint64, error) {
	if slackOf(os.Getpid()) == 0 {
		return 0, fmt.Errorf("the kernel does not show the timer slack of processes: %w", ErrNotSupported)
	}
	for range 1000 {
		slack := lowestSlack + rand.Uint64N(highestSlack-lowestSlack+1) //nolint:gosec // no secret
		if slack%1000 != 0 && !taken(slack) {
			return slack, nil
		}
	}
	return 0, fmt.Errorf("every timer slack from %d to %d ns is in use", lowestSlack, highestSlack)
}

// slacks lists all processes by their timer slack.
func slacks() (map[uint64][]int, error) {
	pids, err := proc.System.PIDs()
	all := map[uint64][]int{}
	for _, pid := range pids {
		slack := slackOf(pid)
		all[slack] = append(all[slack], pid)
	}
	return all, err
}

// slackOf returns the timer slack of a process, or 0.
func slackOf(pid int) uint64 { return proc.System.TimerSlack(pid) }

// slackFor returns the timer slack for a command: its application's, or the usual one.
func slackFor(env []string) uintptr {
	for _, v := range env {
		if text, ok := strings.CutPrefix(v, traceVariable+"="); ok {
			if slack, err := strconv.ParseUint(text, 10, 32); err == nil && slack >= lowestSlack && slack <= highestSlack {
				return uintptr(slack)
			}
		}
	}
	return usualTimerSlack
}

// markOf returns the marker in the environment of a process, or "".
func markOf(pid int) string {
	for v := range strings.SplitSeq(environment(pid), "\x00") {
		if marker, ok := strings.CutPrefix(v, markerVariable+"="); ok {
			return marker
		}
	}
	return ""
}

// cgroupOf returns the path of a process's cgroup in the v2 hierarchy, or "".
func cgroupOf(pid int) string {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", pid))
	for line := range strings.Lines(string(text)) {
		if path, ok := strings.CutPrefix(line, "0::"); ok {
			return strings.TrimSpace(path)
		}
	}
	return ""
}

// ticksSinceBoot returns the current time in the unit and on the clock of the starttime field of /proc/PID/stat. No
// process created later has a smaller start time.
func ticksSinceBoot() uint64 {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &t); err != nil {
		return 0
	}
	return uint64(t.Sec)*100 + uint64(t.Nsec)/10_000_000 //nolint:gosec // neither is negative
}
