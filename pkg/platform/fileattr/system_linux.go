package fileattr

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

const (
	listName = "system.posix_acl_access"
	maxValue = 64 << 10 // of one attribute, and of all their names (xattr(7))

	// The flags of ioctl_iflags(2). The others belong to the file system, or come from the directory.
	flagSync, flagImmutable, flagAppend, flagNoDump, flagNoAtime = 0x8, 0x10, 0x20, 0x40, 0x80
	keptFlags                                                    = flagSync | flagNoDump | flagNoAtime
)

// ListAt returns the access list of a path without opening it, or nil.
func ListAt(path string) *List {
	n, err := unix.Lgetxattr(path, listName, nil)
	if err != nil {
		return nil
	}
	value := make([]byte, n)
	if n, err = unix.Lgetxattr(path, listName, value); err != nil || n > len(value) {
		return nil
	}
	l, _ := decodeList(value[:n]) // the kernel has only one format
	return l
}

func readMore(f *os.File, a *Attributes) error {
	fd, buffer := int(f.Fd()), make([]byte, maxValue)
	flags, _ := unix.IoctlGetUint32(fd, unix.FS_IOC_GETFLAGS) // not every file system has flags
	if a.Flags = flags & keptFlags; flags&(flagImmutable|flagAppend) != 0 {
		a.Obstacle = "it is immutable or append-only, as lsattr shows"
	}
	n, err := unix.Flistxattr(fd, buffer)
	if errors.Is(err, unix.ENOTSUP) {
		return nil
	} else if err != nil {
		return fmt.Errorf("list its extended attributes: %w", err)
	}
	for name := range strings.FieldsFuncSeq(string(buffer[:n]), func(r rune) bool { return r == 0 }) {
		if n, err = unix.Fgetxattr(fd, name, buffer); err != nil {
			return fmt.Errorf("read its attribute %s: %w", name, err)
		}
		switch value := bytes.Clone(buffer[:n]); name {
		case listName:
			if a.List, err = decodeList(value); err != nil {
				return err
			}
		case "security.ima", "security.evm": // the kernel makes a new digest, but it cannot sign
			if isSignature(value) {
				a.Obstacle = "it is signed in " + name + ", and the signature would not fit another file"
			}
		default:
			if a.Extended == nil {
				a.Extended = map[string][]byte{}
			}
			a.Extended[name] = value
		}
	}
	return nil
}

// isSignature goes by the first byte, which is the kernel's enum evm_ima_xattr_type.
func isSignature(value []byte) bool {
	const signature, portableSignature, veritySignature = 3, 5, 6
	return len(value) > 0 && (value[0] == signature || value[0] == portableSignature || value[0] == veritySignature)
}

func applyMore(f *os.File, a *Attributes) error {
	fd := int(f.Fd())
	for name, value := range a.Extended {
		have := make([]byte, len(value)+1)
		if n, err := unix.Fgetxattr(fd, name, have); err == nil && bytes.Equal(have[:n], value) {
			continue // a mount with one label for all files refuses even that one
		}
		if err := unix.Fsetxattr(fd, name, value, 0); err != nil {
			return fmt.Errorf("set its attribute %s: %w", name, err)
		}
	}
	if a.List != nil {
		if err := unix.Fsetxattr(fd, listName, a.List.encode(a.Mode), 0); err != nil {
			return fmt.Errorf("set its access list: %w", err)
		}
	} else if _, err := unix.Fgetxattr(fd, listName, nil); err == nil {
		if err := unix.Fremovexattr(fd, listName); err != nil {
			return fmt.Errorf("remove the access list that its directory has given it: %w", err)
		}
	}
	if flags, err := unix.IoctlGetUint32(fd, unix.FS_IOC_GETFLAGS); err == nil && flags&keptFlags != a.Flags {
		if err := unix.IoctlSetPointerInt(fd, unix.FS_IOC_SETFLAGS, int(flags&^keptFlags|a.Flags)); err != nil {
			return fmt.Errorf("set its flags: %w", err)
		}
	}
	return a.setMode(f)
}
