package wire

import "syscall"

var troubleText = [...]string{
	NoTrouble:      "",
	NoRealtime:     "the deadman has no real-time priority, so that a busy machine may be reset",
	NoMemoryLock:   "the deadman's memory is not locked, so that a swapping machine may be reset",
	NoOOMScore:     "the deadman is not protected from the out-of-memory killer",
	NoCgroup:       "the deadman could not leave its caller's cgroup, which may be frozen or ended as a whole",
	NoKillTimer:    "the deadman has no kill timer, so that it may restart the watchdog too late after a pause",
	NoSysrq:        "/proc/sysrq-trigger cannot be opened, so that a reset uses the slower reboot(2)",
	NotHeldTwice:   "no second process holds the watchdog's descriptor, so that the watchdog timeout counts twice",
	SoftwareDevice: "a software watchdog that can be unloaded, or the watchdog of a virtual machine, does not guarantee a reset",
	NoNowayout:     "the watchdog's driver is loaded without nowayout, so that anyone who may open the device may stop it",
	UnknownWayout:  "it is unknown whether the watchdog can be stopped, because the kernel does not report it",
	PlainTimers:    "the deadman uses plain timers because this system has no kill timer, memory lock with demand paging or real-time class for it",
	MuchLocked:     "the deadman has locked more than 4 MiB",
}

// A Note is information that only newer agents may understand. It is sent as the number of a warning without a trouble,
// which older agents skip; a new Trouble would make them refuse the whole frame.
type Note uint16

// The notes.
const (
	BySystem      Note = 1 + iota // this deadman resets the node by the system's own means
	ByLab                         // this deadman resets the node by the lab's watchdog
	CountsTwice                   // the watchdog resets the machine only after twice its timeout, or may do so
	Untested                      // nobody has measured when it does
	UntestedTwice                 // likewise, and such devices are known to let it pass twice
	Harmless                      // the watchdog is set to do nothing when its time is over
	BearsPauses                   // this deadman does not reset the node for a single pause of its clocks
	Inexact                       // the watchdog's driver may report a shorter timeout than the one in force
	KnowsHabits                   // this deadman reports the slack of its watchdog's driver, and switches a pretimeout off
	TimelyOnly                    // the watchdog cannot be trusted with a shorter timeout, so a late grant must not pet it
	Pretimeout                    // the watchdog has a pretimeout that the deadman has not switched off
)

var noteText = map[Note]string{
	Untested: "it was not measured whether the watchdog resets this machine when its timeout ends, but takeovers after a crash depend on it: " +
		"measure it (timing.md), then set --fires-after",
	UntestedTwice: "a watchdog of this kind (iTCO_wdt) may reset the machine only after twice its timeout, so that the timeout counts twice and a takeover " +
		"after a crash takes longer: measure it (timing.md), then set --fires-after",
	Harmless: "the watchdog is configured to do nothing when its timeout ends; load ipmi_watchdog with action=reset",
	Inexact: "the watchdog's driver (wdrtas) counts in minutes and may report a shorter timeout, so that this node's silence does not prove " +
		"its reset: use the device of pseries-wdt, or add a fence device",
	Pretimeout: "the watchdog has a pretimeout, which may panic this machine before its lease ends: load its driver without one",
}

// Warning encodes the note as a warning.
func (n Note) Warning() Warning { return Warning{Errno: uint16(n)} }

// Note returns the note that the warning carries, 0 if it carries none.
func (w Warning) Note() Note {
	if w.Trouble != NoTrouble {
		return 0
	}
	return Note(w.Errno)
}

// Text returns the warning's message, with the system's reason if there is one. It is empty if there is nothing to warn
// about.
func (w Warning) Text() string {
	if w.Trouble == NoTrouble {
		return noteText[w.Note()]
	}
	text := "unknown warning"
	if int(w.Trouble) < len(troubleText) {
		text = troubleText[w.Trouble]
	}
	if w.Errno != 0 {
		text += ": " + syscall.Errno(w.Errno).Error()
	}
	return text
}
