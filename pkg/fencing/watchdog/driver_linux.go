package watchdog

import (
	"bytes"
	"os"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman/wire"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// A driver holds facts about a kernel driver that the driver does not report itself.
type driver struct {
	// twice means that the timeout may pass twice before the machine is reset. iTCO counts down twice unless the
	// firmware resets the machine on the first expiry. The kernel driver allows for that from 5.14 on, but trusts the
	// firmware (Linux commit cb011044e34c). QEMU's q35 with Linux 6.1 takes 10 s for a timeout of 5 s
	// (test/vm/watchdog.sh).
	twice bool
	// keeps means that it keeps counting after an unexpected close, although its options do not say so
	// (drivers/char/ipmi/ipmi_watchdog.c: options are 0).
	keeps bool
	// software means that it runs in the kernel whose failure it should catch, and is paused with that kernel under a
	// hypervisor.
	software bool
	// inexact means that the timeout which it reports need not be the one in force. wdrtas rounds up to minutes, and
	// repeats the requested seconds if the firmware does not say what it has set. Its keep-alive is the firmware's
	// event-scan, which the kernel also calls by itself (drivers/watchdog/wdrtas.c, arch/powerpc/kernel/rtasd.c).
	inexact bool
	// slack says how long after its timeout it may fire.
	slack lease.Slack
	// windowed means that the device takes no pet in the first part of its timeout, so the kernel holds pets back until
	// then (min_hw_heartbeat_ms in drivers/watchdog/watchdog_dev.c). The driver does not say for how long.
	windowed bool
	// acpi means that kernels before 6.1 hold a pet back for up to the shortest timeout in the firmware's table (Linux
	// commit 926e09926795).
	acpi bool
	// unconfirmed means that it ignores the controller's answer to a new timeout, and reads back its own variable.
	unconfirmed bool
	// module names the module that holds its parameters, if it is not in the kernel's watchdog class.
	module string
}

// drivers by the identity that they report.
var drivers = map[string]driver{
	"iTCO_wdt":          {twice: true},
	"IPMI":              {keeps: true, unconfirmed: true, module: "ipmi_watchdog"},
	"Software Watchdog": {software: true},
	"wdrtas":            {inexact: true},
	"wdat_wdt":          {acpi: true},
	// The driver counts 1,024 ticks for a second, and a tick is 32,768 cycles of the PCI clock. That makes 1.007 s with
	// QEMU's cycle of 30 ns, and 1.017 s at 33 MHz.
	"i6300ESB timer": {slack: lease.Slack{Percent: lease.MostPercentSlack}},

	"DA9052 Watchdog":      {slack: lease.Slack{Fixed: 256 * time.Millisecond}},
	"DA9062 WDT":           {slack: lease.Slack{Fixed: 300 * time.Millisecond}},
	"DA9063 Watchdog":      {slack: lease.Slack{Fixed: 256 * time.Millisecond}},
	"K3 RTI Watchdog":      {windowed: true},
	"BD957x Watchdog":      {windowed: true},
	"BD96801 Watchdog":     {windowed: true},
	"xlnx_window watchdog": {windowed: true},
}

// parameter reads a device parameter from the device's class or its module. /dev/watchdog may belong to a driver
// outside the class while a different device is first in the class. That device's attributes are then irrelevant.
func (d driver) parameter(dir, identity, name string) string {
	if d.module != "" {
		return attribute(machineRoot+"/sys/module/"+d.module+"/parameters", name)
	}
	if of := attribute(dir, "identity"); of != "" && of != identity {
		return ""
	}
	return attribute(dir, name)
}

// judge says what a reset by this device proves. action is the driver's parameter of that name, if it has one.
func (d driver) judge(noWayOut, guest bool, action string) (lease.Class, []wire.Warning) {
	switch {
	case d.software && (!noWayOut || guest):
		return lease.Process, []wire.Warning{{Trouble: wire.SoftwareDevice}}
	case d.inexact:
		return lease.Process, []wire.Warning{wire.Inexact.Warning()}
	case action == "none":
		return lease.Process, []wire.Warning{wire.Harmless.Warning()}
	}
	return lease.Independent, d.notes()
}

// notes returns the properties that the leader must allow for.
func (d driver) notes() []wire.Warning {
	switch {
	case measured == 1:
		return nil
	case measured > 1:
		return []wire.Warning{wire.CountsTwice.Warning()}
	case d.twice:
		return []wire.Warning{wire.CountsTwice.Warning(), wire.UntestedTwice.Warning()}
	}
	return []wire.Warning{wire.Untested.Warning()}
}

// Vendor and product names that hypervisors present to their guests.
var hypervisors = []string{"KVM", "QEMU", "VMware", "VMW", "innotek GmbH", "VirtualBox", "Xen", "Bochs", "Parallels", "BHYVE", "OpenStack", "KubeVirt",
	"Amazon EC2", "Google Compute Engine", "Virtual Machine", "Apple Virtualization", "Alibaba Cloud ECS", "Nutanix AHV", "RHEV Hypervisor", "oVirt"}

// virtual reports whether the machine identifies itself as a guest. root is the file system root, "" outside tests. x86
// shows this in the processor flags; ARM, POWER and s390 show it only in their firmware. An unknown machine counts as
// bare metal, and the operator's own test decides.
func virtual(root string) bool {
	for _, f := range []string{"/sys/hypervisor/type", "/proc/device-tree/hypervisor/compatible", "/proc/device-tree/ibm,partition-name"} {
		if _, err := os.Stat(root + f); err == nil {
			return true
		}
	}
	if b, err := os.ReadFile(root + "/proc/cpuinfo"); err == nil && (bytes.Contains(b, []byte(" hypervisor")) || bytes.Contains(b, []byte("pSeries"))) {
		return true
	}
	if b, err := os.ReadFile(root + "/proc/sysinfo"); err == nil && bytes.Contains(b, []byte("VM00")) {
		return true
	}
	for _, name := range []string{"sys_vendor", "product_name", "board_vendor", "bios_vendor"} {
		have := attribute(root+"/sys/class/dmi/id", name)
		for _, h := range hypervisors {
			if strings.HasPrefix(have, h) {
				return true
			}
		}
	}
	return false
}
