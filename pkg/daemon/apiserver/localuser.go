package apiserver

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/platform/users"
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
