package smux

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/holdfast-ha/holdfast/pkg/tools/snmp/mib"
)

// Tags of the encoding (BER) that SMUX and SNMPv1 use.
const (
	tagInteger  = 0x02
	tagString   = 0x04
	tagOID      = 0x06
	tagSequence = 0x30
	tagAddress  = 0x40
)

const maxMessage = 1 << 16 // from the agent; SNMP's own messages are not longer

var errEncoding = errors.New("a message from snmpd cannot be decoded")

// readMessage takes one message from the agent.
func readMessage(in *bufio.Reader) (tag byte, body []byte, err error) {
	if tag, err = in.ReadByte(); err != nil {
		return 0, nil, err
	}
	first, err := in.ReadByte()
	if err != nil {
		return 0, nil, err
	}
	size := int(first)
	if first > 127 {
		var rest [3]byte
		n := int(first & 127)
		if n == 0 || n > len(rest) {
			return 0, nil, errEncoding
		}
		if _, err := io.ReadFull(in, rest[:n]); err != nil {
			return 0, nil, err
		}
		size = 0
		for _, b := range rest[:n] {
			size = size<<8 | int(b)
		}
	}
	if size > maxMessage {
		return 0, nil, fmt.Errorf("snmpd sent a message of %d bytes; at most %d are expected", size, maxMessage)
	}
	body = make([]byte, size)
	_, err = io.ReadFull(in, body)
	return tag, body, err
}

// take splits the first element from a list.
func take(b []byte) (tag byte, body, rest []byte, err error) {
	if len(b) < 2 {
		return 0, nil, nil, errEncoding
	}
	size, at := int(b[1]), 2
	if size > 127 {
		n := size & 127
		if n == 0 || n > 3 || len(b) < 2+n {
			return 0, nil, nil, errEncoding
		}
		size, at = 0, 2+n
		for _, x := range b[2:at] {
			size = size<<8 | int(x)
		}
	}
	if len(b)-at < size {
		return 0, nil, nil, errEncoding
	}
	return b[0], b[at : at+size], b[at+size:], nil
}

// takeTag is take for an element whose tag is known.
func takeTag(b []byte, want byte) (body, rest []byte, err error) {
	tag, body, rest, err := take(b)
	if err == nil && tag != want {
		err = errEncoding
	}
	return body, rest, err
}

func parseOID(b []byte) (mib.OID, error) {
	if len(b) == 0 || b[len(b)-1] > 127 {
		return nil, errEncoding
	}
	var o mib.OID
	n := uint64(0)
	for _, x := range b {
		n = n<<7 | uint64(x&127)
		if n > math.MaxUint32 || len(o) >= mib.MaxLength {
			return nil, errEncoding
		}
		if x > 127 {
			continue
		}
		if o == nil { // the first two numbers are encoded as one
			top := min(n/40, 2)
			o = mib.OID{uint32(top), uint32(n - 40*top)}
		} else {
			o = append(o, uint32(n))
		}
		n = 0
	}
	return o, nil
}

func element(tag byte, body []byte) []byte {
	out := []byte{tag}
	switch n := len(body); {
	case n < 128:
		out = append(out, byte(n))
	case n < 1<<8:
		out = append(out, 0x81, byte(n))
	case n < 1<<16:
		out = append(out, 0x82, byte(n>>8), byte(n))
	default:
		out = append(out, 0x83, byte(n>>16), byte(n>>8), byte(n))
	}
	return append(out, body...)
}

func integer(n int32) []byte {
	b := []byte{byte(n >> 24), byte(n >> 16), byte(n >> 8), byte(n)}
	for len(b) > 1 && (b[0] == 0 && b[1] < 128 || b[0] == 255 && b[1] > 127) {
		b = b[1:]
	}
	return element(tagInteger, b)
}

func identifier(o mib.OID) []byte {
	b := []byte{byte(o[0]*40 + o[1])}
	for _, n := range o[2:] {
		for shift := 28; shift > 0; shift -= 7 {
			if n>>shift > 0 {
				b = append(b, byte(n>>shift)|128)
			}
		}
		b = append(b, byte(n&127))
	}
	return element(tagOID, b)
}
