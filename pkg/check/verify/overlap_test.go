package verify_test

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/verify"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func TestRiskOfAssumeDeadByGroup(t *testing.T) {
	type group = cluster.ResourceGroup
	one := func(name string) []string { return []string{name} }
	for _, c := range []struct {
		g        group
		severity api.Severity
		says     string
	}{
		{group{FileSystems: one("san")}, api.SeverityWarning, "damage the data on shared storage: file_system san"},
		{group{VolumeGroups: one("vg"), Applications: one("sync")}, api.SeverityWarning, "shared storage: volume_group vg"},
		{group{RawDisks: one("raw")}, api.SeverityWarning, "shared storage: raw_disk raw"},
		{group{Applications: one("mount")}, api.SeverityWarning, "shared storage: application_controller mount"},
		{group{MirroredDisks: one("m"), VolumeGroups: one("vg")}, api.SeverityWarning, "unless it lies on the mirrored disk"},
		{group{Applications: one("async")}, api.SeverityWarning, "are lost"},
		{group{Applications: one("sync")}, api.SeverityInfo, "confirms no write"},
		{group{MirroredDisks: one("m"), FileSystems: one("mirrored")}, api.SeverityInfo, "confirms no write"},
		{group{}, api.SeverityInfo, "a second instance"},
		{group{Nodes: one("n1"), FileSystems: one("san")}, api.SeverityInfo, "counts as down"},
	} {
		in := healthy()
		d := in.Definition
		d.Settings.WaiveTimeProof = true
		d.MirroredDisks = []cluster.MirroredDisk{{Name: "m"}}
		d.FileSystems = []cluster.FileSystem{{Name: "san", Device: "/dev/sdb"}, {Name: "mirrored", Device: "/dev/holdfast/m"}}
		d.RawDisks = []cluster.RawDisk{{Name: "raw", Device: "/dev/sdc"}}
		d.ApplicationControllers = []cluster.ApplicationController{{Name: "mount", Agent: "ocf:heartbeat:Filesystem"},
			{Name: "sync", Agent: cluster.AgentPgsql, Promotable: true}, {Name: "async", Agent: cluster.AgentPgsqlms, Promotable: true}}
		if c.g.Name = "g"; c.g.Nodes == nil {
			c.g.Nodes = []string{"n1", "n2"}
		}
		d.ResourceGroups = []group{c.g}
		var got []api.Finding
		for _, f := range verify.Run(in).Findings {
			if f.Check == "V2012" {
				got = append(got, f)
			}
		}
		if len(got) != 1 || got[0].Severity != c.severity || !strings.Contains(got[0].Saw, c.says) {
			t.Errorf("want %s %q, got %+v", c.severity, c.says, got)
		}
	}
}
