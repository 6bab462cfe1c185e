package drbd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/resource/linux/blockdev"
)

// openExclusive makes the opening of a block device fail while the kernel uses it.
const openExclusive = os.O_EXCL

type system struct{}

func (system) Listen(ctx context.Context, path string, wake func()) error {
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), removeIfThere(path)); err != nil {
		return err
	}
	if err := unix.Mkfifo(path, 0o600); err != nil {
		return fmt.Errorf("create %s: %w", path, err)
	}
	f, err := os.OpenFile(path, os.O_RDWR, 0) // as a writer too, so that it never ends
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { f.Close() })
	go func() {
		for b := make([]byte, 64); ; wake() {
			if _, err := f.Read(b); err != nil {
				return
			}
		}
	}()
	return nil
}

func (system) Unused(ctx context.Context, disk string) error {
	number, ok := blockdev.NumberAt(disk)
	if !ok {
		return fmt.Errorf("%s is not a block device", disk)
	}
	numbers, holders := blockdev.Of(number).WithPartitions()
	if len(holders) > 0 {
		hint := "see lsblk " + disk
		if strings.HasPrefix(holders[0], "drbd") {
			hint = "stop that DRBD resource with drbdadm down, and remove its file from /etc/drbd.d"
		}
		return fmt.Errorf("%s is in use by %s; %s", disk, strings.Join(holders, ", "), hint)
	}
	if err := blockdev.Claim(ctx, disk); errors.Is(err, unix.EBUSY) {
		return fmt.Errorf("%s is in use: it is mounted, or is swap space; see lsblk %[1]s", disk)
	} else if err != nil {
		return fmt.Errorf("open %s: %w", disk, err)
	}
	if users := blockdev.UsersOfDevice(numbers...); len(users) > 0 {
		return fmt.Errorf("%s is open%s", disk, blockdev.NameUsers(users))
	}
	return nil
}
