//go:build !linux

package collect

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/holdfast-ha/holdfast/pkg/check/verify"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// Facts that come from Linux's own files have no counterpart here yet, and are listed as not checked.

func describeSystem(*verify.System) {}

func carrierOf(string) string { return "unknown" }

func mounts() ([]verify.Mount, error) { return nil, unsupported("the mount table") }

func unsupported(what string) error { return fmt.Errorf("%s: %w", what, executor.ErrNotSupported) }

func lookDevices(context.Context, *looker) error  { return unsupported("devices") }
func lookSpace(context.Context, *looker) error    { return unsupported("free space") }
func lookSettings(context.Context, *looker) error { return unsupported("network options") }
func lookUnits(context.Context, *looker) error    { return nil }

func lookBootTable(_ context.Context, l *looker) error {
	text, err := readTable("/etc/filesystems")
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read /etc/filesystems: %w", err)
	}
	list := parseFilesystems(text)
	l.set(func(f *verify.Facts) { f.Boot = list })
	return nil
}
