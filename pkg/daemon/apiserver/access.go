package apiserver

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/platform/users"
)

// Access says which local users have which role. Root, and the user that the daemon runs as, are administrators.
type Access struct {
	AdminGroups   []int // IDs of the groups and users that are administrators, besides root and the daemon's own user
	AdminUsers    []int
	OperateGroups []int // group ids whose members operate, and users who do
	OperateUsers  []int
	ViewGroups    []int // group ids whose members view, and users who do
	ViewUsers     []int
	EveryoneViews bool
	// CommandGroups and CommandUsers may run arbitrary commands, as root may, and have at least the view role. No other
	// role includes this right.
	CommandGroups []int
	CommandUsers  []int
	// UserOperates and GroupOperates have the resource groups that users, and members of groups, may operate without that role.
	UserOperates, GroupOperates map[int][]string
	// Current, if set, replaces the other fields for each call, because a directory of users may come and go. It must
	// not block.
	Current func() Access
}

// credentials are a local caller's, from the kernel.
type credentials struct {
	uid    int
	groups []int
}

// mode returns the permission that the socket file needs for this access, and the group it is given to (-1: unchanged).
// The credentials are checked on each connection all the same.
func (a Access) mode() (os.FileMode, int) {
	groups := slices.Concat(a.AdminGroups, a.OperateGroups, a.ViewGroups, a.CommandGroups)
	switch {
	case a.Current != nil || a.EveryoneViews || len(groups) > 1 || len(a.AdminUsers)+len(a.OperateUsers)+len(a.ViewUsers)+len(a.CommandUsers)+len(a.UserOperates)+len(a.GroupOperates) > 0:
		return 0o666, -1
	case len(groups) == 1:
		return 0o660, groups[0]
	}
	return 0o600, -1
}

func (a Access) role(c credentials) api.Role {
	in := func(gids []int) bool {
		return slices.ContainsFunc(gids, func(g int) bool { return slices.Contains(c.groups, g) })
	}
	switch {
	case c.uid == 0 || c.uid == os.Geteuid() || slices.Contains(a.AdminUsers, c.uid) || in(a.AdminGroups):
		return api.RoleAdmin
	case slices.Contains(a.OperateUsers, c.uid) || in(a.OperateGroups):
		return api.RoleOperate
	case a.EveryoneViews || slices.Contains(a.ViewUsers, c.uid) || in(a.ViewGroups) || a.commands(c) || len(a.operates(c)) > 0:
		return api.RoleView
	}
	return api.RoleNone
}

