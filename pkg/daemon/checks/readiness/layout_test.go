package readiness

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// An aixNode stands in for the executor of AIX's volume groups.
type aixNode struct {
	*machine
	executor.LayoutReader
	layout executor.Layout
	fails  error
}

func (x *aixNode) Layout(context.Context, executor.Resource) (l executor.Layout, err error) {
	x.change(func() { l, err, x.commands = x.layout, x.fails, x.commands+1 })
	return l, err
}

func (x *aixNode) entries(list ...executor.TableEntry) {
	x.change(func() { x.layout.Entries, x.layout.Table = list, list })
}

var appEntry = executor.TableEntry{Device: "/dev/applv", Point: "/app"}

// withLayouts runs shop, with the volume group vg, on n1.
func withLayouts(t *testing.T, change func(*state.State), test func(s standby, holder, here *aixNode)) {
	synctest.Test(t, func(t *testing.T) {
		d := shop()
		d.VolumeGroups = []cluster.VolumeGroup{{Name: "vg"}}
		d.ResourceGroups[0] = cluster.ResourceGroup{Name: "shop", Nodes: []string{"n1", "n2"}, VolumeGroups: []string{"vg"}, AllFileSystems: true}
		view := viewOf(d, "n1")
		if change != nil {
			change(view)
		}
		c := membertest.New(t, "n1", "n2")
		c.Show(view)
		node := func(name string, l executor.Layout) (*aixNode, *Readiness) {
			m, executors := newMachine()
			x := &aixNode{machine: m, layout: l}
			x.entries(appEntry)
			executors[executor.KindVolumeGroup] = x
			return x, New(c.Member(name), Needs{Executors: executors, FoundRunning: func(r executor.Resource, _ string, _ lease.Instant) {
				x.change(func() { x.stopped = append(x.stopped, r.Name) })
			}})
		}
		holder, _ := node("n1", executor.Layout{Active: true, Disks: []string{"a"}})
		here, n2 := node("n2", executor.Layout{Visible: []string{"a"}, Release: "varyoffvg vg"})
		n2.Start()
		s := standby{here.machine, t, c}
		s.after(time.Second)
		test(s, holder, here)
	})
}

// Somebody varies the volume group on at the standby. An older holder cannot describe its own.
func TestVolumeGroupOnAtStandbyIsCritical(t *testing.T) {
	for _, refusal := range []error{nil, errors.New("unknown method")} {
		withLayouts(t, nil, func(s standby, holder, _ *aixNode) {
			holder.change(func() { holder.fails = refusal })
			s.set("vg", executor.Running)
			s.after(40*time.Second, "vg_in_use_twice vg blocks critical")
			if !slices.Contains(s.stopped, "vg") {
				t.Error("nothing releases it")
			}
			s.set("vg", executor.Stopped)
			s.after(10 * time.Second)
		})
	}
}

// In maintenance the administrator may move the storage by hand, but not use it twice.
func TestSuspendedVolumeGroupMayBeOnAtOneNode(t *testing.T) {
	withLayouts(t, func(v *state.State) { v.Groups["shop"].Suspended = true }, func(s standby, holder, _ *aixNode) {
		s.set("vg", executor.Running)
		s.after(40*time.Second, "vg_in_use_twice vg blocks critical")
		if len(s.stopped) > 0 {
			t.Error("it is released during the maintenance")
		}
		holder.change(func() { holder.layout.Active = false })
		s.after(30 * time.Second)
	})
	for _, change := range []func(*state.State){
		func(v *state.State) { v.Groups["shop"].Instances = nil },
		func(v *state.State) { v.Definition.Group("shop").Startup = "OAAN" },
		func(v *state.State) { v.Groups["shop"] = viewOf(v.Definition, "n2").Groups["shop"] },
	} {
		withLayouts(t, change, func(s standby, _, _ *aixNode) {
			s.set("vg", executor.Running)
			s.after(2 * time.Minute)
		})
	}
}

// extendvg has added a disk that only the holder has.
func TestStandbyLacksNewDisk(t *testing.T) {
	for forced, want := range map[bool]string{false: "standby_lacks_disks vg blocks", true: "standby_lacks_disks vg"} {
		withLayouts(t, func(v *state.State) { v.Definition.Group("shop").ForcedVaryon = forced }, func(s standby, holder, here *aixNode) {
			holder.change(func() { holder.layout.Disks = []string{"a", "b"} })
			s.after(time.Minute, want)
			here.change(func() { here.layout.Visible = []string{"b", "a", "c"} })
			s.after(30 * time.Second)
		})
	}
}

