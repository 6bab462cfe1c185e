package pgserver

import (
	"fmt"
	"net"

	"golang.org/x/sys/unix"
)

// dialAs connects to a socket of the postmaster with the rights and in the name of the database's user, who has named it.
func dialAs(u rights, path string, postmaster int) (conn *net.UnixConn, err error) {
	err = asThreadOf(u, func() (err error) {
		conn, err = net.DialUnix("unix", nil, &net.UnixAddr{Name: path, Net: "unix"})
		return err
	})
	if err != nil {
		return nil, err
	}
	var peer *unix.Ucred
	if raw, err := conn.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { peer, _ = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED) })
	}
	if peer == nil || int(peer.Pid) != postmaster {
		conn.Close()
		return nil, fmt.Errorf("another process than the postmaster listens on %s", path)
	}
	return conn, nil
}
