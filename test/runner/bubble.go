package main

import (
	"regexp"
	"strings"
)

var (
	// inBubble matches a goroutine of a bubble of testing/synctest in a panic's dump: its state, and its stack.
	inBubble = regexp.MustCompile(`(?m)^goroutine \d+ \[(.*), synctest bubble \d+\]:\n((?:.+\n)+)`)
	frame    = regexp.MustCompile(`(?m)^\t(?:.*/)?(\w+/\w+\.go:\d+)`)
)

// timeStoppers describes the goroutines that kept fake time from moving when a test timed out: those that run, or wait
// for a mutex or the system. The dump has hundreds of others, and a log viewer may show only its end.
func timeStoppers(output string) (lines []string) {
	const mostGoroutines, mostFrames = 6, 12
	_, dump, _ := strings.Cut(output, "panic: test timed out")
	for _, g := range inBubble.FindAllStringSubmatch(dump, -1) {
		if strings.Contains(g[1], "(durable)") || strings.HasPrefix(g[1], "synctest") || len(lines) == mostGoroutines {
			continue
		}
		var places []string
		for _, f := range frame.FindAllStringSubmatch(g[2], mostFrames) {
			places = append(places, f[1])
		}
		lines = append(lines, "fake time waits for ["+g[1]+"] "+strings.Join(places, " < "))
	}
	return lines
}
