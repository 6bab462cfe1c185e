package netboot

import (
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/iana"
)

// There is no way to know in advance whether the network has its own DHCP server, or which server's address the
// firmware will take. So the firmware gets two offers: one with an address, and a proxy offer, which has only the boot
// file and works with an address from any server. TestRealFirmwareBoots checks this with iPXE and UEFI alongside
// dnsmasq.

const (
	leaseTime = time.Hour
	proxyPort = 4011
	pxeClass  = "PXEClient"
)

// loaders maps the architecture that the firmware reports to an iPXE file.
var loaders = map[iana.Arch]string{
	iana.INTEL_X86PC: "undionly.kpxe", iana.EFI_X86_64: "ipxe.efi", iana.EFI_BC: "ipxe.efi",
}

// dhcp answers the machine and ignores all other clients.
func (s *server) dhcp(conn net.PacketConn, peer net.Addr, m *dhcpv4.DHCPv4) {
	if !s.fromMachine(m) {
		return
	}
	lease := []dhcpv4.Modifier{dhcpv4.WithYourIP(s.Address.Addr().AsSlice()),
		dhcpv4.WithNetmask(net.CIDRMask(s.Address.Bits(), 32)), dhcpv4.WithLeaseTime(uint32(leaseTime.Seconds()))}
	switch m.MessageType() {
	case dhcpv4.MessageTypeDiscover:
		if s.bootFile(m) != "" { // first, because UEFI (OVMF 2022.11) takes its address from the last offer
			s.answer(conn, peer, m, dhcpv4.MessageTypeOffer, asProxy(m)...)
		}
		s.answer(conn, peer, m, dhcpv4.MessageTypeOffer, lease...)
	case dhcpv4.MessageTypeRequest:
		if id := m.ServerIdentifier(); id != nil && !id.Equal(s.Own.AsSlice()) {
			s.noteLent(m.RequestedIPAddress())
			return
		}
		s.answer(conn, peer, m, dhcpv4.MessageTypeAck, lease...)
	default:
	}
}

// proxy answers firmware that already has an address and asks the proxy for its boot file again.
func (s *server) proxy(conn net.PacketConn, peer net.Addr, m *dhcpv4.DHCPv4) {
	if !s.fromMachine(m) || m.MessageType() != dhcpv4.MessageTypeRequest || s.bootFile(m) == "" {
		return
	}
	s.noteLent(m.ClientIPAddr)
	s.answer(conn, peer, m, dhcpv4.MessageTypeAck, append(asProxy(m), dhcpv4.WithClientIP(m.ClientIPAddr))...)
}

func (s *server) fromMachine(m *dhcpv4.DHCPv4) bool {
	return m.OpCode == dhcpv4.OpcodeBootRequest && slices.Equal(m.ClientHWAddr, s.MAC)
}

// noteLent lets the machine load its files from an address that another server has assigned to it.
func (s *server) noteLent(ip net.IP) {
	a, ok := netip.AddrFromSlice(ip.To4())
	if ok && !a.IsUnspecified() && !s.isMachine(a) {
		s.lent.Store(&a)
		s.say("the machine has the address " + a.String() + " from another DHCP server")
	}
}

// asProxy marks a reply as coming from a boot server.
func asProxy(m *dhcpv4.DHCPv4) []dhcpv4.Modifier {
	return []dhcpv4.Modifier{dhcpv4.WithOption(dhcpv4.OptClassIdentifier(pxeClass)),
		dhcpv4.WithOptionCopied(m, dhcpv4.OptionClientMachineIdentifier)}
}

func (s *server) answer(conn net.PacketConn, peer net.Addr, m *dhcpv4.DHCPv4, kind dhcpv4.MessageType,
	more ...dhcpv4.Modifier) {
	own := net.IP(s.Own.AsSlice())
	r, err := dhcpv4.NewReplyFromRequest(m, append(more, dhcpv4.WithMessageType(kind), dhcpv4.WithServerIP(own),
		dhcpv4.WithOption(dhcpv4.OptServerIdentifier(own)))...)
	if err != nil {
		return
	}
	if file := s.bootFile(m); file != "" {
		r.BootFileName = file
		r.UpdateOption(dhcpv4.OptBootFileName(file))
		r.UpdateOption(dhcpv4.OptTFTPServerName(s.Own.String()))
		if kind == dhcpv4.MessageTypeAck {
			s.say("the machine boots over the network: it is to load " + file)
		}
	}
	_, _ = conn.WriteTo(r.ToBytes(), peer) // the client retries
}

// bootFile returns the file that the machine loads next. iPXE is recognised by its user class, because it would
// otherwise load itself for ever. A system that only wants an address gets no file.
func (s *server) bootFile(m *dhcpv4.DHCPv4) string {
	if slices.Contains(m.UserClass(), "iPXE") {
		return s.url + script
	}
	if !strings.HasPrefix(m.ClassIdentifier(), pxeClass) {
		return ""
	}
	for _, arch := range m.ClientArch() {
		if file := loaders[arch]; file != "" {
			return file
		}
	}
	return loaders[iana.INTEL_X86PC]
}
