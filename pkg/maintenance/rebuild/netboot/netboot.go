// Package netboot boots one machine over the network. It answers only the machine's hardware address, and is silent to all others:
//
//	DHCP   the machine's own address, and which file to load. To a machine that runs iPXE already: the script
//	proxy  only the file, for a machine that takes its address from another DHCP server
//	TFTP   iPXE, for firmware that has only PXE
//	HTTP   iPXE's script, the kernel and the initial RAM disk
//
// Serve has no state: when it returns, its ports are closed.
package netboot

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/dhcpv4/server4"
	"github.com/pin/tftp/v3"
)

// A Machine describes the machine to boot and the system that it boots.
type Machine struct {
	MAC       net.HardwareAddr
	Address   netip.Prefix // assigned to it, with the network's prefix length
	Interface string       // this node's interface on the same network
	Own       netip.Addr   // this node's address on that network
	Kernel    string       // path of the file
	Initrd    string       // path of the file
	Words     string       // the kernel command line
	IPXE      string       // directory with undionly.kpxe and ipxe.efi
}

const (
	script    = "boot.ipxe"
	httpPort  = 6197 // fixed, so that a firewall can be opened beforehand
	httpGrace = 2 * time.Second
)

// Serve answers the machine until ctx is done. It calls say with a line for each step that the machine takes.
func Serve(ctx context.Context, m Machine, say func(string)) error {
	for _, file := range []string{m.Kernel, m.Initrd} {
		if _, err := os.Stat(file); err != nil {
			return err
		}
	}
	web, err := net.Listen("tcp4", netip.AddrPortFrom(m.Own, httpPort).String())
	if err != nil {
		return fmt.Errorf("HTTP: %w. Another network boot may run on this node", err)
	}
	defer web.Close()
	files, err := net.ListenUDP("udp4", net.UDPAddrFromAddrPort(netip.AddrPortFrom(m.Own, 69)))
	if err != nil {
		return fmt.Errorf("TFTP: %w. Another TFTP server may run on this node", err)
	}
	defer files.Close()
	s := &server{Machine: m, url: "http://" + web.Addr().String() + "/", say: say}
	dhcp, err := server4.NewServer(m.Interface, &net.UDPAddr{IP: net.IPv4zero, Port: dhcpv4.ServerPort}, s.dhcp)
	if err != nil {
		return fmt.Errorf("DHCP: %w. Another DHCP server may run on this node", err)
	}
	defer dhcp.Close()
	proxy, err := server4.NewServer(m.Interface, &net.UDPAddr{IP: m.Own.AsSlice(), Port: proxyPort}, s.proxy)
	if err != nil {
		return fmt.Errorf("proxy DHCP: %w. Another boot server may run on this node", err)
	}
	defer proxy.Close()

	running := 4
	ends := make(chan error, running)
	boot := tftp.NewServer(s.tftp, nil)
	boot.SetTimeout(3 * time.Second)
	pages := &http.Server{Handler: s, ReadHeaderTimeout: 10 * time.Second}
	go func() { ends <- dhcp.Serve() }()
	go func() { ends <- proxy.Serve() }()
	go func() { ends <- boot.Serve(only{files, s.isMachine}) }()
	go func() { ends <- pages.Serve(&door{web, s.isMachine}) }()
	select {
	case <-ctx.Done():
	case err = <-ends:
		running--
	}
	dhcp.Close()
	proxy.Close()
	boot.Shutdown()
	files.Close()
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), httpGrace)
	defer cancel()
	if pages.Shutdown(last) != nil {
		pages.Close()
	}
	for ; running > 0; running-- {
		<-ends
	}
	if ctx.Err() != nil {
		return nil
	}
	return err
}

type server struct {
	Machine
	url  string
	say  func(string)
	lent atomic.Pointer[netip.Addr] // the address that the machine got from another DHCP server
}

// isMachine reports whether the machine has this address.
func (s *server) isMachine(a netip.Addr) bool {
	lent := s.lent.Load()
	return a.Unmap() == s.Address.Addr() || lent != nil && a.Unmap() == *lent
}

func (s *server) tftp(name string, to io.ReaderFrom) error {
	name = strings.TrimPrefix(name, "/")
	for _, file := range loaders {
		if file != name {
			continue
		}
		f, err := openLoader(s.IPXE, file)
		if err != nil {
			s.say(fmt.Sprintf("%v: install the package ipxe (Red Hat, SUSE: ipxe-bootimgs) on this node", err))
			return err
		}
		defer f.Close()
		_, err = to.ReadFrom(f)
		return err
	}
	return errors.New("there is no such file")
}

// otherNames maps loaders to their names in Red Hat's and SUSE's package ipxe-bootimgs.
var otherNames = map[string]string{"ipxe.efi": "ipxe-x86_64.efi"}

func openLoader(dir, file string) (*os.File, error) {
	f, err := os.Open(filepath.Join(dir, file))
	if other := otherNames[file]; other != "" && errors.Is(err, os.ErrNotExist) {
		return os.Open(filepath.Join(dir, other))
	}
	return f, err
}

// ServeHTTP implements http.Handler.
func (s *server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch r.URL.Path {
	case "/" + script:
		fmt.Fprintf(w, "#!ipxe\nkernel %skernel initrd=initrd %s\ninitrd %sinitrd\nboot\n", s.url, s.Words, s.url)
	case "/kernel":
		http.ServeFile(w, r, s.Kernel)
	case "/initrd":
		s.say("the machine loads its rescue system")
		http.ServeFile(w, r, s.Initrd)
	default:
		http.NotFound(w, r)
	}
}

// only forwards packets from the machine and drops all others.
type only struct {
	*net.UDPConn
	from func(netip.Addr) bool
}

func (o only) ReadFrom(b []byte) (int, net.Addr, error) {
	for {
		n, from, err := o.UDPConn.ReadFromUDPAddrPort(b)
		if err != nil || o.from(from.Addr()) {
			return n, net.UDPAddrFromAddrPort(from), err
		}
	}
}

// A door accepts connections only from the machine.
type door struct {
	net.Listener
	from func(netip.Addr) bool
}

func (d *door) Accept() (net.Conn, error) {
	for {
		c, err := d.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if from, err := netip.ParseAddrPort(c.RemoteAddr().String()); err == nil && d.from(from.Addr()) {
			return c, nil
		}
		c.Close()
	}
}