// The holder's file systems have changed. Only what a takeover does not learn is reported.
func TestStandbyTableIsCompared(t *testing.T) {
	withLayouts(t, nil, func(s standby, holder, here *aixNode) {
		holder.entries(appEntry, executor.TableEntry{Device: "/dev/newlv", Point: "/new"})
		s.after(time.Minute)
		holder.entries()
		s.after(time.Minute)
		for _, e := range []executor.TableEntry{{Device: "/dev/applv", Point: "/renamed"}, {Device: "/dev/newlv", Point: "/app"}} {
			holder.entries(e)
			s.after(time.Minute, "table_differs vg")
			holder.entries(appEntry)
			s.after(30 * time.Second)
		}
		here.entries(executor.TableEntry{Device: "/dev/applv", Point: "/app", AtBoot: true})
		s.after(time.Minute, "table_differs vg")
	})
}

func TestIdleLayoutChecksAreRare(t *testing.T) {
	withLayouts(t, nil, func(s standby, holder, here *aixNode) {
		s.after(time.Hour)
		if holder.commands > 80 || here.commands > 4*60 {
			t.Errorf("in an hour the holder has looked %d times, and the standby %d times", holder.commands, here.commands)
		}
	})
}

// The holder made fslv00 in the shared volume group, and the standby had its own. The takeover lacked that file system.
func TestNameOfNewVolumeIsTakenOnStandby(t *testing.T) {
	withLayouts(t, nil, func(s standby, holder, here *aixNode) {
		local := func(device string) {
			here.change(func() { here.layout.Table = []executor.TableEntry{appEntry, {Device: device, Point: "/depot"}} })
		}
		local("/dev/fslv00")
		s.after(time.Minute)
		holder.entries(appEntry, executor.TableEntry{Device: "/dev/fslv00", Point: "/app/arch"})
		s.after(time.Minute, "volume_name_taken vg")
		local("/dev/depotlv")
		s.after(30 * time.Second)
	})
}

// After a migration to new disks, nothing said that the definition still named the old ones.
func TestDefinitionNamesOnlyOldDisks(t *testing.T) {
	withLayouts(t, func(v *state.State) { v.Definition.VolumeGroups[0].PhysicalVolumes = []string{"a"} }, func(s standby, holder, here *aixNode) {
		here.change(func() { here.layout.Visible = []string{"a", "b"} })
		holder.change(func() { holder.layout.Disks = []string{"a", "b"} })
		s.after(time.Minute)
		holder.change(func() { holder.layout.Disks = []string{"b"} })
		s.after(time.Minute, "disks_outdated vg")
	})
}

// mounter stands in for Linux's executor of FILESYSTEM=ALL.
type mounter struct {
	*machine
	points []string
}

func (x *mounter) MountPoints(executor.Resource) (points []string) {
	x.change(func() { points = x.points })
	return points
}

// Somebody activated a group's LVM volume group on a Linux standby, and all was said to be well.
func TestVolumeGroupActiveOnLinuxStandby(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := shop()
		d.VolumeGroups = []cluster.VolumeGroup{{Name: "vg"}}
		d.ResourceGroups[0] = cluster.ResourceGroup{Name: "shop", Nodes: []string{"n1", "n2"}, VolumeGroups: []string{"vg"}, AllFileSystems: true}
		c := membertest.New(t, "n1", "n2")
		c.Show(viewOf(d, "n1"))
		m, executors := newMachine()
		all := &mounter{machine: m}
		executors[executor.KindVolumeGroup], executors[executor.KindAllFileSystems] = m, all
		New(c.Member("n2"), Needs{Executors: executors}).Start()
		s := standby{m, t, c}
		s.after(time.Minute)
		s.set("vg", executor.Running)
		s.after(time.Minute, "vg_active_on_standby vg")
		m.change(func() { all.points = []string{"/app"} })
		s.after(30*time.Second, "vg_in_use_twice vg blocks critical")
		s.set("vg", executor.Stopped)
		s.after(30 * time.Second)
	})
}

// The standby's /etc/filesystems would mount the file system read-only. An older holder names no options.
func TestOtherMountOptionsAreReported(t *testing.T) {
	withLayouts(t, nil, func(s standby, holder, here *aixNode) {
		with := func(options string) executor.TableEntry { e := appEntry; e.Options = options; return e }
		here.entries(with("ro"))
		s.after(time.Minute)
		holder.entries(with("rw"))
		s.after(time.Minute, "table_differs vg")
		here.entries(with("rw"))
		s.after(time.Minute)
	})
}
