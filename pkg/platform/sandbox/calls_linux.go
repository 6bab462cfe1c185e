package sandbox

import (
	"maps"

	"golang.org/x/sys/unix"
)

// An intent is what a system call is about to do to a path.
type intent int

const (
	opens    intent = iota // for writing, or in order to make it
	asks                   // whether it could be written
	makes                  // a new name
	makesDir               // the same for a directory
	binds                  // the same for a socket, whose path is in an address
	alters                 // its owner, mode, times, size or attributes
	removes
	renames
	enters
	measures // its file system
)

// none stands for an argument that a call does not have.
const none = -1

// A call says which arguments of a system call are what.
type call struct {
	intent    intent
	dir, path int
	// more has the flags of opens and asks, the new path of renames, or the result of measures.
	more int
}

// calls lists the system calls that get help. One that is missing here only finds the view read-only.
func calls() map[uint32]call {
	all := map[uint32]call{
		unix.SYS_OPENAT:       {opens, 0, 1, 2},
		unix.SYS_FACCESSAT:    {asks, 0, 1, 2},
		unix.SYS_FACCESSAT2:   {asks, 0, 1, 2},
		unix.SYS_MKDIRAT:      {makesDir, 0, 1, none},
		unix.SYS_MKNODAT:      {makes, 0, 1, none},
		unix.SYS_SYMLINKAT:    {makes, 1, 2, none},
		unix.SYS_LINKAT:       {makes, 2, 3, none},
		unix.SYS_BIND:         {binds, none, 1, none},
		unix.SYS_FCHOWNAT:     {alters, 0, 1, none},
		unix.SYS_FCHMODAT:     {alters, 0, 1, none},
		unix.SYS_FCHMODAT2:    {alters, 0, 1, none},
		unix.SYS_UTIMENSAT:    {alters, 0, 1, none},
		unix.SYS_FCHOWN:       {alters, 0, none, none},
		unix.SYS_FCHMOD:       {alters, 0, none, none},
		unix.SYS_FSETXATTR:    {alters, 0, none, none},
		unix.SYS_FREMOVEXATTR: {alters, 0, none, none},
		unix.SYS_TRUNCATE:     {alters, none, 0, none},
		unix.SYS_SETXATTR:     {alters, none, 0, none},
		unix.SYS_LSETXATTR:    {alters, none, 0, none},
		unix.SYS_REMOVEXATTR:  {alters, none, 0, none},
		unix.SYS_LREMOVEXATTR: {alters, none, 0, none},
		unix.SYS_UNLINKAT:     {removes, 0, 1, none},
		unix.SYS_RENAMEAT2:    {renames, 0, 1, 3},
		unix.SYS_CHDIR:        {enters, none, 0, none},
		unix.SYS_STATFS:       {measures, none, 0, 1},
		unix.SYS_FSTATFS:      {measures, 0, none, 1},
	}
	maps.Copy(all, olderCalls())
	return all
}
