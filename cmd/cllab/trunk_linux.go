package main

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
)

// A trunk joins the sites' bridges of one network. It is a switch in this process, because many kernels lack netem,
// and because a cut between two sites must leave both their way to a third.
type trunk struct {
	cfg     *lab.Config
	faults  *siteFaults
	ends    []*os.File     // by site: a TAP device on its bridge
	delayed []chan pending // by site: the frames on their way there
	subnets []netip.Prefix // by site, with SiteSubnets

	mu    sync.Mutex
	where map[[6]byte]int // the site from which each hardware address last sent
}

type pending struct {
	due   time.Time
	frame []byte
}

// framesOnTheWay is how many frames a link holds. It drops more, as a full link does.
const framesOnTheWay = 4096

// joinSites makes the bridges of network k in the sites, and forwards between them until the process ends.
func joinSites(cfg *lab.Config, k int, faults *siteFaults) error {
	t := &trunk{cfg: cfg, faults: faults, where: map[[6]byte]int{}}
	for site := range len(cfg.Sites) + 1 {
		if site > 0 {
			if err := addBridge(bridgeName(site, k)); err != nil {
				return err
			}
		}
		end, err := addTap(fmt.Sprintf("trunk%ds%d", k, site), bridgeName(site, k))
		if err != nil {
			return err
		}
		t.ends, t.delayed = append(t.ends, end), append(t.delayed, make(chan pending, framesOnTheWay))
		t.subnets = append(t.subnets, netip.MustParsePrefix(cfg.AddressIn(site, k, 0)+"/24"))
	}
	for site := range t.ends {
		go t.receive(site)
		go t.deliver(site)
	}
	return nil
}

func addTap(name, bridge string) (*os.File, error) {
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, fmt.Errorf("open /dev/net/tun, which a lab with sites needs (is the module tun loaded?): %w", err)
	}
	request, err := unix.NewIfreq(name)
	if err == nil {
		request.SetUint16(unix.IFF_TAP | unix.IFF_NO_PI)
		err = unix.IoctlIfreq(fd, unix.TUNSETIFF, request)
	}
	if err != nil {
		unix.Close(fd)
		return nil, fmt.Errorf("add the TAP device %s: %w", name, err)
	}
	if err := plug(name, bridge); err != nil {
		unix.Close(fd)
		return nil, err
	}
	return os.NewFile(uintptr(fd), name), linkUp(name)
}

const ethernetHeader = 14

func (t *trunk) receive(from int) {
	buffer := make([]byte, 1<<16)
	for {
		n, err := t.ends[from].Read(buffer)
		if err != nil {
			return
		}
		if n >= ethernetHeader {
			t.forward(from, buffer[:n])
		}
	}
}

func (t *trunk) forward(from int, frame []byte) {
	t.mu.Lock()
	t.where[[6]byte(frame[6:])] = from
	only, known := t.where[[6]byte(frame)]
	t.mu.Unlock()
	origin := from
	if t.cfg.SiteSubnets { // the client is the router, so the source address tells where its frames began
		if origin = t.siteOfSender(frame); from != 0 && t.cfg.Cloud {
			origin = from // a service address may be in any site
		} else if from != 0 && origin != from {
			return // no router knows the way to an address in the wrong site
		}
	}
	for to, end := range t.ends {
		routed := t.cfg.SiteSubnets && from != 0 && to != 0
		switch {
		case to == from, known && to != only, routed, !t.faults.reaches(origin, to):
		case origin == 0 || to == 0 || t.cfg.RoundTrip == 0:
			_, _ = end.Write(frame) // a frame may get lost
		default:
			select {
			case t.delayed[to] <- pending{time.Now().Add(t.cfg.RoundTrip / 2), slices.Clone(frame)}:
			default:
			}
		}
	}
}

// siteOfSender returns the site whose subnet has the frame's source address. It is 0 for the client's own frames.
func (t *trunk) siteOfSender(frame []byte) int {
	at := map[uint16]int{unix.ETH_P_IP: ethernetHeader + 12, unix.ETH_P_ARP: ethernetHeader + 14}[binary.BigEndian.Uint16(frame[12:])]
	if at == 0 || len(frame) < at+4 {
		return 0
	}
	sender := netip.AddrFrom4([4]byte(frame[at:]))
	site := 1 + slices.IndexFunc(t.subnets[1:], func(p netip.Prefix) bool { return p.Contains(sender) })
	if text := sender.String(); text == t.cfg.GatewayIn(site) || text == t.cfg.ClientAddress(1) || t.cfg.Cloud && sender.As4()[3] > lab.MaxNodes {
		return 0
	}
	return site
}

func (t *trunk) deliver(to int) {
	for p := range t.delayed[to] {
		<-time.After(time.Until(p.due))
		_, _ = t.ends[to].Write(p.frame) // a frame may get lost
	}
}
