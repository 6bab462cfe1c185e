package pgserver

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"unsafe"

	"golang.org/x/sys/unix"
)

// dumpable is asked before the first change of a user, because each change clears it for the whole process.
var dumpable = sync.OnceValue(func() bool {
	value, _ := unix.PrctlRetInt(unix.PR_GET_DUMPABLE, 0, 0, 0, 0)
	return value == 1
})

// asThreadOf calls f on a thread that acts as the user. The real and saved IDs stay, so that user can neither signal nor
// trace it. The thread gets its IDs back and lives on, because children may be set to die with the thread that began them.
func asThreadOf(u rights, f func() error) error {
	_, err := AwaitGuarded(context.Background(), func() (none struct{}, _ error) {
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

// keepCapabilities is SECBIT_NO_SETUID_FIXUP.
const keepCapabilities = 1 << 2

// become changes the calling thread. Call restore also after an error.
//
// The thread keeps CAP_IPC_LOCK, and no other capability. The daemon is locked in memory, so without it the kernel would
// refuse any memory that the runtime asks for on this thread, which ends the process.
func become(u rights) (restore func() error, err error) {
	uid, gid, dumps, unchanged := unix.Geteuid(), unix.Getegid(), dumpable(), func() error { return nil }
	if uid == u.user {
		return unchanged, nil
	}
	var atDeath int32 // the signal for the parent's death, which the change clears too
	_, _, _ = unix.RawSyscall(unix.SYS_PRCTL, unix.PR_GET_PDEATHSIG, uintptr(unsafe.Pointer(&atDeath)), 0)
	bits, _ := unix.PrctlRetInt(unix.PR_GET_SECUREBITS, 0, 0, 0, 0)
	header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var all [2]unix.CapUserData
	groups, err := unix.Getgroups()
	if err = errors.Join(err, unix.Capget(&header, &all[0])); err == nil {
		err = unix.Setgroups(u.groups) // unlike that of package syscall, it changes one thread
	}
	if err != nil {
		return unchanged, err
	}
	few := all
	few[0].Effective, few[1].Effective = all[0].Effective&(1<<unix.CAP_IPC_LOCK), 0
	// If this fails, the capability is away between two system calls.
	_ = unix.Prctl(unix.PR_SET_SECUREBITS, uintptr(bits|keepCapabilities), 0, 0, 0)
	return func() error {
		err := errors.Join(unix.Capset(&header, &all[0]), setEffective(unix.SYS_SETRESUID, uid), setEffective(unix.SYS_SETRESGID, gid),
			unix.Setgroups(groups))
		_ = unix.Prctl(unix.PR_SET_SECUREBITS, uintptr(bits), 0, 0, 0) // it fails only if it did above
		if err == nil && dumps {
			_ = unix.Prctl(unix.PR_SET_DUMPABLE, 1, 0, 0, 0)
		}
		if atDeath != 0 {
			_ = unix.Prctl(unix.PR_SET_PDEATHSIG, uintptr(atDeath), 0, 0, 0)
		}
		return err
	}, errors.Join(setEffective(unix.SYS_SETRESGID, u.group), setEffective(unix.SYS_SETRESUID, u.user), unix.Capset(&header, &few[0]))
}

// setEffective changes one thread. The functions of package unix change all.
func setEffective(call uintptr, id int) error {
	const unchanged = ^uintptr(0)
	if _, _, errno := unix.RawSyscall(call, unchanged, uintptr(id), unchanged); errno != 0 {
		return errno
	}
	return nil
}
