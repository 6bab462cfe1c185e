package apiserver

import (
	"math"
	"net"
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// loginUser returns who has logged in to the session of a socket's peer. Neither su nor sudo changes that.
func loginUser(c *net.UnixConn) (uid int, known bool) {
	raw, err := c.SyscallConn()
	if err != nil {
		return 0, false
	}
	var peer *unix.Ucred
	if raw.Control(func(fd uintptr) { peer, err = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED) }) != nil || err != nil {
		return 0, false
	}
	path := "/proc/" + strconv.Itoa(int(peer.Pid)) + "/loginuid"
	text, err := os.ReadFile(path)
	var owner unix.Stat_t
	if err != nil || unix.Stat(path, &owner) != nil || owner.Uid != peer.Uid { // another's process may have got the number since
		return 0, false
	}
	login, err := strconv.ParseUint(string(text), 10, 32)
	return int(login), err == nil && login != math.MaxUint32
}
