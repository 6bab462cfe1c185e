package linux

import (
	"log/slog"
	"net/netip"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// DefaultProbeWait is how long to wait for an answer to one ARP or neighbour-solicitation probe before taking an
// address. The lease and the log already guarantee that no cluster node holds it; the probe detects foreign hosts.
const DefaultProbeWait = 50 * time.Millisecond

// preparedFor is how long an unanswered advance probe can replace the probe before an address is taken. A foreign host
// that takes the address in that time goes unnoticed, just as it would right after a probe.
const preparedFor = 500 * time.Millisecond

// announceAfter is the schedule for announcing a newly taken address. Switches and neighbours may miss the first
// frames, for example because a port has just come up.
var announceAfter = []time.Duration{100 * time.Millisecond, 500 * time.Millisecond, time.Second, 2 * time.Second}

// announceLate ends that schedule, because another node may have taken the address during a pause of this one.
const announceLate = 2 * time.Second

// AddressOptions configure the address executors. The zero value is usable.
type AddressOptions struct {
	ProbeWait time.Duration // defaults to DefaultProbeWait; negative disables the probe
	Logger    *slog.Logger
}

// A Detour redirects the outgoing traffic of one interface through another on the same network.
type Detour struct {
	From, To string
	Own      []netip.Addr // the node's own addresses on the network, for which To is announced (IPv4)
}

// A LinkEvent is an executor.LinkEvent with the kernel's interface index.
type LinkEvent = executor.LinkEvent
