package tcpconn

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

const (
	extensionsOffset = 3 // of idiag_ext in inet_diag_req
	infoAttr         = 2 // INET_DIAG_INFO, which has a struct tcp_info
	retransmitsAt    = 2
	lastDataSentAt   = 44
	lastDataRecvAt   = 52
	bytesAckedAt     = 120

	// A handshake, or a refusal, follows the client's data at once and is short.
	reflexMillis, reflexBytes = 100, 64 << 10
)

// StillServes reports whether a process that listens on the port has sent data to one of its clients within that time.
// If it accepts no connection, it is then full, and does not hang. Children that have closed the listener do not count,
// because they go on when the process that accepts connections hangs.
func StillServes(port uint16, within time.Duration) bool {
	return sends(port, func(info []byte) bool { return sentWithin(info, within) })
}

// StillAnswers is like StillServes, but leaves out what a server sends even while all of its requests hang.
func StillAnswers(port uint16, within time.Duration) bool {
	return sends(port, func(info []byte) bool {
		order := binary.NativeEndian
		return len(info) >= bytesAckedAt+8 && sentWithin(info, within) && (order.Uint64(info[bytesAckedAt:]) >= reflexBytes ||
			order.Uint32(info[lastDataRecvAt:]) >= order.Uint32(info[lastDataSentAt:])+reflexMillis)
	})
}

// sends reports whether a process that listens on the port has a connection whose struct tcp_info counts.
func sends(port uint16, counts func(info []byte) bool) bool {
	listening, sending := map[uint32]bool{}, map[uint32]bool{}
	request := listRequest(1<<stateListen|1<<stateEstablished, onPort(int32(port)))
	request[messageHeader+extensionsOffset] = 1 << (infoAttr - 1)
	err := dump(request, make([]byte, 64<<10), func(e *entry) bool {
		if e.state == stateListen {
			listening[e.inode] = true
		} else if e.inode != 0 && counts(infoIn(e.attributes)) {
			sending[e.inode] = true
		}
		return len(sending) < MaxListed
	})
	if err != nil || len(sending) == 0 {
		return false
	}
	processes, _ := filepath.Glob("/proc/[0-9]*/fd")
	for _, dir := range processes {
		if hasBoth(dir, listening, sending) {
			return true
		}
	}
	return false
}

// sentWithin leaves out what the kernel sends again by itself.
func sentWithin(info []byte, within time.Duration) bool {
	return len(info) >= lastDataSentAt+4 && info[retransmitsAt] == 0 &&
		time.Duration(binary.NativeEndian.Uint32(info[lastDataSentAt:]))*time.Millisecond < within
}

func infoIn(attributes []byte) []byte {
	for b := attributes; len(b) >= 4; {
		size := int(binary.NativeEndian.Uint16(b))
		if size < 4 || size > len(b) {
			return nil
		}
		if binary.NativeEndian.Uint16(b[2:]) == infoAttr {
			return b[4:size]
		}
		b = b[min((size+3)&^3, len(b)):]
	}
	return nil
}

// hasBoth reports whether a directory of descriptors has a socket of each set.
func hasBoth(dir string, a, b map[uint32]bool) bool {
	var hasA, hasB bool
	descriptors, _ := os.ReadDir(dir) // the process may have ended
	for _, d := range descriptors {
		target, _ := os.Readlink(filepath.Join(dir, d.Name()))
		number, isSocket := strings.CutPrefix(target, "socket:[")
		if inode, err := strconv.ParseUint(strings.TrimSuffix(number, "]"), 10, 32); isSocket && err == nil {
			hasA, hasB = hasA || a[uint32(inode)], hasB || b[uint32(inode)]
		}
		if hasA && hasB {
			return true
		}
	}
	return false
}
