package fenceagent

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// seconds returns 0 for a value that is not a whole number. The agent itself rejects that.
func seconds(value string) time.Duration {
	n, _ := strconv.ParseInt(strings.TrimSpace(value), 10, 32)
	return time.Duration(n) * time.Second
}

// Patience returns the TIMEOUT that the device should have instead of its own, and why. It returns 0 if TIMEOUT already
// lets the agent wait for its power_timeout, or if that is no longer than the usual one.
//
// The library of the fence-agents project counts power_timeout in queries, with a pause of a second after each. A cloud
// needs time to answer each of them too, so the result allows twice as much.
func (m *Metadata) Patience(d *cluster.FenceDevice) (better time.Duration, why string) {
	values := m.values(d)
	of := func(name string) time.Duration { return max(0, seconds(m.effective(values, name))) }
	power, before := of("power_timeout"), of("delay")+of("power_wait")
	better = min(before+2*power, cluster.MaxFenceTimeout)
	if power <= DefaultTimeout || timeout(d) > before+power || timeout(d) >= better {
		return 0, ""
	}
	return better, fmt.Sprintf("its agent waits up to %s s for a node to go off (power_timeout)", cluster.FormatSeconds(power))
}

// Impatience says that TIMEOUT would end the agent while it still waits for the power, or returns "".
func (m *Metadata) Impatience(d *cluster.FenceDevice) string {
	better, why := m.Patience(d)
	if better == 0 {
		return ""
	}
	return fmt.Sprintf("%s, but TIMEOUT ends it after %s s. Run: clmgr modify fence_device %s TIMEOUT=%s",
		why, cluster.FormatSeconds(timeout(d)), d.Name, cluster.FormatSeconds(better))
}
