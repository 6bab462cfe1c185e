package postgres

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/executor/promotable/internal/panics"
)

// dumpable is asked before the first change of a user, because each change clears it for the whole process.
var dumpable = sync.OnceValue(func() bool {
	value, _ := unix.PrctlRetInt(unix.PR_GET_DUMPABLE, 0, 0, 0, 0)
	return value == 1
})

// asThreadOf calls f on a thread that acts as the user. The real and saved IDs stay, so that user can neither signal nor
// trace it. The thread gets its IDs back and lives on, because children may be set to die with the thread that began them.
func asThreadOf(u rights, f func() error) error {
	_, err := panics.Await(context.Background(), func() (none struct{}, _ error) {
		runtime.LockOSThread()
		restore, err := become(u)
		defer func() {
			if restore() == nil { // or the thread ends with this goroutine
				runtime.UnlockOSThread()
			}
		}()
		if err != nil {
			return none, fmt.Errorf("%w: %w", errNoThreadUser, err)
		}
		return none, f()
	})
	return err
}

// become changes the calling thread. Call restore also after an error.
func become(u rights) (restore func() error, err error) {
	uid, gid, dumps := unix.Geteuid(), unix.Getegid(), dumpable()
	if uid == u.user {
		return func() error { return nil }, nil
	}
	var atDeath int32 // the signal for the parent's death, which the change clears too
	_, _, _ = unix.RawSyscall(unix.SYS_PRCTL, unix.PR_GET_PDEATHSIG, uintptr(unsafe.Pointer(&atDeath)), 0)
	groups, err := unix.Getgroups()
	if err == nil {
		err = unix.Setgroups(u.groups) // unlike that of package syscall, it changes one thread
	}
	if err != nil {
		return func() error { return nil }, err
	}
	return func() error {
		err := errors.Join(setEffective(unix.SYS_SETRESUID, uid), setEffective(unix.SYS_SETRESGID, gid), unix.Setgroups(groups))
		if err == nil && dumps {
			_ = unix.Prctl(unix.PR_SET_DUMPABLE, 1, 0, 0, 0)
		}
		if atDeath != 0 {
			_ = unix.Prctl(unix.PR_SET_PDEATHSIG, uintptr(atDeath), 0, 0, 0)
		}
		return err
	}, errors.Join(setEffective(unix.SYS_SETRESGID, u.group), setEffective(unix.SYS_SETRESUID, u.user))
}

// setEffective changes one thread. The functions of package unix change all.
func setEffective(call uintptr, id int) error {
	const unchanged = ^uintptr(0)
	if _, _, errno := unix.RawSyscall(call, unchanged, uintptr(id), unchanged); errno != 0 {
		return errno
	}
	return nil
}
