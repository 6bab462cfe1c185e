package readiness

import (
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// withDisks runs shop and other on n1, with these file systems. The test can point the device names of n2 elsewhere.
func withDisks(t *testing.T, uuids map[string]string, test func(s standby, n2 *Readiness, link func(device, uuid string))) {
	synctest.Test(t, func(t *testing.T) {
		d := shop()
		d.FileSystems = append(d.FileSystems, cluster.FileSystem{Name: "logs", Device: "/dev/other", MountPoint: "/other"})
		d.ResourceGroups[1].FileSystems = []string{"logs"}
		view := viewOf(d, "n1")
		for _, g := range view.Groups {
			g.Instances = map[string]*state.Instance{"n1": {State: state.Online, Held: true, Generation: 7}}
		}
		c := membertest.New(t, "n1", "n2")
		c.Show(view)
		var links sync.Map
		links.Store("/dev/shop", uuids["/shop"])
		links.Store("/dev/other", uuids["/other"])
		read := func(device string) string { uuid, _ := links.Load(device); return uuid.(string) }
		x, executors := newMachine()
		needs := Needs{Executors: executors, Disks: Disks{Number: read, FileSystemOn: read,
			FileSystemMountedAt: func(point string) string { return uuids[point] }}}
		New(c.Member("n1"), needs)
		n2 := New(c.Member("n2"), needs)
		n2.Start()
		s := standby{x, t, c}
		s.after(time.Second)
		test(s, n2, func(device, uuid string) { links.Store(device, uuid) })
	})
}

func TestNameOfOtherGroupsDiskIsReportedNotMounted(t *testing.T) {
	withDisks(t, map[string]string{"/shop": "a", "/other": "b"}, func(s standby, n2 *Readiness, link func(string, string)) {
		link("/dev/shop", "b")
		if why := n2.MountedElsewhere(s.t.Context(), "shop"); !strings.Contains(why, "that group other has mounted on n1") {
			s.t.Errorf("the start is not refused at once: %q", why)
		}
		s.after(10*time.Second, "other_disk fs blocks")
		link("/dev/shop", "unrelated")
		s.after(10*time.Second, "other_disk fs blocks")
		if why := n2.MountedElsewhere(s.t.Context(), "shop"); why != "" {
			s.t.Errorf("a disk that nobody has mounted, perhaps a restored one, is refused: %s", why)
		}
		link("/dev/shop", "a")
		s.after(10 * time.Second)
	})
}

func TestCloneWithSameUUIDStarts(t *testing.T) {
	withDisks(t, map[string]string{"/shop": "a", "/other": "a"}, func(s standby, n2 *Readiness, _ func(string, string)) {
		if why := n2.MountedElsewhere(s.t.Context(), "shop"); why != "" {
			s.t.Error(why)
		}
	})
}
