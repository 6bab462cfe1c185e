package linux

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"
)

// Ask probes for the targets on one interface, by ARP and neighbour solicitation, and reports whether any of them
// answered in time. It bypasses the routing tables, so the result applies to this interface alone. Answers from this
// machine's own interfaces do not count. It returns false for an interface without neighbours or without a link. from
// lists the addresses that may be used as the sender.
func Ask(ctx context.Context, name string, from []netip.Prefix, targets []netip.Addr, wait time.Duration) (bool, error) {
	all, err := interfaces()
	if err != nil {
		return false, err
	}
	for _, i := range all {
		if i.name == name {
			if !i.broadcast || !i.usable() {
				return false, nil
			}
			return i.ask(ctx, ownAddresses(all), from, targets, wait)
		}
	}
	return false, fmt.Errorf("interface %s does not exist", name)
}

func (i *netInterface) ask(ctx context.Context, own []net.HardwareAddr, from []netip.Prefix, targets []netip.Addr, wait time.Duration) (bool, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type heard struct {
		yes bool
		err error
	}
	answers := make(chan heard, 2)
	asked := 0
	for _, six := range []bool{false, true} {
		var list []netip.Addr
		for _, t := range targets {
			if t = t.Unmap(); t.Is6() == six {
				list = append(list, t)
			}
		}
		if len(list) == 0 {
			continue
		}
		asked++
		go func() {
			yes, err := i.askFamily(ctx, own, from, list, six, wait)
			answers <- heard{yes, err}
		}()
	}
	var errs []error
	yes := false
	for range asked {
		h := <-answers
		if h.yes {
			yes = true
			cancel()
		} else if h.err != nil && !errors.Is(h.err, context.Canceled) {
			errs = append(errs, h.err)
		}
	}
	if yes {
		return true, nil
	}
	return false, errors.Join(errs...)
}

func (i *netInterface) askFamily(ctx context.Context, own []net.HardwareAddr, from []netip.Prefix, targets []netip.Addr, six bool, wait time.Duration) (bool, error) {
	protocol, claim := uint16(EtherARP), ARPAnswerTo(i.mac)
	if six {
		protocol, claim = EtherIPv6, neighbourClaim
	}
	w, err := openWire(i, protocol)
	if err != nil {
		return false, err
	}
	defer w.close()
	if six {
		if err := w.joinMulticast(AllNodesMAC); err != nil {
			return false, fmt.Errorf("listen for neighbour advertisements on %s: %w", i.name, err)
		}
	}
	wanted := map[netip.Addr]bool{}
	for _, t := range targets {
		wanted[t] = true
		if err := w.send(neighbourQuestion(i.mac, from, t)); err != nil {
			return false, fmt.Errorf("check whether another machine uses %s on %s: %w", t, i.name, err)
		}
	}
	for deadline := time.Now().Add(wait); ; {
		frame, err := w.receive(ctx, deadline)
		if err != nil || frame == nil {
			return false, err
		}
		if mac, who, ok := claim(frame); ok && wanted[who] && !contains(own, mac) {
			return true, nil
		}
	}
}
