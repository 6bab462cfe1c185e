package executor

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os/user"
	"strconv"

	"github.com/holdfast-ha/holdfast/pkg/cluster"
)

// DiskRights resolves the owner, group and mode of a raw disk's device on this node. Users and groups from a directory
// service, which are not in the node's own files, are given by number.
func DiskRights(d *cluster.RawDisk) (uid, gid int, mode fs.FileMode, err error) {
	number := func(name string, find func() (string, error)) int {
		if n, bad := strconv.Atoi(cmp.Or(name, "0")); bad == nil {
			return n
		}
		id, bad := find()
		n, _ := strconv.Atoi(id)
		if bad != nil {
			err = errors.Join(err, fmt.Errorf("raw disk %s: %w on this node", d.Name, bad))
		}
		return n
	}
	uid = number(d.Owner, func() (string, error) {
		u, err := user.Lookup(d.Owner)
		if err != nil {
			return "", err
		}
		return u.Uid, nil
	})
	gid = number(d.Group, func() (string, error) {
		g, err := user.LookupGroup(d.Group)
		if err != nil {
			return "", err
		}
		return g.Gid, nil
	})
	m, bad := strconv.ParseUint(cmp.Or(d.Permissions, cluster.DefaultRawDiskPermissions), 8, 32)
	if bad != nil || m > 0o777 {
		err = errors.Join(err, fmt.Errorf("permissions %q of raw disk %s must be octal digits up to 0777", d.Permissions, d.Name))
	}
	return uid, gid, fs.FileMode(m), err
}
