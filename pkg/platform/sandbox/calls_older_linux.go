//go:build amd64 || ppc64 || ppc64le

package sandbox

import "golang.org/x/sys/unix"

// olderCalls lists those that newer processors do not have.
func olderCalls() map[uint32]call {
	return map[uint32]call{
		unix.SYS_OPEN:     {opens, none, 0, 1},
		unix.SYS_CREAT:    {opens, none, 0, none},
		unix.SYS_ACCESS:   {asks, none, 0, 1},
		unix.SYS_MKDIR:    {makesDir, none, 0, none},
		unix.SYS_MKNOD:    {makes, none, 0, none},
		unix.SYS_SYMLINK:  {makes, none, 1, none},
		unix.SYS_LINK:     {makes, none, 1, none},
		unix.SYS_CHOWN:    {alters, none, 0, none},
		unix.SYS_LCHOWN:   {alters, none, 0, none},
		unix.SYS_CHMOD:    {alters, none, 0, none},
		unix.SYS_UTIME:    {alters, none, 0, none},
		unix.SYS_UTIMES:   {alters, none, 0, none},
		unix.SYS_UNLINK:   {removes, none, 0, none},
		unix.SYS_RMDIR:    {removes, none, 0, none},
		unix.SYS_RENAME:   {renames, none, 0, 1},
		unix.SYS_RENAMEAT: {renames, 0, 1, 3},
	}
}
