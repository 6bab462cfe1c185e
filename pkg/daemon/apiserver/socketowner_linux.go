package apiserver

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
)

// socketOwner returns the user who has opened a TCP connection on this machine. proc_net(5) describes the tables.
func socketOwner(from, to netip.AddrPort) (uid int, known bool) {
	const local, remote, user, inode = 1, 2, 7, 9 // columns
	for table, bytesOf := range map[string]func(netip.Addr) []byte{
		"/proc/net/tcp":  func(a netip.Addr) []byte { return a.Unmap().AsSlice() },
		"/proc/net/tcp6": func(a netip.Addr) []byte { b := a.As16(); return b[:] },
	} {
		f, err := os.Open(table)
		if err != nil {
			continue
		}
		defer f.Close()
		own, other := asInTable(bytesOf(from.Addr()), from.Port()), asInTable(bytesOf(to.Addr()), to.Port())
		for lines := bufio.NewScanner(f); lines.Scan(); {
			// A socket that nobody has open any more is listed as root's, without an inode.
			if c := strings.Fields(lines.Text()); len(c) > inode && c[local] == own && c[remote] == other && c[inode] != "0" {
				uid, err = strconv.Atoi(c[user])
				return uid, err == nil
			}
		}
	}
	return 0, false
}

func asInTable(address []byte, port uint16) (text string) {
	for word := range slices.Chunk(address, 4) {
		text += fmt.Sprintf("%08X", binary.NativeEndian.Uint32(word))
	}
	return fmt.Sprintf("%s:%04X", text, port)
}
