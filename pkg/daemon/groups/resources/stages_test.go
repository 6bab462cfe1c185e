package resources

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/platform/host"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// row builds resources from words: "ip:a", "app:b", "fs:c=/mount/point" or "fs:c=/mount/point<device".
func row(t *testing.T, text string) []executor.Resource {
	t.Helper()
	var out []executor.Resource
	for word := range strings.FieldsSeq(text) {
		kind, rest, _ := strings.Cut(word, ":")
		name, at, _ := strings.Cut(rest, "=")
		r := executor.Resource{Kind: map[string]executor.Kind{"ip": executor.KindServiceIP, "app": executor.KindApplication, "ocf": executor.KindOCF,
			"fs": executor.KindFileSystem, "vg": executor.KindVolumeGroup}[kind], Name: name}
		if r.Kind == "" {
			t.Fatal(word)
		}
		if kind == "fs" {
			point, device, _ := strings.Cut(at, "<")
			r.FileSystem = &cluster.FileSystem{Name: name, MountPoint: point, Device: device}
		}
		out = append(out, r)
	}
	return out
}

func TestStages(t *testing.T) {
	for in, want := range map[string]string{
		"":                                      "",
		"ip:a ip:b":                             "a+b",
		"vg:v vg:w ip:a ip:b app:x":             "v w a+b x",
		"ocf:a app:b ocf:c":                     "a b c",
		"ip:a fs:f=/f fs:g=/g app:x":            "a f+g x",
		"fs:f=/f fs:g=/g ip:a":                  "f+g a",
		"fs:in=/a/b fs:out=/a fs:by=/ab":        "out+by in",
		"fs:c=/a/b/c fs:b=/a/b fs:a=/a fs:d=/d": "a+d b c",
		"fs:img=/x</a/disk.img fs:a=/a":         "a img",
		"fs:b=/b</a/dir fs:a=/a</b/dir fs:c=/c": "c b a", // a cycle keeps its order
		"fs:root=/ fs:f=/f":                     "root f",
	} {
		var parts, row1 []string
		for _, s := range stages(row(t, in), false) {
			row1 = nil
			for _, r := range s {
				row1 = append(row1, r.Name)
			}
			parts = append(parts, strings.Join(row1, "+"))
		}
		if got := strings.Join(parts, " "); got != want {
			t.Errorf("%s: %s, wanted %s", in, got, want)
		}
	}
	var one []string
	for _, s := range stages(row(t, "ip:a ip:b fs:in=/a/b fs:out=/a fs:f=/f app:x"), true) {
		one = append(one, fmt.Sprint(len(s), s[0].Name))
	}
	if got := strings.Join(one, " "); got != "2a 1out 1f 1in 1x" {
		t.Error("sequential: ", got)
	}
}

func TestResourcesInStageRunConcurrently(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var all []executor.Resource
		for i := range 2*MaxAtOnce + 1 {
			all = append(all, executor.Resource{Name: fmt.Sprint(i)})
		}
		var mu sync.Mutex
		var now, most atomic.Int32
		began := time.Now()
		results := SideBySide(all, func(r executor.Resource) executor.Result {
			n := now.Add(1)
			mu.Lock()
			most.Store(max(most.Load(), n))
			mu.Unlock()
			time.Sleep(time.Second)
			now.Add(-1)
			return executor.Result{Detail: r.Name}
		})
		if took := time.Since(began); took != 3*time.Second || most.Load() != MaxAtOnce {
			t.Errorf("%d steps took %v, at most %d at once", len(all), took, most.Load())
		}
		for i, r := range results {
			if r.Detail != all[i].Name {
				t.Errorf("result %d is of %s", i, r.Detail)
			}
		}
	})
}

