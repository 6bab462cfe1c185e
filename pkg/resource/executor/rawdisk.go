package executor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strconv"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/users"
)

// DiskRights resolves the owner, group and mode of a raw disk's device on this node.
func DiskRights(d *cluster.RawDisk) (uid, gid int, mode fs.FileMode, err error) {
	number := func(kind users.Kind, name string) int {
		id, bad := users.System.ID(context.Background(), kind, cmp.Or(name, "0"))
		if bad != nil {
			err = errors.Join(err, fmt.Errorf("raw disk %s: look up its %w; on this node, try: %s", d.Name, bad, users.Command(kind, name)))
		}
		return id
	}
	uid, gid = number(users.User, d.Owner), number(users.Group, d.Group)
	m, bad := strconv.ParseUint(cmp.Or(d.Permissions, cluster.DefaultRawDiskPermissions), 8, 32)
	if bad != nil || m > 0o777 {
		err = errors.Join(err, fmt.Errorf("permissions %q of raw disk %s must be octal digits up to 0777", d.Permissions, d.Name))
	}
	return uid, gid, fs.FileMode(m), err
}
