package define

import (
	"context"
	"fmt"
	"reflect"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/discover"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// fitTimeout gives a new fence device the time that its agent needs, unless TIMEOUT was typed. It returns a notice if
// it has changed the device. A cluster file is not treated so, because the same file must give the same definition.
func fitTimeout(ctx context.Context, s *session.Session, t *grammar.Target, d *cluster.Definition) (notice string) {
	typed := func(a attribute.Assignment) bool {
		return a.Value != "" && t.Class.Attribute(a.Attribute) == t.Class.Attribute("TIMEOUT")
	}
	if t.Class.Name != "fence_device" || slices.ContainsFunc(s.Set, typed) {
		return ""
	}
	device := d.FenceDevice(t.Name())
	better, why := discover.FenceMetadata(ctx, device.Agent).Patience(device)
	if better == 0 {
		return ""
	}
	device.Timeout = better
	return fmt.Sprintf("fence_device %s gets TIMEOUT=%s, because %s", device.Name, cluster.FormatSeconds(better), why)
}

// warnOfShortTimeouts looks at the fence devices that are new or changed.
func warnOfShortTimeouts(ctx context.Context, s *session.Session, before, after *cluster.Definition) {
	for i := range after.FenceDevices {
		device := &after.FenceDevices[i]
		if reflect.DeepEqual(device, before.FenceDevice(device.Name)) {
			continue
		}
		if text := discover.FenceMetadata(ctx, device.Agent).Impatience(device); text != "" {
			s.Warn("fence_device %s: %s", device.Name, text)
		}
	}
}
