package drbd

import (
	"context"
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// drbdsetup takes a secret only as an argument, which every user could read in the list of processes. So the one request
// that has the secret goes to the kernel from here. It has the same bytes that drbdsetup would send.

// The numbers of DRBD's netlink interface.
const (
	opConnect, opNetOptions = 10, 29

	nestContext, nestNet = 2, 5

	contextResource, contextOwn, contextPeer, contextPeerID = 2, 3, 4, 6
	netSecret, netDigest, netDiscard                        = 1, 2, 25

	// An attribute is marked as nested, or as one that the kernel must know.
	nested, mandatory = 0x8000, 0x4000

	noError = 101
)

// netNumbers has the attribute of each of netOptions.
var netNumbers = map[string]uint16{"verify-alg": 4, "protocol": 6, "connect-int": 7, "timeout": 8, "ping-int": 9, "ping-timeout": 10,
	"ko-count": 13, "max-buffers": 14}

// connect replaces the connection with one that waits for a peer that knows the secret. With discard, this node's own
// changes give way to the peer's.
func (m mirror) connect(ctx context.Context, st status, ids numbers, secret string, discard bool) error {
	if err := m.disconnect(ctx, st); err != nil {
		return err
	}
	if err := m.publish(st.minor, ids); err != nil {
		return err
	}
	if err := m.setFencing(ctx, st, fencingOn); err != nil { // a daemon may have died during a promotion
		return err
	}
	if !m.host.nine() {
		return m.send(ctx, m.connectRequest(secret, discard))
	}
	if err := m.renewPath(ctx, st); err != nil {
		return err
	}
	if err := m.send(ctx, m.secretRequest(ids.peer, secret)); err != nil {
		return err
	}
	if discard {
		return m.setupPeer(ctx, "connect", ids.peer, "--discard-my-data")
	}
	return m.setupPeer(ctx, "connect", ids.peer)
}

func (m mirror) send(ctx context.Context, request []byte) error {
	ctx, cancel := context.WithTimeout(ctx, changeLimit)
	defer cancel()
	reply, err := m.system.Netlink(ctx, "drbd", request)
	if err != nil {
		return fmt.Errorf("ask DRBD for a connection: %w", err)
	}
	if len(reply) < 12 {
		return fmt.Errorf("DRBD's answer to the request for a connection has only %d bytes", len(reply))
	}
	// A change of state answers with a small positive number instead.
	if code := int32(binary.NativeEndian.Uint32(reply[8:])); code < 1 || code > noError {
		own, _ := m.endpoints()
		return fmt.Errorf("DRBD refuses a connection at %s with its code %d; see dmesg, and check that no other resource has this port", own, code)
	}
	return nil
}

// connectRequest is version 8's "drbdsetup connect".
func (k kernel) connectRequest(secret string, discard bool) []byte {
	var options []byte
	for _, option := range netOptions {
		name, text, _ := strings.Cut(option, "=")
		value := cString(text)
		if n, err := strconv.ParseUint(text, 10, 32); err == nil {
			value = number(uint32(n))
		} else if name == "protocol" {
			value = number(uint32(text[0]-'A') + 1)
		}
		options = append(options, field(netNumbers[name], value)...)
	}
	if options = append(options, password(secret)...); discard {
		options = append(options, field(netDiscard, []byte{1})...)
	}
	own, peer := k.endpoints()
	return k.request(opConnect, 1, slices.Concat(field(contextOwn, socketAddress(own)), field(contextPeer, socketAddress(peer))), options)
}

// secretRequest is version 9's "drbdsetup net-options".
func (k kernel) secretRequest(peer int, secret string) []byte {
	return k.request(opNetOptions, 2, field(contextPeerID, number(uint32(peer))), password(secret)) //nolint:gosec // below maxNumbers
}

func (k kernel) request(op, version byte, connection, options []byte) []byte {
	const noMinor, noFlags = ^uint32(0), 0
	return slices.Concat([]byte{op, version, 0, 0}, number(noMinor), number(noFlags),
		attribute(nested|nestContext, append(field(contextResource, cString(k.resource())), connection...)), attribute(nested|nestNet, options))
}

func password(secret string) []byte {
	return append(field(netDigest, cString("sha256")), field(netSecret, cString(secret))...)
}

// socketAddress returns Linux's sockaddr_in or sockaddr_in6.
func socketAddress(at netip.AddrPort) []byte {
	const inet, inet6 = 2, 10
	head := func(family uint16) []byte {
		return binary.BigEndian.AppendUint16(binary.NativeEndian.AppendUint16(nil, family), at.Port())
	}
	if at.Addr().Is6() {
		return slices.Concat(head(inet6), number(0), at.Addr().AsSlice(), number(0))
	}
	return slices.Concat(head(inet), at.Addr().AsSlice(), make([]byte, 8))
}

func field(kind uint16, value []byte) []byte { return attribute(mandatory|kind, value) }

func attribute(kind uint16, value []byte) []byte {
	head := binary.NativeEndian.AppendUint16(binary.NativeEndian.AppendUint16(nil, uint16(4+len(value))), kind)
	return slices.Concat(head, value, make([]byte, -len(value)&3))
}

func number(n uint32) []byte { return binary.NativeEndian.AppendUint32(nil, n) }

func cString(text string) []byte { return append([]byte(text), 0) }
