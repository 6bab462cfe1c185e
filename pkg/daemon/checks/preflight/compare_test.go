package preflight

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func TestComparisonOfNodes(t *testing.T) {
	on := func(d disk) report { return report{Disks: map[string]disk{"/dev/x": d}} }
	has := func(s software) report { return report{Software: map[string]software{"app": s}} }
	mistyped := has(software{Missing: "no ngnix", Near: []string{"systemd:nginx.service"}})
	for name, c := range map[string]struct {
		reports []report
		want    []string // how "node: command" of each step begins
	}{
		"all is ready":            {[]report{on(disk{UUID: "u"}), on(disk{UUID: "u"})}, nil},
		"two disks":               {[]report{on(disk{UUID: "u"}), on(disk{UUID: "v"})}, []string{"b: " + listDisks()}},
		"blank everywhere":        {[]report{on(disk{Blank: true, Type: "xfs"}), on(disk{Blank: true})}, []string{"a: mkfs.xfs /dev/x"}},
		"blank on one node":       {[]report{on(disk{Blank: true}), on(disk{UUID: "u"})}, []string{"a: " + listDisks()}},
		"blank, one node is down": {[]report{on(disk{Blank: true})}, []string{"a: " + listDisks()}},
		"one node lacks the unit": {[]report{has(software{Missing: "no unit"}), has(software{Files: []string{"/f"}})}, []string{"a: get [/f] from b"}},
		"no node has the unit":    {[]report{mistyped, mistyped}, []string{": AGENT=systemd:nginx"}},
		"a stranger's address":    {[]report{{Answered: map[string]string{"ip": "mac"}}, {}}, []string{": "}},
		"another node's address":  {[]report{{Answered: map[string]string{"ip": "mac"}}, {Addresses: []string{"ip"}}}, nil},
	} {
		x := comparison{group: &cluster.ResourceGroup{Nodes: []string{"a", "b"}, FileSystems: []string{"fs"}}, reports: map[string]report{},
			install: func(node string, files []string) string { return fmt.Sprintf("get %v from %s", files, node) }}
		for i, r := range c.reports {
			x.reports[x.group.Nodes[i]] = r
		}
		got := x.steps()
		if !slices.EqualFunc(got, c.want, func(s api.PreflightStep, want string) bool {
			return s.Blocks && strings.HasPrefix(s.Node+": "+s.Command, want)
		}) {
			t.Errorf("%s: got %+v, want %q", name, got, c.want)
		}
	}
}

func TestMissingScriptsBlockOnlyAStartThatMustFail(t *testing.T) {
	for _, c := range []struct {
		nodes             []string
		startsNow, blocks bool
	}{{[]string{"a", "b"}, true, true}, {[]string{"a", "b"}, false, false}, {[]string{"b"}, true, false}} {
		var steps []api.PreflightStep
		for _, node := range c.nodes {
			steps = append(steps, api.PreflightStep{Node: node, Blocks: true})
		}
		if relax(steps, 2, c.startsNow); steps[0].Blocks != c.blocks {
			t.Errorf("%+v: got %+v", c, steps)
		}
	}
}

func TestVolumeGroupOf(t *testing.T) {
	for device, want := range map[string]string{"/dev/datavg/lv": "datavg", "/dev/mapper/my--vg-lv--1": "my-vg", "/dev/mapper/mpatha": "",
		"/dev/mapper/mpatha-part1": "", "/dev/md/data": "", "/dev/disk/by-id/wwn-1": "", "/dev/sdb": ""} {
		if got := volumeGroupOf(device); got != want {
			t.Errorf("%s: got %q, want %q", device, got, want)
		}
	}
}
