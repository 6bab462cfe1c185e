//go:build !linux && !aix

package host

import (
	"context"
	"errors"
	"runtime"
)

type otherSystem struct{}

func native() System { return otherSystem{} }

func (otherSystem) Name() string                       { return runtime.GOOS }
func (otherSystem) Boot(context.Context) (Boot, error) { return Boot{}, errors.ErrUnsupported }
func (otherSystem) MachineID() string                  { return "" }
func (otherSystem) Peer(int) (int, []int, error)       { return 0, nil, errors.ErrUnsupported }
func (otherSystem) AwaitExit(int)                      {}

func awaitExit(int) error           { return errors.ErrUnsupported }
func peerIDs(int) (int, int, error) { return 0, 0, errors.ErrUnsupported }
