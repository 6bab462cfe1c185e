package drbd

import (
	"context"
	"encoding/binary"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"syscall"
)

// Netlink implements the executor's System. It plays only the request that has the secret, and lists that among the
// commands as drbdsetup's.
func (m *Machine) Netlink(_ context.Context, family string, request []byte) ([]byte, error) {
	const opConnect, opNetOptions, noError = 10, 29, 101
	var nine bool
	if m.pair.do(func() { nine = m.pair.nine }); family != "drbd" || request[0] != map[bool]byte{false: opConnect, true: opNetOptions}[nine] {
		return nil, syscall.EOPNOTSUPP
	}
	nests := attributes(request[12:])
	context, options := attributes(nests[2]), attributes(nests[5])
	text := func(b []byte) string { return strings.TrimSuffix(string(b), "\x00") }
	var line string
	if nine {
		line = fmt.Sprintf("drbdsetup net-options %s %d", text(context[2]), binary.NativeEndian.Uint32(context[6]))
	} else {
		line = fmt.Sprintf("drbdsetup connect %s %s %s", text(context[2]), endpoint(context[3]), endpoint(context[4]))
	}
	if options[25] != nil {
		line += " --discard-my-data"
	}
	code := noError
	m.pair.do(func() {
		m.commands = append(m.commands, line)
		if out, exit := m.play(strings.Fields(line + " --shared-secret=" + text(options[1]))); exit != 0 {
			_, number, _ := strings.Cut(out, "(")
			code, _ = strconv.Atoi(strings.Split(number, ")")[0]) // 0 is a failure too
		}
	})
	return binary.NativeEndian.AppendUint32(request[:8:8], uint32(code)), nil
}

func attributes(b []byte) map[uint16][]byte {
	const flags = 0xc000
	found := map[uint16][]byte{}
	for len(b) > 0 {
		size := binary.NativeEndian.Uint16(b)
		found[binary.NativeEndian.Uint16(b[2:])&^flags], b = b[4:size], b[(size+3)&^3:]
	}
	return found
}

func endpoint(socket []byte) string {
	port := binary.BigEndian.Uint16(socket[2:])
	if len(socket) == 16 {
		return "ipv4:" + netip.AddrPortFrom(netip.AddrFrom4([4]byte(socket[4:])), port).String()
	}
	return "ipv6:" + netip.AddrPortFrom(netip.AddrFrom16([16]byte(socket[8:])), port).String()
}
