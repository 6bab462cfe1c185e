package host

import "golang.org/x/sys/unix"

// setBand sets the priority in this machine's own queues, which Linux does not derive from a class selector. CS6 gives
// 6, the highest that needs no capability (socket(7)). Setting IP_TOS overwrites it, so it comes last.
func setBand(fd, class int) { _ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_PRIORITY, class>>5) }
