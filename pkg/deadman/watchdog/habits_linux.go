package watchdog

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/deadman/wire"
	"github.com/holdfast-ha/holdfast/pkg/lease"
)

// machineRoot is the directory that has this machine's /sys and /proc. It is "" outside tests.
var machineRoot string

// habits returns the notes on how the device's reset can differ from its timeout. Measuring one or two timeouts shows
// none of this, so they apply whatever the operator has measured.
func (d driver) habits() []wire.Warning {
	slack, known := d.slack, !d.windowed
	if d.acpi && kernelBefore(6, 1) {
		slack.Fixed, known = shortestACPITimeout()
	}
	switch {
	case !known || slack.Fixed > lease.MostFixedSlack:
		// A pet that waited longer than the timeout would find the machine reset, so two timeouts cover any delay.
		return []wire.Warning{wire.CountsTwice.Warning(), wire.TimelyOnly.Warning()}
	case d.unconfirmed:
		return append(wire.SlackNotes(slack), wire.TimelyOnly.Warning())
	}
	return wire.SlackNotes(slack)
}

// kernelBefore reports whether the running kernel is older than that version, or of an unknown one.
func kernelBefore(major, minor int) bool {
	var haveMajor, haveMinor int
	_, err := fmt.Sscanf(attribute(machineRoot+"/proc/sys/kernel", "osrelease"), "%d.%d", &haveMajor, &haveMinor)
	return err != nil || haveMajor < major || haveMajor == major && haveMinor < minor
}

// shortestACPITimeout reads the shortest timeout from the firmware's Watchdog Action Table.
func shortestACPITimeout() (shortest time.Duration, ok bool) {
	const periodAt, minCountAt = 48, 56 // struct acpi_table_wdat; the period is in milliseconds
	table, err := os.ReadFile(machineRoot + "/sys/firmware/acpi/tables/WDAT")
	if err != nil || len(table) < minCountAt+4 {
		return 0, false
	}
	ms := uint64(binary.LittleEndian.Uint32(table[periodAt:])) * uint64(binary.LittleEndian.Uint32(table[minCountAt:]))
	return time.Duration(min(ms, uint64(time.Hour.Milliseconds()))) * time.Millisecond, true
}

// Unreported returns the notes that a deadman of an earlier release leaves out, because it does not know the habits of
// its driver. Such a deadman does not name its device either, so the notes cover every watchdog that is running.
func Unreported(s wire.State) (notes []wire.Warning) {
	oldest := !s.Has(wire.BearsPauses) && !s.Has(wire.ByLab) // the first release sends no notes at all
	if !s.Independent || s.Has(wire.KnowsHabits) || !s.Has(wire.BySystem) && !oldest {
		return nil
	}
	dirs, _ := filepath.Glob(machineRoot + "/sys/class/watchdog/*") // the pattern is valid
	for _, dir := range dirs {
		if attribute(dir, "state") == "active" {
			notes = append(notes, found(attribute(dir, "identity"), dir)...)
		}
	}
	for identity, d := range drivers {
		if d.module != "" && d.parameter("", identity, "nowayout") != "" { // it is loaded, but does not show whether it runs
			notes = append(notes, found(identity, "")...)
		}
	}
	return notes
}

// found returns the notes for a device that another process has open.
func found(identity, dir string) []wire.Warning {
	d := drivers[identity]
	if pretimeout := d.parameter(dir, identity, "pretimeout"); pretimeout != "" && pretimeout != "0" {
		return append(d.habits(), wire.Pretimeout.Warning())
	}
	return d.habits()
}
