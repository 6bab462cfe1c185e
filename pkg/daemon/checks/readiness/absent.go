package readiness

import (
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/check/verify/collect"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// absent holds the things that come to a node only with a group. A check that fails for lack of them has found no
// fault.
type absent struct {
	points    map[string]bool // mount points
	addresses []string
}

// absentFrom lists the mount points and addresses of a definition, except those of the resources that run on this
// node. Other groups count too, because a parent group may bring the files of its child.
func absentFrom(ctx context.Context, d *cluster.Definition, running map[string]bool) absent {
	a := absent{points: map[string]bool{}}
	points, here := collect.NoAutoMounts(ctx), map[string]bool{}
	add := func(point, key string) {
		points = append(points, point)
		here[point] = running[key]
	}
	for i := range d.FileSystems {
		add(d.FileSystems[i].MountPoint, cluster.FileSystemKey(&d.FileSystems[i]))
	}
	for _, s := range d.ServiceIPs {
		if !running[cluster.ServiceIPKey(s.Name, s.Address)] {
			a.addresses = append(a.addresses, s.Address)
		}
	}
	for i := range d.ApplicationControllers {
		app := &d.ApplicationControllers[i]
		key := resources.Key(executor.Resource{App: app})
		add(mountPointOf(app), key)
		if ip := app.Params["ip"]; ip != "" && strings.Contains(app.Agent, ":IPaddr") && !running[key] {
			a.addresses = append(a.addresses, ip)
		}
	}
	for _, point := range points {
		if point = filepath.Clean(point); filepath.IsAbs(point) && point != "/" && !here[point] {
			a.points[point] = true
			a.points[executor.RealPath(point, func(string) bool { return false })] = true
		}
	}
	return a
}

// MountPoints lists the mount points that come and go with groups.
func MountPoints(ctx context.Context, d *cluster.Definition) []string {
	return slices.Sorted(maps.Keys(absentFrom(ctx, d, nil).points))
}

// MountedByApplications lists the mount points of the applications whose job it is to mount a file system.
func MountedByApplications(d *cluster.Definition) (points []string) {
	for i := range d.ApplicationControllers {
		if point := mountPointOf(&d.ApplicationControllers[i]); point != "" {
			points = append(points, executor.RealPath(filepath.Clean(point), func(string) bool { return false }))
		}
	}
	return points
}

// mountPointOf returns where an application mounts a file system, if that is its job.
func mountPointOf(app *cluster.ApplicationController) string {
	if strings.HasSuffix(app.Agent, ":Filesystem") {
		return app.Params["directory"]
	}
	unit, ok := strings.CutPrefix(app.Agent, cluster.AgentSystemd+":")
	if name, mount := strings.CutSuffix(unit, ".mount"); ok && mount {
		path, _ := strconv.Unquote(`"/` + strings.ReplaceAll(name, "-", "/") + `"`) // systemd escapes as Go does: \x2d
		return path
	}
	return ""
}

// has reports whether a path leads into an absent file system. It never looks inside one, so it cannot keep it busy.
func (a absent) has(path string) bool {
	return len(a.points) > 0 && filepath.IsAbs(path) && a.inside(executor.RealPath(path, a.inside))
}

func (a absent) inside(path string) bool {
	for ; path != "/"; path = filepath.Dir(path) {
		if a.points[path] {
			return true
		}
	}
	return false
}

// words matches paths and addresses in the output of an agent, and in its parameters.
var words = regexp.MustCompile(`[^\s"'=,;()\[\]<>]+`)

func wordsOf(text string) []string {
	list := words.FindAllString(text, -1)
	for i := range list {
		list[i] = strings.TrimRight(list[i], ".:!")
	}
	return list
}

// mentioned reports whether a text names an absent file or address.
func (a absent) mentioned(text string) bool {
	return slices.ContainsFunc(wordsOf(text), func(word string) bool {
		return a.has(word) || slices.ContainsFunc(a.addresses, func(ip string) bool {
			return word == ip || strings.HasPrefix(word, ip+":") || strings.Contains(word, "//"+ip)
		})
	})
}

// explains reports whether an agent's validation may have failed only because its group is not on this node. Agents do
// not report that, and a false alarm is worse than none. So a failure counts only if the application needs nothing else
// first, or if the agent names a program or a configured file that is missing from the node's own disks.
func (a absent) explains(it item, output string) bool {
	for line := range strings.Lines(output) {
		if strings.Contains(line, "couldn't find command") { // check_binary of resource-agents
			return a.mentioned(line) || it.afterScript
		}
	}
	if a.mentioned(output) {
		return true
	}
	named, needsAbsent := wordsOf(output), it.afterOthers
	for _, value := range it.App.Params {
		if a.mentioned(value) {
			needsAbsent = true
		} else if slices.Contains(named, value) && missingForGood(value) && !it.afterScript {
			return false
		}
	}
	return needsAbsent
}

// missingForGood reports whether a file is missing from a place where no other resource would create it.
func missingForGood(path string) bool {
	volatile := slices.ContainsFunc([]string{"/dev/", "/run/", "/var/run/", "/tmp/", "/sys/", "/proc/"},
		func(dir string) bool { return strings.HasPrefix(path, dir) })
	if !filepath.IsAbs(path) || volatile {
		return false
	}
	_, err := os.Stat(path)
	return errors.Is(err, os.ErrNotExist)
}
