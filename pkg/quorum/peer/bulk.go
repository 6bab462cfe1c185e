package peer

import (
	"crypto/tls"
	"net"
)

// ProtoBulk carries backup images between members. Each stream has its own connection, so that it delays neither calls
// nor leases. It is never relayed through another member, because relays are reserved for the log and for leases.
const ProtoBulk = "holdfast-bulk/1"

// allowPauses prepares a connection whose reader may wait for a disk. Linux counts the time during which the reader's
// window is closed as unacknowledged time (tcp(7), TCP_USER_TIMEOUT), and would drop the connection after userTimeout.
// Such a connection also loses the priority of heartbeats.
func allowPauses(c net.Conn) {
	if secure, ok := c.(*tls.Conn); ok {
		c = secure.NetConn()
	}
	if t, ok := c.(*tracked); ok {
		c = t.Conn
	}
	clearPriority(c)
	tune(c, imageStall)
}
