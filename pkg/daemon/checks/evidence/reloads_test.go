package evidence

import (
	"runtime"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/drift/footprint"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// The warning of a missed reload ended with the failover that made the old configuration serve.
func TestMissedReloadOutlastsFailover(t *testing.T) {
	for _, late := range []string{"n2", "n1"} {
		before, after := time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
		inRig(t, func(r *rig) {
			r.definition.Conditions = []cluster.Condition{{Name: "proxy", Processes: []string{"shop"}}}
			r.definition.ResourceGroups[0].Applications, r.definition.ResourceGroups[0].Conditions = nil, []string{"proxy"}
			for _, m := range r.nodes {
				m.foreign, m.began, m.reloaded = []uint16{80}, before, before
			}
			r.show()
		}, func(r *rig, n1, n2 *machine) {
			behind, ahead := r.nodes[late], map[string]*machine{"n1": n2, "n2": n1}[late]
			n1.write("/etc/shop/main", "port 80\nnew")
			n2.write("/etc/shop/main", "port 80\nnew")
			r.quietFor(time.Minute)
			r.change(func() { ahead.reloaded = after })
			r.after(within, late+" not_reloaded")
			r.change(func() { ahead.began, ahead.reloaded = after.Add(time.Hour), after.Add(time.Hour) }) // it has booted
			r.runOn("n2")
			r.after(10*time.Minute, late+" not_reloaded")

			kept := behind.stored().missed("shop")
			l := (&footprint.Machine{Root: behind.root, Mounts: behind.mounts, Began: behind.beganAt}).Begin(behind.site(t.Context(), r.definition))
			if len(kept) != 1 || !l.StillMissed(kept[0], l.Standing(map[string][]int{"shop": {pid}})) {
				t.Errorf("the next daemon would not warn: %+v", kept)
			}
			r.change(func() { behind.reloaded = after })
			r.after(10 * time.Second)
		})
	}
}

// haproxy bound the service address, ip_nonlocal_bind was not saved, and after a power cut the standby's could not start.
func TestNonlocalBindMustOutlastABoot(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the parameter is one of Linux")
	}
	inRig(t, func(r *rig) {
		r.definition.Conditions = []cluster.Condition{{Name: "proxy", Processes: []string{"haproxy"}}}
		r.definition.ResourceGroups[0].Applications, r.definition.ResourceGroups[0].Conditions = nil, []string{"proxy"}
		for _, m := range r.nodes {
			m.write("/proc/sys/net/ipv4/ip_nonlocal_bind", "1\n")
			m.write("/etc/sysctl.d/old.conf", "#net.ipv4.ip_nonlocal_bind=1\n")
		}
		r.nodes["n2"].foreign = []uint16{80}
		r.show()
	}, func(r *rig, n1, n2 *machine) {
		r.change(func() { n1.bound = true })
		r.after(within, "n1 not_started_at_boot", "n2 not_started_at_boot")
		n1.write("/etc/sysctl.d/proxy.conf", "net.ipv4.ip_nonlocal_bind = 1\n")
		n2.write("/etc/rc.local", "echo 1 >/proc/sys/net/ipv4/ip_nonlocal_bind\n")
		r.after(10 * time.Second)
	})
}
