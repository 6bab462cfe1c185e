package systemd

import (
	"context"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// Claims implements executor.Claimer by the cgroups of the unit and its parts.
func (x *Units) Claims(ctx context.Context, r executor.Resource) func(pid int) bool {
	u, err := x.show(ctx, r)
	return func(pid int) bool {
		text, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/cgroup")
		return err == nil && slices.ContainsFunc(strings.FieldsFunc(string(text), func(c rune) bool { return c == '/' || c == '\n' }),
			func(name string) bool { return name == u.id || slices.Contains(u.parts, name) })
	}
}
