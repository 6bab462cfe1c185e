//go:build !linux

package apiserver

import "net/netip"

// socketOwner is unknown here, because only Linux tells who has opened a TCP connection.
func socketOwner(_, _ netip.AddrPort) (uid int, known bool) { return 0, false }
