//go:build !linux

package drbd

import (
	"context"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

const openExclusive = 0

type system struct{}

func (system) Listen(context.Context, string, func()) error { return executor.ErrNotSupported }
func (system) Unused(context.Context, string) error         { return executor.ErrNotSupported }

func (system) Netlink(context.Context, string, []byte) ([]byte, error) {
	return nil, executor.ErrNotSupported
}
