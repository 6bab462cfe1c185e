package target

import (
	"encoding/binary"
	"fmt"
	"maps"
	"os"
	"slices"

	"golang.org/x/sys/unix"
)

// The extended attributes in which Linux keeps ACLs.
const (
	accessACL  = "system.posix_acl_access"
	defaultACL = "system.posix_acl_default"
)

// A handle is a file that no other user can replace.
type handle interface {
	chown(uid, gid int) error
	chmod(mode uint32) error
	set(attribute string, value []byte) error
	// disinherit removes an ACL that the file has inherited from its directory.
	disinherit(attribute string) error
}

type byDescriptor struct{ *os.File }

func (f byDescriptor) chown(uid, gid int) error          { return unix.Fchown(int(f.Fd()), uid, gid) }
func (f byDescriptor) chmod(mode uint32) error           { return unix.Fchmod(int(f.Fd()), mode) }
func (f byDescriptor) disinherit(attribute string) error { return dropACL(f.File, attribute) }

// byName is a file in a private directory, which has no ACL to inherit.
type byName struct {
	in   *dir
	link bool
}

func (f byName) chown(uid, gid int) error { return cause(f.in.root.Lchown(inside, uid, gid)) }
func (byName) disinherit(string) error    { return nil }

func (f byName) chmod(mode uint32) error {
	if f.link {
		return nil
	}
	return unix.Fchmodat(f.in.fd(), inside, mode, 0)
}

// apply sets the owner first, because that clears capabilities, and the mode last, because that opens the file to
// others. If something cannot be set, the file gets fewer permissions, never more.
func (t *Tree) apply(f handle, path []string, m Meta, directory bool) {
	lost := func(what string, err error) bool {
		if err != nil {
			t.Warn(fmt.Sprintf("%s: %s was not restored: %v", shown(path), what, err))
		}
		return err != nil
	}
	if lost("its owner", f.chown(m.UID, m.GID)) {
		m.Mode &^= unix.S_ISUID | unix.S_ISGID
	}
	if lost("its lack of an ACL", f.disinherit(accessACL)) {
		m.Mode &^= 0o070
	}
	if directory {
		lost("its lack of a default ACL", f.disinherit(defaultACL))
	}
	for _, name := range slices.Sorted(maps.Keys(m.Attributes)) {
		if lost("its attribute "+name, f.set(name, m.Attributes[name])) && name == accessACL {
			m.Mode &= ^uint32(0o070) | groupRights(m.Attributes[name])<<3
		}
	}
	lost("its mode", f.chmod(m.Mode))
}

// groupRights returns the permissions of the owning group in an ACL. The mode of such a file holds the ACL's mask in
// their place. The format is defined in linux/posix_acl_xattr.h: a version, then entries of a tag, permissions and an
// id.
func groupRights(acl []byte) uint32 {
	const head, entry, owningGroup = 4, 8, 0x04
	for at := head; at+entry <= len(acl); at += entry {
		if binary.LittleEndian.Uint16(acl[at:]) == owningGroup {
			return uint32(binary.LittleEndian.Uint16(acl[at+2:]) & 0o7)
		}
	}
	return 0
}
