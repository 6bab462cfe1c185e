//go:build !linux

package apiserver

import "net"

// loginUser knows nobody, because AIX does not name the process behind a socket.
func loginUser(*net.UnixConn) (uid int, known bool) { return 0, false }
