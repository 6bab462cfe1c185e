package collect

import (
	"context"
	"path/filepath"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/check/verify"
)

// UsesOf lists what is mounted now, and what the system mounts at boot, from a device or on a directory. The device
// may be empty. A table that cannot be read lists nothing.
func UsesOf(ctx context.Context, device, point string) (now, atBoot []verify.Mount) {
	table, _ := mounts()
	mounted := map[string]bool{}
	for _, m := range table {
		mounted[m.Point] = true
	}
	number, uuid, target := DeviceNumber(device), FileSystemOn(device), realPoint(point, mounted)
	uses := func(m verify.Mount) bool {
		source := strings.ReplaceAll(m.Source, `"`, "")
		local := strings.HasPrefix(source, "/dev/") || strings.Contains(source, "=") // others may be on a server that hangs
		return filepath.Clean(m.Point) == point || m.Point == target || device != "" && source == device ||
			uuid != "" && source == "UUID="+uuid || number != "" && local && DeviceNumber(source) == number
	}
	for _, m := range table {
		if uses(m) {
			now = append(now, m)
		}
	}
	l := &looker{facts: &verify.Facts{}}
	_ = lookBootTable(ctx, l)
	for _, m := range l.facts.Boot {
		if m.Auto && uses(m) {
			atBoot = append(atBoot, m)
		}
	}
	return now, atBoot
}
