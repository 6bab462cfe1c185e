package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
)

// A router imitates a cloud's network in the client's namespace. The nodes' ports are isolated, so all their traffic
// passes it. It answers every ARP request itself, learns nothing from ARP, and forwards a service address only by its
// table. Packets keep their destination address, so the nodes answer directly.
type router struct {
	sup    *supervisor
	inside *thread // in the client's namespace

	mu       sync.Mutex
	routes   map[netip.Addr][]int // the nodes by their numbers
	balanced map[netip.Addr]bool
	api      lab.APIState
	delay    time.Duration
}

func newRouter(s *supervisor) (r *router, err error) {
	r = &router{sup: s, routes: map[netip.Addr][]int{}, balanced: map[netip.Addr]bool{}, api: lab.APIWorking}
	r.inside = r.newThread()
	r.inside.do(func() {
		err = errors.Join(r.fixNeighbours(), r.answerARP(), r.offerAPI(),
			os.WriteFile("/proc/sys/net/ipv4/conf/all/rp_filter", []byte("0"), 0),
			os.WriteFile("/proc/sys/net/ipv4/conf/eth0/rp_filter", []byte("0"), 0))
		// A balancer spreads connections, not clients. Without multipath routing, only two answering nodes fail.
		_ = os.WriteFile("/proc/sys/net/ipv4/fib_multipath_hash_policy", []byte("1"), 0)
	})
	if err != nil {
		return nil, fmt.Errorf("set up the cloud's router: %w", err)
	}
	return r, nil
}

func (r *router) newThread() *thread {
	return newThread(func() {
		if err := unix.Setns(int(r.sup.fabric.client.Fd()), unix.CLONE_NEWNET); err != nil {
			panic("enter the client's network namespace: " + err.Error())
		}
	})
}

// fixNeighbours turns the kernel's ARP off, so that only the nodes' own addresses can be reached without a route.
func (r *router) fixNeighbours() error {
	link, err := netlink.LinkByName(interfaceName(1))
	if err != nil {
		return err
	}
	err = netlink.LinkSetARPOff(link)
	for n := 1; n <= r.sup.cfg.Nodes; n++ {
		err = errors.Join(err, netlink.NeighSet(&netlink.Neigh{LinkIndex: link.Attrs().Index, State: netlink.NUD_PERMANENT,
			IP: net.ParseIP(r.sup.cfg.Address(n, 1)), HardwareAddr: hardwareAddr(n, 1)}))
	}
	return err
}

// answerARP claims every address that a node asks for, also in a probe without a sender. It ignores announcements.
func (r *router) answerARP() error {
	link, err := netlink.LinkByName(interfaceName(1))
	if err != nil {
		return err
	}
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return err
	}
	wire := os.NewFile(uintptr(fd), "arp")
	protocol := binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, unix.ETH_P_ARP))
	if err := unix.Bind(fd, &unix.SockaddrLinklayer{Protocol: protocol, Ifindex: link.Attrs().Index}); err != nil {
		return errors.Join(err, wire.Close())
	}
	go func() {
		own, frame := []byte(hardwareAddr(0, 1)), make([]byte, 42)
		header, operation, sender, target := frame[12:20], frame[20:22], frame[22:32], frame[38:42]
		for {
			n, err := wire.Read(frame)
			if err != nil {
				slog.Error("the router answers ARP no more", "error", err)
				return
			}
			if n == len(frame) && operation[1] == 1 && !bytes.Equal(sender[6:], target) {
				_, _ = wire.Write(slices.Concat(sender[:6], own, header, []byte{0, 2}, own, target, sender)) // a frame may get lost
			}
		}
	}()
	return nil
}

