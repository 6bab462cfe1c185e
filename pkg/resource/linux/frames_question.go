package linux

import (
	"bytes"
	"encoding/binary"
	"net"
	"net/netip"
)

// neighbourQuestion builds a request for the target, sent from the first of the node's addresses in the target's subnet. If
// there is none, the source is unspecified. That is a last resort: a machine that is just configuring the target
// mistakes such a probe for a rival, and gives up its address (RFC 5227, 2.1.1; RFC 4862, 5.4.3).
func neighbourQuestion(src net.HardwareAddr, own []netip.Prefix, target netip.Addr) []byte {
	for _, p := range own {
		switch {
		case !p.Contains(target):
		case target.Is4():
			return arpFrame(ARPRequest, src, p.Addr(), make(net.HardwareAddr, 6), target)
		default:
			a := target.As16()
			group := netip.AddrFrom16([16]byte{0xff, 2, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0xff, a[13], a[14], a[15]})
			body := append([]byte{icmpSolicitation, 0, 0, 0, 0, 0, 0, 0}, a[:]...)
			body = append(append(body, optionSource, 1), src...)
			return icmpFrame(net.HardwareAddr{0x33, 0x33, 0xff, a[13], a[14], a[15]}, src, p.Addr(), group, body)
		}
	}
	if target.Is4() {
		return ARPProbe(src, target)
	}
	return neighbourProbe(src, target)
}

// ARPAnswerTo is like ARPSender, but accepts only replies to one interface. Other frames arrive even at an interface
// that cannot send.
func ARPAnswerTo(own net.HardwareAddr) func(frame []byte) (net.HardwareAddr, netip.Addr, bool) {
	return func(frame []byte) (net.HardwareAddr, netip.Addr, bool) {
		mac, who, ok := ARPSender(frame)
		ok = ok && binary.BigEndian.Uint16(frame[14+6:]) == ARPReply &&
			(bytes.Equal(frame[:6], own) || bytes.Equal(frame[14+18:14+24], own))
		return mac, who, ok
	}
}
