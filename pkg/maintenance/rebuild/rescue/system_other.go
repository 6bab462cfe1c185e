//go:build !linux

package rescue

import (
	"context"
	"errors"

	rules "github.com/holdfast-ha/holdfast/pkg/maintenance/rebuild"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker/orders"
)

func (machine) record(context.Context, orders.Shared) (system, others []rules.Disk, err error) {
	return nil, nil, errors.New("rescue ISOs are for Linux. On AIX, restore the node's mksysb with NIM")
}