// lead makes an address lead to the nodes, or nowhere.
func (r *router) lead(address netip.Addr, nodes ...int) (err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if old, known := r.routes[address]; known && slices.Equal(old, nodes) {
		return nil
	}
	route := &netlink.Route{Dst: netlink.NewIPNet(address.AsSlice()), Src: net.ParseIP(r.sup.cfg.ClientAddress(1))}
	for _, n := range nodes {
		route.MultiPath = append(route.MultiPath, &netlink.NexthopInfo{Gw: net.ParseIP(r.sup.cfg.Address(n, 1))})
	}
	switch len(nodes) {
	case 0: // to the router's own interface, where it vanishes without an error for the sender
		route.Gw = net.ParseIP(r.sup.cfg.AddressIn(0, 1, deadEnd))
	case 1:
		route.Gw, route.MultiPath = route.MultiPath[0].Gw, nil
	}
	if r.inside.do(func() { err = netlink.RouteReplace(route) }); err != nil {
		return fmt.Errorf("change the route of %s: %w", address, err)
	}
	r.routes[address] = nodes
	for _, n := range nodes {
		r.sup.events.add(lab.Event{Node: lab.NodeName(n), Kind: lab.EventRoute, Detail: address.String()})
	}
	return nil
}

// deadEnd is the last number of an address that no machine of a lab has.
const deadEnd = 253

// The balancer probes more often than a cloud's, to keep tests short. It drops a node after one failed probe.
const (
	balancerInterval = 500 * time.Millisecond
	balancerTimeout  = 2 * time.Second
)

// balance follows the port until the lab ends.
func (r *router) balance(address netip.Addr, b lab.Balancer) {
	var mu sync.Mutex
	healthy := map[int]bool{}
	for n := 1; n <= r.sup.cfg.Nodes; n++ {
		go r.newThread().do(func() {
			for ; r.sup.ctx.Err() == nil; time.Sleep(balancerInterval) {
				answers := passesProbe(r.sup.ctx, r.sup.cfg.Address(n, 1), b)
				mu.Lock()
				if delete(healthy, n); answers {
					healthy[n] = true
				}
				if err := r.lead(address, slices.Sorted(maps.Keys(healthy))...); err != nil {
					slog.Error("the balancer cannot follow its probe", "error", err)
				}
				mu.Unlock()
			}
		})
	}
}

func passesProbe(ctx context.Context, host string, b lab.Balancer) bool {
	conn, err := (&net.Dialer{Timeout: balancerTimeout}).DialContext(ctx, "tcp4", net.JoinHostPort(host, strconv.Itoa(b.Port)))
	if err != nil {
		return false
	}
	defer conn.Close()
	if !b.HTTP {
		return true
	}
	conn.SetDeadline(time.Now().Add(balancerTimeout))
	fmt.Fprintf(conn, "GET / HTTP/1.1\r\nHost: %s\r\n\r\n", host)
	answer, err := http.ReadResponse(bufio.NewReader(conn), nil)
	return err == nil && answer.Body.Close() == nil && answer.StatusCode == http.StatusOK
}

// order carries out a request of the lab's user.
func (r *router) order(req lab.Request) error {
	if r == nil {
		return errors.New("this lab has no router; start one with: cllab up --cloud")
	}
	if req.Op == lab.OpAPI {
		return r.setAPI(lab.APIState(req.What), req.Delay)
	}
	address, err := r.routable(req.What)
	switch {
	case err != nil:
		return err
	case req.Op == lab.OpBalance && (req.Balancer == nil || req.Balancer.Port < 1 || req.Balancer.Port > 65535):
		return errors.New("a balancer needs a port from 1 to 65535")
	case req.Op == lab.OpBalance:
		r.mu.Lock()
		defer r.mu.Unlock()
		r.balanced[address] = true
		r.balance(address, *req.Balancer)
		return nil
	case req.Node == "":
		return r.lead(address)
	}
	n, err := r.sup.node(req.Node)
	if err != nil {
		return err
	}
	return r.lead(address, n.index)
}

// routable parses an address whose route may be changed.
func (r *router) routable(text string) (netip.Addr, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch address, err := netip.ParseAddr(text); {
	case err != nil || !address.Is4():
		return address, fmt.Errorf("%q is not an IPv4 address", text)
	case r.balanced[address]:
		return address, fmt.Errorf("%s belongs to a load balancer", text)
	default:
		return address, nil
	}
}

func (r *router) status() *lab.CloudStatus {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	st := &lab.CloudStatus{API: r.api, Routes: map[string][]string{}}
	for address, nodes := range r.routes {
		for _, n := range nodes {
			st.Routes[address.String()] = append(st.Routes[address.String()], lab.NodeName(n))
		}
	}
	return st
}
