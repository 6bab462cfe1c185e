package apiserver

import (
	"errors"
	"fmt"
	"net"
	"os"

	"github.com/holdfast-ha/holdfast/pkg/platform/host"
)

// TryCallers creates a temporary socket at path, connects to it, and checks that the system identifies the caller.
func TryCallers(path string) error {
	l, err := ListenLocal(path, Access{EveryoneViews: true})
	if err != nil {
		return err
	}
	defer func() { _ = l.Close(); _ = os.Remove(path) }()
	c, err := net.Dial("unix", path)
	if err != nil {
		return fmt.Errorf("call the socket %s: %w", path, err)
	}
	defer c.Close()
	mine, err := l.AcceptUnix()
	if err != nil {
		return fmt.Errorf("call the socket %s: %w", path, err)
	}
	defer mine.Close()
	cred, err := peerCredentials(mine)
	if err == nil && cred.uid != os.Geteuid() {
		err = fmt.Errorf("it reports user %d instead of %d", cred.uid, os.Geteuid())
	}
	if err != nil {
		return fmt.Errorf("this system does not tell the daemon which user calls, so clmgr would be refused; please report this with the version of the system (%w)", err)
	}
	return nil
}

// peerCredentials asks the system for the credentials of the connection's peer.
func peerCredentials(c *net.UnixConn) (credentials, error) {
	raw, err := c.SyscallConn()
	if err != nil {
		return credentials{}, err
	}
	var cred credentials
	var inner error
	err = raw.Control(func(fd uintptr) { cred.uid, cred.groups, inner = host.Here().Peer(int(fd)) })
	if err = errors.Join(err, inner); err == nil && cred.uid != 0 && host.OnAIX() {
		cred.groups = groupsByName(cred.uid, cred.groups[0])
	}
	return cred, err
}
