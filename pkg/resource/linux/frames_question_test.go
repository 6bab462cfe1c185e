package linux

import (
	"bytes"
	"net"
	"net/netip"
	"testing"
)

// A booting router must not mistake a request for a claim to its address.
func TestQuestionIsSentFromOwnAddress(t *testing.T) {
	mac := net.HardwareAddr{2, 0, 0, 0, 0, 1}
	own := []netip.Prefix{netip.MustParsePrefix("198.51.100.1/24"), netip.MustParsePrefix("192.0.2.1/24"), netip.MustParsePrefix("fe80::5/64")}
	if _, from, _ := ARPSender(neighbourQuestion(mac, own, netip.MustParseAddr("192.0.2.254"))); from != own[1].Addr() {
		t.Errorf("the ARP request comes from %v", from)
	}
	six := neighbourQuestion(mac, own, netip.MustParseAddr("fe80::1"))
	if _, _, claims := neighbourClaim(six); claims || !bytes.Equal(six[14+8:14+24], own[2].Addr().AsSlice()) {
		t.Errorf("the solicitation is %x", six)
	}
	if far := netip.MustParseAddr("203.0.113.1"); !bytes.Equal(neighbourQuestion(mac, own, far), ARPProbe(mac, far)) {
		t.Error("a target outside the own subnets is not asked from no address")
	}
}

func TestOnlyRepliesToThisInterfaceCount(t *testing.T) {
	own, other, router := net.HardwareAddr{2, 0, 0, 0, 0, 1}, net.HardwareAddr{2, 0, 0, 0, 0, 2}, net.HardwareAddr{2, 0, 0, 0, 0, 9}
	gateway, node := netip.MustParseAddr("192.0.2.254"), netip.MustParseAddr("192.0.2.1")
	for name, c := range map[string]struct {
		frame []byte
		want  bool
	}{
		"a reply":             {arpFrame(ARPReply, router, gateway, own, node), true},
		"a reply to another":  {arpFrame(ARPReply, router, gateway, other, node), false},
		"the router's query":  {arpFrame(ARPRequest, router, gateway, own, node), false},
		"a frame that is cut": {arpFrame(ARPReply, router, gateway, own, node)[:20], false},
	} {
		if _, _, got := ARPAnswerTo(own)(c.frame); got != c.want {
			t.Errorf("%s counts as an answer: %v", name, got)
		}
	}
}
