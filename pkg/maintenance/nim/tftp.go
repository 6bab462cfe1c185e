package nim

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"time"
)

// errNoFile means that the server answered, but does not have the file or refuses to serve it.
var errNoFile = errors.New("the TFTP server does not give the file")

const tftpTries = 3

// readFirstBlock reads the first block of a file by TFTP (RFC 1350), as a machine's firmware would, and then aborts.
// The server answers from a different port, which firewall rules often overlook.
func readFirstBlock(ctx context.Context, server, file string, wait time.Duration) error {
	to, err := net.ResolveUDPAddr("udp", server)
	if err != nil {
		return err
	}
	c, err := net.ListenUDP("udp", nil)
	if err != nil {
		return err
	}
	defer c.Close()
	stop := context.AfterFunc(ctx, func() { _ = c.SetReadDeadline(time.Unix(1, 0)) })
	defer stop()
	request := append(binary.BigEndian.AppendUint16(nil, 1), file+"\x00octet\x00"...)
	buf := make([]byte, 1500)
	for range tftpTries {
		if _, err := c.WriteToUDP(request, to); err != nil {
			return err
		}
		_ = c.SetReadDeadline(time.Now().Add(wait))
		for ctx.Err() == nil {
			n, from, err := c.ReadFromUDP(buf)
			if err != nil {
				break // try again
			}
			if n < 4 || !from.IP.Equal(to.IP) {
				continue
			}
			switch binary.BigEndian.Uint16(buf) {
			case 3: // data: one block is enough, so stop the transfer
				_, _ = c.WriteToUDP([]byte{0, 5, 0, 0, 'e', 'n', 'o', 'u', 'g', 'h', 0}, from)
				return nil
			case 5:
				return fmt.Errorf("%w: %s", errNoFile, cString(buf[4:n]))
			}
		}
		if err := ctx.Err(); err != nil {
			return err
		}
	}
	return fmt.Errorf("no answer after %d requests", tftpTries)
}

func cString(b []byte) string {
	for i, c := range b {
		if c == 0 {
			return string(b[:i])
		}
	}
	return string(b)
}
