package tcpconn

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// The kernel's sock_diag interface (man 7 sock_diag). A scan reads up to MaxListed connections every second, so it uses
// a single buffer and has the kernel filter out other addresses.

const (
	messageHeader = 16 // struct nlmsghdr
	answerSize    = 72 // struct inet_diag_msg
	idOffset      = 4  // of struct inet_diag_sockid in inet_diag_msg
	idSize        = 48
	getTCP        = 18 // TCPDIAG_GETSOCK
	bytecodeAttr  = 1  // INET_DIAG_REQ_BYTECODE

	opJump   = 1 // INET_DIAG_BC_JMP
	opSource = 7 // INET_DIAG_BC_S_COND

	stateEstablished = 1
	stateFinWait1    = 4
	stateCloseWait   = 8

	answerWait = time.Second // for one part of the kernel's answer
)

// waiting is the set of states in which the remote end may be waiting for this machine, because it has not confirmed
// that the connection is closed.
const waiting = 1<<stateEstablished | 1<<stateFinWait1 | 1<<stateCloseWait

// an entry is a socket as the kernel lists it.
type entry struct {
	conn   Conn
	family byte
	state  byte
	queued uint32
	inode  uint32
	id     [idSize]byte // names it to the kernel
	// attributes are the extensions that were asked for. They lie in the buffer, which the next answer overwrites.
	attributes []byte
}

// Kernel returns the operations that Linux supports.
func Kernel() System {
	return System{List: listOpen, Opened: countOpened, Close: closeAll, SendACKs: SendACKs, Took: processorTime,
		Listeners: listeners, Unaccepted: unaccepted, Ephemeral: ephemeral, Knock: knock, Resets: countResets}
}

func listOpen(addresses []netip.Addr) ([]Conn, error) {
	var out []Conn
	err := list(addresses, func(e *entry) { out = append(out, e.conn) })
	return out, err
}

func closeAll(ctx context.Context, address netip.Addr) (open []Conn, closed int, err error) {
	var left []entry
	err = list([]netip.Addr{address}, func(e *entry) {
		open = append(open, e.conn)
		if e.state != stateFinWait1 { // the remote end is already being notified
			left = append(left, *e)
		}
	})
	if err != nil || len(left) == 0 {
		return open, 0, err
	}
	fd, err := diagSocket()
	if err != nil {
		return open, 0, err
	}
	defer unix.Close(fd)
	buf := make([]byte, 4096)
	for i := range left {
		if ctx.Err() != nil {
			return open, closed, ctx.Err()
		}
		if err := unix.Sendto(fd, closeRequest(&left[i]), 0, &unix.SockaddrNetlink{Family: unix.AF_NETLINK}); err != nil {
			return open, closed, fmt.Errorf("close a connection: %w", err)
		}
		if err = answers(fd, buf, func([]byte) bool { return true }); err == nil {
			closed++
		} else if !errors.Is(err, unix.ENOENT) { // it has ended meanwhile
			return open, closed, fmt.Errorf("close a connection: %w", err)
		}
	}
	return open, closed, nil
}

func list(addresses []netip.Addr, each func(*entry)) error {
	if len(addresses) == 0 {
		return nil
	}
	wanted := map[[16]byte]bool{}
	for _, a := range addresses {
		wanted[a.As16()] = true
	}
	listed := 0
	return dump(listRequest(waiting, filter(addresses)), make([]byte, 64<<10), func(e *entry) bool {
		if wanted[e.conn.local] {
			each(e)
			listed++
		}
		return listed < MaxListed
	})
}

// dump calls each for the sockets that a request selects, until it returns false.
func dump(request, buf []byte, each func(*entry) bool) error {
	fd, err := diagSocket()
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	if err := unix.Sendto(fd, request, 0, &unix.SockaddrNetlink{Family: unix.AF_NETLINK}); err != nil {
		return fmt.Errorf("ask the kernel for TCP connections: %w", err)
	}
	var e entry
	if err := answers(fd, buf, func(b []byte) bool { return !e.read(b) || each(&e) }); err != nil {
		return fmt.Errorf("list TCP connections: %w", err)
	}
	return nil
}

func diagSocket() (int, error) {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return 0, fmt.Errorf("ask the kernel for TCP connections: %w", err)
	}
	wait := unix.NsecToTimeval(answerWait.Nanoseconds())
	if err := unix.SetsockoptTimeval(fd, unix.SOL_SOCKET, unix.SO_RCVTIMEO, &wait); err != nil {
		_ = unix.Close(fd)
		return 0, fmt.Errorf("ask the kernel for TCP connections: %w", err)
	}
	return fd, nil
}

// message starts a message to the kernel.
func message(kind uint16, flags uint16, size int) []byte {
	b := make([]byte, size)
	binary.NativeEndian.PutUint32(b, uint32(size))
	binary.NativeEndian.PutUint16(b[4:], kind)
	binary.NativeEndian.PutUint16(b[6:], flags)
	return b
}

// listRequest builds a request for the sockets that the filter program selects. It uses the older form (struct
// inet_diag_req), which covers IPv4 and IPv6 in one answer. This matters because the main cost is the kernel's scan of
// its whole table for each request.
func listRequest(states uint32, program []byte) []byte {
	b := message(getTCP, unix.NLM_F_REQUEST|unix.NLM_F_DUMP, messageHeader+4+idSize+8+4+len(program))
	binary.NativeEndian.PutUint32(b[messageHeader+4+idSize:], states)
	at := b[messageHeader+4+idSize+8:]
	binary.NativeEndian.PutUint16(at, uint16(len(at)))
	binary.NativeEndian.PutUint16(at[2:], bytecodeAttr)
	copy(at[4:], program)
	return b
}

