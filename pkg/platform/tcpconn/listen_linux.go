package tcpconn

import (
	"encoding/binary"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

const (
	stateListen = 10
	queueOffset = 56 // of idiag_rqueue in inet_diag_msg
	inodeOffset = 68

	maxUnaccepted = 64 // one that stays is enough to show a hang
)

// listeners is cheap, because the kernel keeps them apart from its table of connections.
func listeners() ([]Listener, error) {
	var out []Listener
	err := dump(listRequest(1<<stateListen, onPort(-1)), make([]byte, 32<<10), func(e *entry) bool {
		out = append(out, Listener{At: e.conn.Local(), Inode: e.inode, Queued: int(e.queued)})
		return len(out) < MaxListed
	})
	return out, err
}

// unaccepted finds the connections by their lack of a file. One that its client has given up stays in the queue.
func unaccepted(port uint16) ([]Conn, error) {
	var out []Conn
	err := dump(listRequest(1<<stateEstablished|1<<stateCloseWait, onPort(int32(port))), make([]byte, 32<<10), func(e *entry) bool {
		if e.inode == 0 {
			out = append(out, e.conn)
		}
		return len(out) < maxUnaccepted
	})
	return out, err
}

// onPort returns a kernel program that selects sockets by their local port, or all for -1.
func onPort(port int32) []byte {
	const size = 4 + 8 // struct inet_diag_bc_op, struct inet_diag_hostcond
	b := binary.NativeEndian.AppendUint16([]byte{opSource, size}, size+4)
	return binary.NativeEndian.AppendUint32(append(b, unix.AF_UNSPEC, 0, 0, 0), uint32(port)) //nolint:gosec // the kernel reads an int
}

func ephemeral() (first, last uint16, err error) {
	text, err := os.ReadFile("/proc/sys/net/ipv4/ip_local_port_range")
	if err == nil {
		_, err = fmt.Sscan(string(text), &first, &last)
	}
	return first, last, err
}
