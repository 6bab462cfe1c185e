package cluster

import (
	"fmt"
	"net/netip"
	"strings"
	"time"
)

// The limits of a condition.
const (
	MinConditionInterval = 100 * time.Millisecond
	MaxConditionInterval = time.Hour
	MaxConditionInARow   = 1000 // of Fall and Rise
	maxTargets           = 32   // of Processes and Ping
)

// A ConditionReport takes one problem: the key that has it (empty for the whole condition), the remedy, and what is wrong.
type ConditionReport func(key, want, format string, args ...any)

// Check reports the problems of the condition, except those of its script's path.
func (c *Condition) Check(report ConditionReport) {
	c.checkKind(report)
	c.Endpoint().Check(report)
	if c.Owner != "" && len(c.Processes) == 0 {
		report("owner", "leave it out", "only processes have an owner")
	}
	if len(c.Args) > 0 && c.Script == "" {
		report("args", "leave them out", "only a script has arguments")
	}
	if c.Timeout != 0 && c.Script == "" {
		report("timeout", "leave it out", "only a script has a timeout")
	}
	if c.Detached && c.Script == "" {
		report("detached", "leave it out", "only a script can be detached")
	}
	if n := max(len(c.Processes), len(c.Ping)); n > maxTargets {
		report("", fmt.Sprintf("at most %d", maxTargets), "the condition lists %d processes or addresses", n)
		return
	}
	for i, target := range c.Ping {
		checkTarget(fmt.Sprintf("ping[%d]", i), target, report)
	}
	c.checkTimes(report)
}

func (c *Condition) checkKind(report ConditionReport) {
	var kinds []string
	for _, k := range []struct {
		key   string
		given bool
	}{{"processes", len(c.Processes) > 0}, {"script", c.Script != ""}, {"ping", len(c.Ping) > 0}, {"group", c.Group != ""},
		{"port", c.Port != 0}, {"url", c.URL != ""}, {"standby_of", c.StandbyOf != ""}} {
		if k.given {
			kinds = append(kinds, k.key)
		}
	}
	switch {
	case len(kinds) == 0:
		report("", "one of processes, script, ping, group, port, url and standby_of", "the condition checks nothing")
	case len(kinds) > 1:
		report("", "remove all but one, and define another condition for each of the others",
			"%s cannot be in one condition", strings.Join(kinds, " and "))
	}
}

func checkTarget(key, target string, report ConditionReport) {
	const want = "the address of a router or another machine, for example 10.1.1.254"
	a, err := netip.ParseAddr(target)
	switch a = a.Unmap(); {
	case err != nil:
		report(key, want, "%q is not an IP address (host names and prefix lengths are not allowed)", target)
	case a.IsLoopback():
		report(key, want, "%s is the node itself, so it always answers", a)
	case a.Zone() != "" || a.Is6() && a.IsLinkLocalUnicast():
		report(key, want, "%s works only with the name of an interface, which can differ between nodes", a.WithZone(""))
	case !a.IsGlobalUnicast() && !a.IsLinkLocalUnicast():
		report(key, want, "a machine cannot have the address %s", a)
	}
}

func (c *Condition) checkTimes(report ConditionReport) {
	if !c.Reported() {
		if c.Interval != 0 || c.Fall != 0 || c.Rise != 0 {
			report("group", "leave out interval, fall and rise", "the state of a group is known at once, without checks")
		}
		return
	}
	if t := c.Every(); t < MinConditionInterval || t > MaxConditionInterval {
		report("interval", "100ms to 1h", "the interval %v is not allowed", t)
	}
	if t := c.Timeout; t != 0 && (t < MinConditionInterval || t > MaxConditionInterval) {
		report("timeout", "100ms to 1h", "the timeout %v is not allowed", t)
	}
	inARow := func(key string, n int) {
		if n < 0 || n > MaxConditionInARow {
			report(key, fmt.Sprintf("1 to %d", MaxConditionInARow), "the value %d is not allowed", n)
		}
	}
	inARow("fall", c.Fall)
	inARow("rise", c.Rise)
}

// Pings reports whether the address is one of the condition's targets. It may have a prefix length.
func (c *Condition) Pings(address string) bool {
	address, _, _ = strings.Cut(address, "/")
	a, err := netip.ParseAddr(address)
	for _, target := range c.Ping[:min(len(c.Ping), maxTargets)] {
		if t, _ := netip.ParseAddr(target); err == nil && t.Unmap() == a.Unmap() {
			return true
		}
	}
	return false
}
