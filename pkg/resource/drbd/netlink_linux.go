package drbd

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sys/unix"
)

// Netlink asks on another goroutine, because the kernel does the work within the call that sends the request.
func (system) Netlink(ctx context.Context, family string, request []byte) ([]byte, error) {
	var reply []byte
	done := make(chan error, 1)
	go func() {
		id, err := familyID(family)
		if err == nil {
			reply, err = exchange(id, request)
		}
		done <- err
	}()
	select {
	case err := <-done:
		return reply, err
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

func familyRequest(family string) []byte {
	return append([]byte{unix.CTRL_CMD_GETFAMILY, 2, 0, 0}, attribute(unix.CTRL_ATTR_FAMILY_NAME, cString(family))...)
}

func familyID(family string) (uint16, error) {
	reply, err := exchange(unix.GENL_ID_CTRL, familyRequest(family))
	if err != nil {
		return 0, fmt.Errorf("find the kernel's interface %s: %w", family, err)
	}
	for at := unix.GENL_HDRLEN; at+6 <= len(reply); at += max(4, int(binary.NativeEndian.Uint16(reply[at:]))+3) &^ 3 {
		if binary.NativeEndian.Uint16(reply[at+2:]) == unix.CTRL_ATTR_FAMILY_ID {
			return binary.NativeEndian.Uint16(reply[at+4:]), nil
		}
	}
	return 0, fmt.Errorf("the kernel names no number for its interface %s", family)
}

// exchange needs no wait, because the answer is there when the request has been sent.
func exchange(family uint16, request []byte) ([]byte, error) {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, unix.NETLINK_GENERIC)
	if err != nil {
		return nil, err
	}
	defer unix.Close(fd)
	kind := binary.NativeEndian.AppendUint16(binary.NativeEndian.AppendUint16(nil, family), unix.NLM_F_REQUEST)
	message := slices.Concat(number(uint32(unix.NLMSG_HDRLEN+len(request))), kind, number(1), number(0), request)
	if err := unix.Sendto(fd, message, 0, &unix.SockaddrNetlink{Family: unix.AF_NETLINK}); err != nil {
		return nil, err
	}
	reply := make([]byte, 16<<10)
	switch n, _, err := unix.Recvfrom(fd, reply, unix.MSG_DONTWAIT); {
	case err != nil:
		return nil, err
	case n < unix.NLMSG_HDRLEN+4:
		return nil, errors.New("the kernel's answer is incomplete")
	case binary.NativeEndian.Uint16(reply[4:]) == unix.NLMSG_ERROR:
		return nil, unix.Errno(-int32(binary.NativeEndian.Uint32(reply[unix.NLMSG_HDRLEN:])))
	default:
		return reply[unix.NLMSG_HDRLEN:n], nil
	}
}