// closeRequest builds a request to close a socket (struct inet_diag_req_v2).
func closeRequest(e *entry) []byte {
	b := message(unix.SOCK_DESTROY, unix.NLM_F_REQUEST|unix.NLM_F_ACK, messageHeader+8+idSize)
	b[messageHeader], b[messageHeader+1] = e.family, unix.IPPROTO_TCP
	copy(b[messageHeader+8:], e.id[:])
	return b
}

// filter returns a kernel program that selects sockets with one of the local addresses. Each condition jumps to the end
// if it is met, and otherwise to the next one. After the last, the jump goes past the end, which rejects the socket.
func filter(addresses []netip.Addr) []byte {
	var b []byte // written from the end, because jumps are relative
	for i, a := range slices.Backward(addresses) {
		family, bytes := byte(unix.AF_INET), a.AsSlice()
		if a.Is6() {
			family = unix.AF_INET6
		}
		size := 4 + 8 + len(bytes) // struct inet_diag_bc_op, struct inet_diag_hostcond
		cond := make([]byte, 0, size+4+len(b))
		no := uint16(size + 4)
		cond = append(cond, opSource, byte(size))
		cond = binary.NativeEndian.AppendUint16(cond, no)
		cond = append(cond, family, byte(a.BitLen()), 0, 0)
		cond = binary.NativeEndian.AppendUint32(cond, 0xffffffff) // any port
		cond = append(cond, bytes...)
		if i < len(addresses)-1 {
			cond = append(cond, opJump, 4)
			cond = binary.NativeEndian.AppendUint16(cond, uint16(4+len(b)))
		}
		b = append(cond, b...)
	}
	return b
}

// answers reads messages until the kernel signals the end, or until each returns false.
func answers(fd int, buf []byte, each func([]byte) bool) error {
	for {
		n, _, err := unix.Recvfrom(fd, buf, 0)
		if errors.Is(err, unix.EINTR) {
			continue
		}
		if err != nil {
			return err
		}
		for b := buf[:n]; len(b) >= messageHeader; {
			size := int(binary.NativeEndian.Uint32(b))
			if size < messageHeader || size > len(b) {
				return errors.New("the kernel's answer cannot be read")
			}
			body := b[messageHeader:size]
			switch binary.NativeEndian.Uint16(b[4:]) {
			case unix.NLMSG_DONE:
				return nil
			case unix.NLMSG_ERROR:
				if len(body) < 4 {
					return errors.New("the kernel's answer cannot be read")
				}
				if code := int32(binary.NativeEndian.Uint32(body)); code != 0 {
					return unix.Errno(-code)
				}
				return nil
			default:
				if !each(body) {
					return nil
				}
			}
			b = b[min((size+3)&^3, len(b)):]
		}
	}
}

func (e *entry) read(b []byte) bool {
	if len(b) < answerSize {
		return false
	}
	e.family, e.state, e.attributes = b[0], b[1], b[answerSize:]
	e.queued, e.inode = binary.NativeEndian.Uint32(b[queueOffset:]), binary.NativeEndian.Uint32(b[inodeOffset:])
	id := b[idOffset : idOffset+idSize]
	copy(e.id[:], id)
	e.conn.localPort, e.conn.remotePort = binary.BigEndian.Uint16(id), binary.BigEndian.Uint16(id[2:])
	if e.family == unix.AF_INET {
		e.conn.local, e.conn.remote = netip.AddrFrom4([4]byte(id[4:8])).As16(), netip.AddrFrom4([4]byte(id[20:24])).As16()
	} else {
		e.conn.local, e.conn.remote = [16]byte(id[4:20]), [16]byte(id[20:36])
	}
	return true
}

// countOpened returns the number of connections that this machine has opened or accepted since it booted. As long as
// the number is unchanged, List finds nothing new.
func countOpened() (uint64, error) {
	b, err := os.ReadFile("/proc/self/net/snmp")
	if err != nil {
		return 0, err
	}
	return opened(b)
}

func opened(snmp []byte) (uint64, error) { return counted(snmp, "ActiveOpens", "PassiveOpens") }

func countResets() (uint64, error) {
	b, err := os.ReadFile("/proc/self/net/snmp")
	if err != nil {
		return 0, err
	}
	return counted(b, "OutRsts")
}

// counted returns the sum of some of TCP's counters.
func counted(snmp []byte, counters ...string) (uint64, error) {
	var names []string
	for line := range bytes.Lines(snmp) {
		fields, ok := strings.CutPrefix(string(line), "Tcp:")
		if !ok {
			continue
		}
		if names == nil {
			names = strings.Fields(fields)
			continue
		}
		var sum uint64
		values, found := strings.Fields(fields), 0
		for i, name := range names {
			if slices.Contains(counters, name) && i < len(values) {
				n, err := strconv.ParseUint(values[i], 10, 64)
				if err != nil {
					return 0, err
				}
				sum, found = sum+n, found+1
			}
		}
		if found == len(counters) {
			return sum, nil
		}
	}
	return 0, errors.New("the kernel does not count TCP connections")
}

func processorTime(f func()) time.Duration {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	before, begun := unix.Rusage{}, time.Now()
	if err := unix.Getrusage(unix.RUSAGE_THREAD, &before); err != nil {
		f()
		return time.Since(begun)
	}
	f()
	var after unix.Rusage
	_ = unix.Getrusage(unix.RUSAGE_THREAD, &after) // it worked a moment ago
	return time.Duration(after.Utime.Nano() + after.Stime.Nano() - before.Utime.Nano() - before.Stime.Nano())
}

// receiveNothing stops a raw socket from queueing the copies that it gets of incoming packets for its address.
func receiveNothing(fd int) error {
	drop := unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}
	return unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: 1, Filter: &drop})
}
