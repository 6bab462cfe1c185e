package watchdog

import (
	"encoding/binary"
	"fmt"
	"os"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman/wire"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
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
