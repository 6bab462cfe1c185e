package linux

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"testing"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
)

// BenchmarkAddress measures starting an address (including the probe) and stopping it.
func BenchmarkAddress(b *testing.B) {
	x := NewServiceIP(AddressOptions{})
	b.Cleanup(x.Close)
	r := executor.Resource{Kind: executor.KindServiceIP, Name: "svc", IP: &executor.Address{Label: "svc", Address: "10.9.0.99", Prefix: 24,
		Interface: "bench0"}}
	check(b, netlink.LinkAdd(&netlink.Veth{Name: "bench0", PeerName: "bench1"}))
	for _, name := range []string{"bench1", "bench0"} {
		link, err := netlink.LinkByName(name)
		check(b, err)
		check(b, netlink.LinkSetUp(link))
	}
	waitUntil(b, "the link comes up", func() bool { return snapshot(b, "bench0").usable() })
	for b.Loop() {
		if res := x.Start(b.Context(), r); res.Err != nil {
			b.Fatal(res)
		}
		if res := x.Stop(b.Context(), r); res.Err != nil {
			b.Fatal(res)
		}
	}
}

// both measures starting the resources sequentially and in parallel. They are stopped in between.
func both(b *testing.B, x executor.Executor, list []executor.Resource) {
	each := func(b *testing.B, beside bool, step func(r executor.Resource) executor.Result) {
		var wg sync.WaitGroup
		for _, r := range list {
			do := func() {
				if res := step(r); res.Err != nil {
					b.Error(res)
				}
			}
			if beside {
				wg.Go(do)
			} else {
				do()
			}
		}
		wg.Wait()
	}
	for _, beside := range []bool{false, true} {
		b.Run(map[bool]string{false: "one after another", true: "side by side"}[beside], func(b *testing.B) {
			for b.Loop() {
				each(b, beside, func(r executor.Resource) executor.Result { return x.Start(b.Context(), r) })
				b.StopTimer()
				each(b, true, func(r executor.Resource) executor.Result { return x.Stop(b.Context(), r) })
				b.StartTimer()
			}
		})
	}
}

// BenchmarkTwentyAddresses measures acquiring 20 addresses, including the probe for each.
func BenchmarkTwentyAddresses(b *testing.B) {
	check(b, netlink.LinkAdd(&netlink.Veth{Name: "twenty0", PeerName: "twenty1"}))
	for _, name := range []string{"twenty1", "twenty0"} {
		check(b, netlink.LinkSetUp(must(netlink.LinkByName(name))))
	}
	waitUntil(b, "the link comes up", func() bool { return snapshot(b, "twenty0").usable() })
	var list []executor.Resource
	for n := range 20 {
		list = append(list, executor.Resource{Kind: executor.KindServiceIP, Name: fmt.Sprint("svc", n), IP: &executor.Address{Label: fmt.Sprint("svc", n),
			Address: fmt.Sprintf("10.8.0.%d", 100+n), Prefix: 24, Interface: "twenty0"}})
	}
	x := NewServiceIP(AddressOptions{})
	b.Cleanup(x.Close)
	both(b, x, list)
}

// BenchmarkTwentyFileSystems measures checking and mounting 20 ext4 file systems on loop devices. "programs alone" runs
// only fsck and mount for the same file systems, in parallel, which is the lower bound.
func BenchmarkTwentyFileSystems(b *testing.B) {
	if _, err := os.Stat("/dev/loop-control"); err != nil || os.Getuid() != 0 {
		b.Skip("this needs loop devices")
	}
	dir := b.TempDir()
	var list []executor.Resource
	for n := range 20 {
		name := fmt.Sprint("fs", n)
		device, point := filepath.Join(dir, name+".img"), filepath.Join(dir, name)
		check(b, os.WriteFile(device, nil, 0o600))
		check(b, os.Truncate(device, 4<<20))
		if out, err := exec.CommandContext(b.Context(), must(findTool("mkfs.ext4")), "-q", "-F", device).CombinedOutput(); err != nil {
			b.Fatalf("%v: %s", err, out)
		}
		b.Cleanup(func() { _ = unix.Unmount(point, unix.MNT_DETACH) })
		list = append(list, executor.Resource{Kind: executor.KindFileSystem, Name: name, Group: "rg", FileSystem: &cluster.FileSystem{Name: name,
			Device: device, MountPoint: point, Type: "ext4", Options: "loop"}})
	}
	both(b, NewFileSystem(FileSystemOptions{Runner: executortest.Runner(b, "")}), list)
	b.Run("programs alone", func(b *testing.B) {
		run := func(tool string, args ...string) error {
			cmd := exec.CommandContext(b.Context(), must(findTool(tool)), args...)
			cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // its own CPU share, like the runner's commands
			return cmd.Run()
		}
		each := func(step func(f *cluster.FileSystem) error) {
			var wg sync.WaitGroup
			for _, r := range list {
				wg.Go(func() {
					if err := step(r.FileSystem); err != nil {
						b.Error(err)
					}
				})
			}
			wg.Wait()
		}
		for b.Loop() {
			each(func(f *cluster.FileSystem) error {
				return errors.Join(run("fsck.ext4", "-p", f.Device), run("mount", "-t", f.Type, "-o", f.Options, "--", f.Device, f.MountPoint))
			})
			b.StopTimer()
			each(func(f *cluster.FileSystem) error { return run("umount", f.MountPoint) })
			b.StartTimer()
		}
	})
}
