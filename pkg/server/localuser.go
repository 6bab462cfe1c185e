package server

import (
	"bufio"
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/host/users"
)

// forViewers refuses the users of this machine who lack the role view, because a plain port must not show them what the
// socket does not. Other machines reach the port only if the node file has opened it to them.
func (a Access) forViewers(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		now := a
		if a.Current != nil {
			now = a.Current()
		}
		if !now.EveryoneViews && !now.mayView(r) {
			http.Error(w, "access.view in this node's node.yaml does not include you, or this system cannot tell who you are; "+
				"add your user there, or ask from another machine", http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}

func (a Access) mayView(r *http.Request) bool {
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	to, isTCP := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	if err != nil || !isTCP {
		return false
	}
	if !isOwn(from.Addr()) {
		return true
	}
	uid, known := socketOwner(from, to.AddrPort())
	return known && (a.role(credentials{uid: uid}).Allows(api.RoleView) || a.role(credentials{uid, groupsOf(r.Context(), uid)}).Allows(api.RoleView))
}

// isOwn reports whether an address may belong to this machine.
func isOwn(address netip.Addr) bool {
	own, err := net.InterfaceAddrs()
	return address.IsLoopback() || err != nil || slices.ContainsFunc(own, func(a net.Addr) bool {
		n, ok := a.(*net.IPNet)
		return ok && n.IP.Equal(address.AsSlice())
	})
}

// groupsOf returns the groups that the system confirms in time.
func groupsOf(ctx context.Context, uid int) []int {
	ctx, cancel := context.WithTimeout(ctx, 2*lookupPatience)
	defer cancel()
	u, err := users.Callers.ByID(ctx, users.User, uid)
	if err != nil {
		return nil
	}
	return groupsByName(uid, u.Group)
}

// socketOwner returns the user who has opened a TCP connection on this machine. Only Linux tells, as proc_net(5) describes.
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
