package systemd

import (
	"context"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// ServicesOf implements executor.ServiceFinder with one query.
func (x *Units) ServicesOf(ctx context.Context, pids []int) (map[int]executor.Service, error) {
	var names []string
	nameOf := map[int]string{}
	for _, pid := range pids {
		if name := serviceOf(pid); name != "" {
			if nameOf[pid] = name; !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	units, err := x.showAll(ctx, executor.Scope{Kind: "survey", Name: "services"}, askTimeout, names)
	if err != nil {
		return nil, err
	}
	services := map[int]executor.Service{}
	for pid, name := range nameOf {
		u := units[slices.Index(names, name)]
		services[pid] = executor.Service{Name: name, ReloadFailed: u.reloadFailed,
			NotAtBoot: u.file == "disabled" && len(u.wantedBy)+len(u.requiredBy)+len(u.triggeredBy) == 0}
	}
	return services, nil
}

// serviceOf returns the innermost service in a process's cgroup path, or "". The daemon's own does not count.
func serviceOf(pid int) string {
	text, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/cgroup") // the process may have ended
	for _, name := range slices.Backward(strings.FieldsFunc(string(text), func(c rune) bool { return c == '/' || c == '\n' })) {
		if name == "holdfast.service" {
			break
		}
		if strings.HasSuffix(name, ".service") {
			return name
		}
	}
	return ""
}
