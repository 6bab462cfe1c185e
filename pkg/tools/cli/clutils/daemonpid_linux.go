package clutils

import (
	"cmp"
	"net"
	"strconv"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// daemonPID returns the PID of the process that listens on the socket, according to the kernel. It is empty if the
// kernel does not say (another PID namespace).
func (t *ToolCall) daemonPID() string {
	if t.Client.OverNetwork() {
		return ""
	}
	c, err := net.Dial("unix", cmp.Or(t.Socket, t.Env.Getenv(api.SocketEnv), api.DefaultSocket))
	if err != nil {
		return ""
	}
	defer c.Close()
	raw, err := c.(*net.UnixConn).SyscallConn()
	if err != nil {
		return ""
	}
	pid := int32(0)
	if err := raw.Control(func(fd uintptr) {
		if peer, err := unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED); err == nil {
			pid = peer.Pid
		}
	}); err != nil || pid <= 0 {
		return ""
	}
	return strconv.Itoa(int(pid))
}
