package sandbox

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"runtime"
	"strings"
	"unsafe"

	"golang.org/x/sys/unix"
)

// The kernel holds up each call that would write until the keeper has answered. See seccomp_unotify(2).

// A notification is struct seccomp_notif.
type notification struct {
	id        uint64
	pid, _    uint32
	number, _ uint32
	_         uint64
	args      [6]uint64
}

// A response is struct seccomp_notif_resp.
type response struct {
	id    uint64
	_     int64
	errno int32
	flags uint32
}

var (
	proceed = response{flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
	pretend = response{}
	refuse  = response{errno: -int32(unix.EROFS)}
)

// A request is a call that waits for its answer.
type request struct {
	call
	pid  int
	args [6]uint64
}

var processors = map[string]uint32{"amd64": unix.AUDIT_ARCH_X86_64, "arm64": unix.AUDIT_ARCH_AARCH64, "ppc64": unix.AUDIT_ARCH_PPC64, "ppc64le": unix.AUDIT_ARCH_PPC64LE}

// intercept has the calls of this thread's future children answered. It fails before Linux 5.7.
func intercept(answer func(*request) response) error {
	if processors[runtime.GOARCH] == 0 {
		return errors.ErrUnsupported
	}
	known := calls()
	code := filter(known)
	program := unix.SockFprog{Len: uint16(len(code)), Filter: &code[0]} //nolint:gosec // a few hundred
	// The second flag has no effect here. It makes a kernel refuse that could not let a call proceed.
	const needed = unix.SECCOMP_FILTER_FLAG_NEW_LISTENER | unix.SECCOMP_FILTER_FLAG_TSYNC_ESRCH
	var listener uintptr
	var errno unix.Errno
	for _, flags := range []uintptr{needed | unix.SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV, needed} {
		listener, _, errno = unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags, uintptr(unsafe.Pointer(&program))) //nolint:gosec // the kernel's interface
		if errno == 0 {
			go serve(listener, known, answer)
			return nil
		}
	}
	return errno
}

func serve(listener uintptr, known map[uint32]call, answer func(*request) response) {
	for {
		var n notification
		_, _, errno := unix.Syscall(unix.SYS_IOCTL, listener, unix.SECCOMP_IOCTL_NOTIF_RECV, uintptr(unsafe.Pointer(&n))) //nolint:gosec // the kernel's interface
		if errno == unix.EINTR || errno == unix.ENOENT {
			continue
		} else if errno != 0 {
			return // the program waits until its time is over
		}
		r := answer(&request{known[n.number], int(n.pid), n.args})
		r.id = n.id
		_, _, _ = unix.Syscall(unix.SYS_IOCTL, listener, unix.SECCOMP_IOCTL_NOTIF_SEND, uintptr(unsafe.Pointer(&r))) //nolint:gosec // the caller may have been killed
	}
}

// filter lets all other calls pass, and also those of a program for another processor.
func filter(known map[uint32]call) []unix.SockFilter {
	const numberAt, processorAt, argsAt = 0, 4, 16 // struct seccomp_data
	load := func(at uint32) unix.SockFilter {
		return unix.SockFilter{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: at}
	}
	result := func(k uint32) unix.SockFilter { return unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: k} }
	test := func(how uint16, k uint32, ifTrue, ifFalse uint8) unix.SockFilter {
		return unix.SockFilter{Code: unix.BPF_JMP | how | unix.BPF_K, K: k, Jt: ifTrue, Jf: ifFalse}
	}
	allow, notify := result(unix.SECCOMP_RET_ALLOW), result(unix.SECCOMP_RET_USER_NOTIF)
	lowHalf := uint32(4 * binary.NativeEndian.Uint16([]byte{0, 1}) & 4)
	code := []unix.SockFilter{load(processorAt), test(unix.BPF_JEQ, processors[runtime.GOARCH], 1, 0), allow, load(numberAt)}
	for _, number := range []uint32{unix.SYS_OPENAT2, unix.SYS_IO_URING_SETUP} { // their callers then use the older calls
		code = append(code, test(unix.BPF_JEQ, number, 0, 1), result(unix.SECCOMP_RET_ERRNO|uint32(unix.ENOSYS)))
	}
	writing := map[intent]uint32{opens: unix.O_WRONLY | unix.O_RDWR | unix.O_CREAT | unix.O_TRUNC, asks: unix.W_OK}
	for number, c := range known {
		if flags := writing[c.intent]; flags != 0 && c.more != none {
			at := argsAt + 8*uint32(c.more) + lowHalf //nolint:gosec // below 6
			code = append(code, test(unix.BPF_JEQ, number, 0, 4), load(at), test(unix.BPF_JSET, flags, 0, 1), notify, allow)
		} else {
			code = append(code, test(unix.BPF_JEQ, number, 0, 1), notify)
		}
	}
	return append(code, allow)
}

// flags returns those of a call that opens.
func (r *request) flags() uint64 {
	if r.more == none {
		return unix.O_WRONLY | unix.O_CREAT | unix.O_TRUNC
	}
	return r.args[r.more]
}

// target returns a path by which the keeper reaches what two arguments name, or "" if they name no file.
func (r *request) target(dir, path int) string {
	var name string
	if path != none && r.args[path] != 0 {
		text := r.read(r.args[path])
		if r.intent == binds {
			if len(text) < 3 || binary.NativeEndian.Uint16(text) != unix.AF_UNIX || text[2] == 0 {
				return ""
			}
			text = text[2:max(2, min(uint64(len(text)), r.args[path+1]))]
		}
		text, _, _ = bytes.Cut(text, []byte{0})
		name = string(text)
	}
	own := fmt.Sprint("/proc/", r.pid)
	for prefix, meant := range map[string]string{"/proc/self/": own + "/", "/proc/thread-self/": own + "/", "/dev/fd/": own + "/fd/"} {
		if rest, ok := strings.CutPrefix(name, prefix); ok {
			return meant + rest
		}
	}
	if strings.HasPrefix(name, "/") {
		return name
	}
	if dir != none && int32(r.args[dir]) != unix.AT_FDCWD { //nolint:gosec // the kernel's int
		return strings.TrimSuffix(fmt.Sprint(own, "/fd/", uint32(r.args[dir]), "/", name), "/") //nolint:gosec // the same
	}
	return own + "/cwd/" + name
}

// read returns as much of the caller's memory as a path can have.
func (r *request) read(at uint64) []byte {
	memory, err := os.Open(fmt.Sprint("/proc/", r.pid, "/mem"))
	if err != nil {
		return nil
	}
	defer memory.Close()
	text := make([]byte, unix.PathMax)
	n, _ := memory.ReadAt(text, int64(at)) //nolint:gosec // it stops where the memory ends
	return text[:n]
}

// give writes the result of a call that measures.
func (r *request) give(s *unix.Statfs_t) error {
	local := unix.Iovec{Base: (*byte)(unsafe.Pointer(s))} //nolint:gosec // the kernel's interface
	local.SetLen(int(unsafe.Sizeof(*s)))
	_, err := unix.ProcessVMWritev(r.pid, []unix.Iovec{local}, []unix.RemoteIovec{{Base: uintptr(r.args[r.more]), Len: int(unsafe.Sizeof(*s))}}, 0)
	return err
}