// A group's own order determines the stages for all kinds of resources, and is reversed for the release.
func TestStagesFollowGroupOrder(t *testing.T) {
	d := testDefinition(t)
	g := d.Group("g") // ip, ip2, fs, app
	m := New(membertest.New(t, "n1").Member("n1"), Needs{})
	shown := func() string {
		tg, err := m.Target(d, "g", 1)
		if err != nil {
			t.Fatal(err)
		}
		var parts []string
		for _, s := range tg.Stages() {
			parts = append(parts, strings.ReplaceAll(names(s), " ", "+"))
		}
		return strings.Join(parts, " ")
	}
	for _, c := range []struct {
		after            map[string][]string
		serial           []string
		want, inSequence string
	}{
		{nil, nil, "ip+ip2 fs app", "ip ip2 fs app"},
		{map[string][]string{"ip2": {"app"}}, nil, "ip fs app ip2", "ip fs app ip2"},
		{nil, []string{"ip2", "ip"}, "ip2 ip fs app", "ip2 ip fs app"},
	} {
		g.After, g.Serial = c.after, c.serial
		if got := shown(); got != c.want {
			t.Errorf("%v %v: %s, wanted %s", c.after, c.serial, got, c.want)
		}
		if list, err := Of(d, g, "n1"); err != nil || names(list) != c.inSequence {
			t.Errorf("%v %v: in a row %s, %v", c.after, c.serial, names(list), err)
		}
	}
	for kind, class := range map[executor.Kind]string{executor.KindVolumeGroup: "volume_group", executor.KindServiceIP: "service_ip",
		executor.KindFileSystem: "file_system", executor.KindNFSExport: "nfs_export", executor.KindApplication: "application_controller",
		executor.KindOCF: "application_controller", executor.KindSystemd: "application_controller", executor.KindUser: "application_controller",
		executor.KindSubsystem: "application_controller"} {
		if got := stepOf(executor.Resource{Kind: kind, Name: "x"}); got != (cluster.Step{Class: class, Name: "x"}) {
			t.Errorf("%s: %v", kind, got)
		}
	}
}

// Resources that were removed from a group are each released once with it, even if the group has its own order and
// another resource of the same name. Applications go first, and resources that others may depend on go last.
func TestReleaseOrderOfLeftovers(t *testing.T) {
	d := testDefinition(t)
	d.Group("g").After = map[string][]string{"ip2": {"app"}}
	m := New(membertest.New(t, "n1").Member("n1"), Needs{})
	tg, err := m.Target(d, "g", 1)
	if err != nil {
		t.Fatal(err)
	}
	tg.Leftovers = row(t, "app:old ip:ip2 fs:fs=/elsewhere vg:v")
	tg.Leftovers = append(tg.Leftovers, executor.Resource{Kind: executor.KindFileSystem, Name: "inner", FileSystem: &cluster.FileSystem{Name: "inner",
		MountPoint: d.FileSystem("fs").MountPoint + "/inner"}})
	for i := range tg.Leftovers {
		if r := &tg.Leftovers[i]; r.Kind == executor.KindVolumeGroup {
			r.VolumeGroup = &executor.VolumeGroup{}
		} else if r.Kind == executor.KindServiceIP {
			r.IP = &executor.Address{}
		}
	}
	var parts []string
	for _, s := range tg.releaseOrder() {
		parts = append(parts, strings.ReplaceAll(names(s), " ", "+"))
	}
	if got := strings.Join(parts, " "); got != "v ip2 fs ip fs app ip2 inner old" {
		t.Error(got)
	}
}

const testCluster = `
name: test
nodes:
  - {name: n1, addresses: {net1: 10.1.0.1/24, net2: 10.2.0.1/24}}
  - {name: n2, addresses: {net1: 10.1.0.2/24}}
  - {name: n3, addresses: {net1: 10.1.0.3/24}}
networks:
  - {name: net1, prefix: 20}
  - {name: net2}
service_ips:
  - {name: ip, address: 10.1.0.9, network: net1}
  - {name: ip2, address: 10.1.0.8, network: net1, prefix: 28, interface: eth7}
persistent_ips:
  - {name: per, address: 10.1.0.7, node: n1, network: net1}
file_systems:
  - {name: fs, device: /dev/a, mount_point: /a, type: ext4}
application_controllers:
  - {name: app, start_script: /opt/start, stop_script: /opt/stop}
resource_groups:
  - {name: g, nodes: [n1, n2], service_ips: [ip, ip2], file_systems: [fs], applications: [app]}
  - {name: h, nodes: [n2], fs_before_ip: true}
`

func testDefinition(t *testing.T) *cluster.Definition {
	t.Helper()
	d, err := config.DecodeCluster("test", []byte(testCluster))
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func names(list []executor.Resource) string {
	var out []string
	for _, r := range list {
		out = append(out, r.Name)
	}
	return strings.Join(out, " ")
}

func TestVolumeGroupsWaitOnlyWhereARuleSaysSo(t *testing.T) {
	defer host.Use(host.Here().Name(), "")
	host.Use(host.AIX, "")
	if got := stages(row(t, "vg:v vg:w"), false); len(got) != 1 {
		t.Errorf("%d stages without rules", len(got))
	}
	got := ownOrder(&cluster.Definition{}, cluster.ResourceGroup{VolumeGroups: []string{"a", "b", "c"}, Serial: []string{"c", "a"}})
	if len(got) != 2 || len(got[0]) != 2 || got[1][0].Name != "a" {
		t.Errorf("%v, wanted b and c, then a", got)
	}
}
