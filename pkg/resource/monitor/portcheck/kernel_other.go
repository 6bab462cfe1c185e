//go:build !linux

package portcheck

import (
	"net/netip"
	"time"
)

// inQueue never knows: this system does not show whether a process has accepted a connection.
func inQueue(_, _ netip.AddrPort) (queued, known bool) { return false, false }

// listensAt reports false: on this system a process cannot listen at an address that the node does not have.
func listensAt(netip.AddrPort) bool { return false }

// stillServes reports false: this system does not show when a connection has last sent data.
func stillServes(uint16, time.Duration) bool { return false }

func stillAnswers(uint16, time.Duration) bool { return false }
