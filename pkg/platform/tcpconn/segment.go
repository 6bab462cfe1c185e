package tcpconn

import (
	"encoding/binary"
)

const (
	headerSize  = 20 // of TCP, without options
	protocolTCP = 6
	flagACK     = 0x10
)

// Numbers returns the numbers to pass to SendACKs in turn for one attempt. A firewall that tracks the client's
// connections treats a segment as invalid if its sequence or acknowledgement is ahead of the connection's. Each is
// behind in one half of the range, so one of these four gets through. No window contains the numbers of two out of 8
// attempts.
func Numbers(try int) [4]uint32 {
	n := uint32(try) << 28
	return [4]uint32{n, n | 1, n | 2, n | 3}
}

// ackSegment builds a TCP segment without data from the connection's local end to its remote end. Its numbers almost
// certainly do not match the connection's. In any state, the remote end answers such a segment with the numbers that it
// expects (RFC 9293, 3.10.7.4) and changes nothing. The two lowest bits of number move the sequence number and the
// acknowledgement number into the other half of the range.
func ackSegment(c Conn, number uint32) []byte {
	b := make([]byte, headerSize)
	binary.BigEndian.PutUint16(b[0:], c.localPort)
	binary.BigEndian.PutUint16(b[2:], c.remotePort)
	binary.BigEndian.PutUint32(b[4:], number^(number&1)<<31)
	binary.BigEndian.PutUint32(b[8:], number^(number&2)<<30)
	b[12], b[13] = headerSize/4<<4, flagACK
	binary.BigEndian.PutUint16(b[14:], 1024) // the window
	binary.BigEndian.PutUint16(b[16:], checksum(c, b))
	return b
}

// checksum returns the checksum of the segment and the pseudo-header. The prefix of a mapped IPv4 address adds 0xffff
// for each of the two addresses, which is zero in this arithmetic, so one sum serves both families.
func checksum(c Conn, segment []byte) uint16 {
	sum := uint32(protocolTCP + len(segment))
	for _, part := range [][]byte{c.local[:], c.remote[:], segment} {
		for i := 0; i+1 < len(part); i += 2 {
			sum += uint32(binary.BigEndian.Uint16(part[i:]))
		}
	}
	for sum > 0xffff {
		sum = sum>>16 + sum&0xffff
	}
	return ^uint16(sum)
}