// operates lists the resource groups that are named for the caller.
func (a Access) operates(c credentials) []string {
	list := slices.Clone(a.UserOperates[c.uid])
	for _, gid := range c.groups {
		list = append(list, a.GroupOperates[gid]...)
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// rightsOf returns the caller with these credentials, without a name.
func (a Access) rightsOf(c credentials) api.Caller {
	if a.Current != nil {
		a = a.Current()
	}
	who := api.Caller{UID: c.uid, Role: a.role(c), Command: a.commands(c)}
	if who.Role.Allows(api.RoleOperate) {
		return who
	}
	return who.LimitedTo(a.operates(c))
}

// Of returns the rights that a user would have after logging in now. An unknown one has none.
func (a Access) Of(ctx context.Context, user string) api.Caller {
	ctx, cancel := context.WithTimeout(ctx, 2*lookupPatience)
	defer cancel()
	u, err := users.Callers.ByName(ctx, users.User, user)
	if err != nil {
		return api.Caller{UID: -1}
	}
	return a.rightsOf(credentials{u.ID, groupsByName(u.ID, u.Group)})
}

// commands reports whether the caller may run arbitrary commands.
func (a Access) commands(c credentials) bool {
	return c.uid == 0 || c.uid == os.Geteuid() || slices.Contains(a.CommandUsers, c.uid) ||
		slices.ContainsFunc(a.CommandGroups, func(g int) bool { return slices.Contains(c.groups, g) })
}

// caller identifies the peer of a unix socket.
func (a Access) caller(c net.Conn) (api.Caller, error) {
	who, err := a.rights(c)
	if err == nil {
		who.User = userName(who.UID)
	}
	return who, err
}

// rights is like caller, but leaves out the name, which may take time.
func (a Access) rights(c net.Conn) (api.Caller, error) {
	u, ok := c.(*net.UnixConn)
	if !ok {
		return api.Caller{}, fmt.Errorf("the connection is a %T, not a unix socket", c)
	}
	cred, err := peerCredentials(u)
	if err != nil {
		return api.Caller{}, fmt.Errorf("read the caller's credentials: %w", err)
	}
	return a.rightsOf(cred), nil
}

func userName(uid int) string {
	if uid == 0 {
		return "root" // also where the user database cannot be read
	}
	return callerNames.of(uid)
}

var callerNames = userNames{lookup: lookUpUser}

func lookUpUser(uid int) string {
	if u, err := users.Callers.ByID(context.Background(), users.User, uid); err == nil {
		return u.Name
	}
	return "uid " + strconv.Itoa(uid)
}

// groupsByName returns a caller's other groups on AIX, whose kernel reports only the first. What the system does not
// confirm in time grants nothing.
func groupsByName(uid, gid int) []int {
	ctx, cancel := context.WithTimeout(context.Background(), 2*lookupPatience)
	defer cancel()
	u, err := users.Callers.ByID(ctx, users.User, uid)
	if err != nil {
		u.Name = strconv.Itoa(uid)
	} else if now, err := users.Callers.ByName(ctx, users.User, u.Name); err != nil || now.ID != uid {
		return []int{gid} // the number's name is older than this answer, and has gone to somebody else
	}
	groups, _ := users.Callers.Groups(ctx, users.Account{Name: u.Name, Group: gid}) // the local ones remain
	return groups
}

// ListenLocal creates the unix socket at path with the mode that the access needs, replacing any socket left by a dead
// daemon. It fails if a live daemon answers there.
func ListenLocal(path string, access Access) (*net.UnixListener, error) {
	mode, gid := access.mode()
	if err := clearStale(path); err != nil {
		return nil, err
	}
	// Bind under a temporary name and then rename, so that the socket never exists at its path with the wrong mode.
	tmp := fmt.Sprintf("%s.%d", path, os.Getpid())
	_ = os.Remove(tmp) // a leftover of a process with the same id
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: tmp, Net: "unix"})
	if err != nil {
		return nil, fmt.Errorf("listen on the socket %s: %w", path, err)
	}
	l.SetUnlinkOnClose(false) // it would remove tmp
	if err := place(tmp, path, mode, gid); err != nil {
		_ = l.Close()
		_ = os.Remove(tmp)
		return nil, err
	}
	return l, nil
}

func place(tmp, path string, mode os.FileMode, gid int) error {
	if gid >= 0 {
		if err := os.Chown(tmp, -1, gid); err != nil {
			return fmt.Errorf("give the socket %s to the group %d: %w", path, gid, err)
		}
	}
	if err := os.Chmod(tmp, mode); err != nil {
		return fmt.Errorf("set the mode of the socket %s: %w", path, err)
	}
	if err := os.Rename(tmp, path); err != nil {
		return fmt.Errorf("place the socket %s: %w", path, err)
	}
	return nil
}

func clearStale(path string) error {
	fi, err := os.Lstat(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("look at the socket %s: %w", path, err)
	}
	if fi.Mode()&os.ModeSocket == 0 {
		return fmt.Errorf("listen on the socket %s: the path exists but is not a socket (%v); remove it first", path, fi.Mode())
	}
	if c, err := net.Dial("unix", path); err == nil {
		_ = c.Close()
		return fmt.Errorf("listen on the socket %s: another daemon already uses it; only one can run on a node", path)
	}
	return nil // the rename takes its place
}
