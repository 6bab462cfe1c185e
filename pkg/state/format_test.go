package state

import (
	"bytes"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/backup"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
)

// Data that an older daemon can read is written without a new format or new keys.
func TestOldestSufficientFormatIsUsed(t *testing.T) {
	plain := &cluster.Definition{Name: "c", Nodes: []cluster.Node{{Name: "a"}}}
	plain.Defaults()
	for name, tc := range map[string]struct {
		change func(*cluster.Definition)
		want   int
	}{
		"nothing new":  {func(*cluster.Definition) {}, 1},
		"taking disks": {func(d *cluster.Definition) { d.Settings.TakeDisks = true }, 11},
		"no probes":    {func(d *cluster.Definition) { d.Settings.NoPortProbes = true }, 11},
		"a bad link":   {func(d *cluster.Definition) { d.Settings.BadLink = cluster.BadLinkMove }, 12},
		"a method":     {func(d *cluster.Definition) { d.Methods = []cluster.Method{{Name: "m", File: "/m"}} }, 2},
		"a waiver":     {func(d *cluster.Definition) { d.Waivers = []cluster.Waiver{{Name: "w", Check: "V1801", Reason: "r"}} }, 2},
		"staging":      {func(d *cluster.Definition) { d.Settings.Changes = cluster.ChangesStaged }, 2},
		"an hour":      {func(d *cluster.Definition) { d.Settings.VerificationHour = 3 }, 2},
		"scripts": {func(d *cluster.Definition) {
			d.ApplicationControllers = []cluster.ApplicationController{{Name: "a", StartScript: "/a", StopScript: "/b"}}
			d.ResourceGroups = []cluster.ResourceGroup{{Name: "g", Nodes: []string{"a"}, Applications: []string{"a"}, RecoveryMethod: cluster.RecoverInParallel}}
		}, 1},
		"configuration files": {func(d *cluster.Definition) {
			d.ApplicationControllers = []cluster.ApplicationController{{Name: "a", Config: []string{"/etc/a"}}}
		}, 11},
		"a monitor of a port": {func(d *cluster.Definition) {
			d.ApplicationMonitors = []cluster.ApplicationMonitor{{Name: "m", Type: cluster.MonitorPort, Port: 80}}
		}, 11},
		"a detached condition": {func(d *cluster.Definition) {
			d.Conditions = []cluster.Condition{{Name: "c", Script: "/c", Detached: true}}
		}, 11},
		"a condition with a URL": {func(d *cluster.Definition) {
			d.Conditions = []cluster.Condition{{Name: "c", URL: "http://localhost/"}}
		}, 11},
		"an agent": {func(d *cluster.Definition) {
			d.ApplicationControllers = []cluster.ApplicationController{{Name: "a", Agent: "ocf:heartbeat:Dummy"}}
		}, 2},
		"an agent's monitor": {func(d *cluster.Definition) {
			d.ApplicationMonitors = []cluster.ApplicationMonitor{{Name: "m", Type: "agent"}}
		}, 2},
		"one after another": {func(d *cluster.Definition) {
			d.ResourceGroups = []cluster.ResourceGroup{{Name: "g", Nodes: []string{"a"}, RecoveryMethod: cluster.RecoverSequentially}}
		}, 2},
		"a repository": {func(d *cluster.Definition) { d.Repositories = []cluster.Repository{{Name: "r", Device: "/r"}} }, 2},
		"an event of one's own": {func(d *cluster.Definition) {
			d.UserEvents = []cluster.UserEvent{{Name: "e", Condition: "/c"}}
		}, 7},
		"a fence device": {func(d *cluster.Definition) {
			d.FenceDevices = []cluster.FenceDevice{{Name: "f", Agent: "/f", Nodes: []string{"a"}}}
		}, 1},
		"a fence device that is never asked": {func(d *cluster.Definition) {
			d.FenceDevices = []cluster.FenceDevice{{Name: "f", Agent: "/f", Nodes: []string{"a"}, CheckInterval: new(time.Duration)}}
		}, 7},
		"a fence device that takes disks away": {func(d *cluster.Definition) {
			d.FenceDevices = []cluster.FenceDevice{{Name: "f", Agent: "/f", Nodes: []string{"a"}, Storage: true}}
		}, 7},
		"a lost repository": {func(d *cluster.Definition) {
			d.Repositories = []cluster.Repository{{Name: "r", Device: "/r", UUID: "11111111-2222-4333-8444-555555555551", Lost: true}}
		}, 4},
		"no replacement":    {func(d *cluster.Definition) { d.Settings.NoRepositoryReplacement = true }, 4},
		"an action plan":    {func(d *cluster.Definition) { d.Settings.ActionPlan = cluster.ActionPlanNoGroups }, 4},
		"the usual plan":    {func(d *cluster.Definition) { d.Settings.ActionPlan = cluster.ActionPlanReboot }, 1},
		"another loss time": {func(d *cluster.Definition) { d.Settings.RepositoryLossTime = time.Second }, 4},
		"commands around an event": {func(d *cluster.Definition) {
			d.Events = []cluster.EventCommands{{Name: "node_down", Notify: "/tell"}}
		}, 4},
		"methods and commands": {func(d *cluster.Definition) {
			d.Methods = []cluster.Method{{Name: "m", File: "/m"}}
			d.Events = []cluster.EventCommands{{Name: "node_down", Notify: "/tell"}}
		}, 4},
		"a method that tells": {func(d *cluster.Definition) {
			d.Methods = []cluster.Method{{Name: "m", Type: cluster.MethodNotify, Contacts: []string{"a@b"}}}
		}, 5},
		"a file collection": {func(d *cluster.Definition) {
			d.FileCollections = []cluster.FileCollection{{Name: "f", Files: []string{"/f"}}}
		}, 4},
		"a store":  {func(d *cluster.Definition) { d.Stores = []backup.Store{{Name: "s", Directory: "/s"}} }, 9},
		"a backup": {func(d *cluster.Definition) { d.Backups = []backup.Job{{Name: "b", Command: "/b"}} }, 9},
		"an order inside a group": {func(d *cluster.Definition) {
			d.ResourceGroups = []cluster.ResourceGroup{{Name: "g", Nodes: []string{"a"}, After: map[string][]string{"x": {"y"}}}}
		}, 4},
		"a source":           {func(d *cluster.Definition) { d.Networks = []cluster.Network{{Name: "n", Distribution: "CS"}} }, 4},
		"never one":          {func(d *cluster.Definition) { d.Networks = []cluster.Network{{Name: "n", Distribution: "NOALI"}} }, 4},
		"none named":         {func(d *cluster.Definition) { d.Networks = []cluster.Network{{Name: "n", Distribution: "CPL"}} }, 1},
		"free commands":      {func(d *cluster.Definition) { d.Settings.FreeCommands = true }, 4},
		"an interval":        {func(d *cluster.Definition) { d.Settings.CollectionInterval = time.Hour }, 4},
		"the usual interval": {func(d *cluster.Definition) { d.Settings.CollectionInterval = cluster.DefaultCollectionInterval }, 1},
		"all file systems": {func(d *cluster.Definition) {
			d.VolumeGroups = []cluster.VolumeGroup{{Name: "v"}}
			d.ResourceGroups = []cluster.ResourceGroup{{Name: "g", Nodes: []string{"a"}, VolumeGroups: []string{"v"}, AllFileSystems: true}}
		}, 7},
		"a raw disk": {func(d *cluster.Definition) { d.RawDisks = []cluster.RawDisk{{Name: "r", Device: "/dev/disk/by-id/r"}} }, 7},
		"fence levels": {func(d *cluster.Definition) {
			d.FenceDevices = []cluster.FenceDevice{{Name: "f", Agent: "/f", Nodes: []string{"a"}, Levels: []int{1}}}
		}, 2},
	} {
		d := plain.Clone()
		tc.change(d)
		d.Defaults()
		if kept := (&Command{SetDefinition: &SetDefinition{Definition: d, Keep: true}}); kept.Needs() != max(5, tc.want) {
			t.Errorf("%s, with what groups lose: format %d", name, kept.Needs())
		}
		c := &Command{SetDefinition: &SetDefinition{Definition: d}}
		b, err := c.Encode()
		if err != nil || c.Needs() != tc.want || !bytes.HasPrefix(b, []byte(`{"format":`+strconv.Itoa(tc.want))) {
			t.Errorf("%s: format %d, %v, %.40s", name, c.Needs(), err, b)
		}
		for _, word := range []string{"methods", "waivers", "verification", "changes", "agent\":\"ocf", "recovery_method", "levels", "repositor"} {
			if tc.want == 1 && strings.Contains(string(b), `"`+word) {
				t.Errorf("%s: the word %s stands in format 1", name, word)
			}
		}
		if _, err := DecodeCommand(b); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		s := New()
		s.Definition = d
		if s.needs() != tc.want {
			t.Errorf("%s: the state needs %d", name, s.needs())
		}
		// The staged definition goes into the log too.
		s.Definition, s.Staged = plain, &Staged{Definition: d}
		if stage := (&Command{Stage: &Stage{Definition: d}}).Needs(); stage != max(2, tc.want) || s.needs() != stage {
			t.Errorf("%s: staging it needs %d, the state then %d", name, stage, s.needs())
		}
	}
}

func TestBehindFormat(t *testing.T) {
	s := New()
	s.Definition = &cluster.Definition{Nodes: []cluster.Node{{Name: "a"}, {Name: "b"}, {Name: "c"}, {Name: "d"}}}
	s.Nodes = map[string]*Node{"a": {Name: "a", Incarnation: 1, Format: 2}, "b": {Name: "b", Incarnation: 1, Format: 1}, "c": {Name: "c", Incarnation: 1},
		"d": {Name: "d"}}
	if got := strings.Join(s.BehindFormat(2), " "); got != "b c" {
		t.Errorf("got %q", got)
	}
	if got := s.BehindFormat(1); len(got) != 0 {
		t.Errorf("got %q", got)
	}
}
