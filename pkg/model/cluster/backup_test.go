package cluster

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestBackups(t *testing.T) {
	for name, tc := range map[string]struct {
		change func(d *Definition, b *Backup)
		want   string // substring of the only problem; empty if there is none
	}{
		"files":                      {func(*Definition, *Backup) {}, ""},
		"whole nodes":                {func(_ *Definition, b *Backup) { b.Files = nil }, ""},
		"a command needs no store":   {func(d *Definition, b *Backup) { d.Stores, b.Files, b.Command = nil, nil, "/opt/tsm" }, ""},
		"a schedule that never runs": {func(_ *Definition, b *Backup) { b.At = "0 2 31 2 *" }, "no such day exists"},
		"no store":                   {func(d *Definition, _ *Backup) { d.Stores = nil }, "no store for its images"},
		"one of two stores":          {func(d *Definition, _ *Backup) { d.Stores = append(d.Stores, Store{Name: "t", Directory: "/t"}) }, "no store for its images"},
		"an unknown store":           {func(_ *Definition, b *Backup) { b.Store = "tape" }, `no store "tape" is defined`},
		"a command with a store":     {func(_ *Definition, b *Backup) { b.Files, b.Command, b.Store = nil, "/opt/tsm", "s" }, "has no store"},
		"a path that is not whole":   {func(_ *Definition, b *Backup) { b.Files = []string{"etc"} }, `"etc" is not possible`},
		"a group of whole nodes":     {func(_ *Definition, b *Backup) { b.Files, b.ResourceGroup = nil, "g" }, "does not depend on the group"},
		"always overdue":             {func(_ *Definition, b *Backup) { b.MaxAge = time.Hour }, "overdue before its next run"},
		"an option of tar":           {func(_ *Definition, b *Backup) { b.Exclude = []string{"--to-command=x"} }, "is not a pattern"},
		"a relative script":          {func(_ *Definition, b *Backup) { b.Before = "suspend" }, "is not absolute"},
	} {
		d := &Definition{Name: "c", Nodes: []Node{{Name: "n1"}, {Name: "n2"}, {Name: "n3"}}, Stores: []Store{{Name: "s", Directory: "/s"}},
			ResourceGroups: []ResourceGroup{{Name: "g", Nodes: []string{"n1"}}}, Backups: []Backup{{Name: "b", At: "0 2 * * *", Files: []string{"/etc"}}}}
		tc.change(d, &d.Backups[0])
		problems := d.Validate()
		if tc.want == "" && len(problems) > 0 || tc.want != "" && (len(problems) != 1 || !strings.Contains(problems[0].String(), tc.want)) {
			t.Errorf("%s: %v", name, problems)
		}
	}
}

// A job limited to one node or group is deleted with it, because it would otherwise back up everything.
func TestBackupJobIsDeletedWithItsOnlyTarget(t *testing.T) {
	d := &Definition{Nodes: []Node{{Name: "n1"}}, ResourceGroups: []ResourceGroup{{Name: "g"}}, Stores: []Store{{Name: "s"}},
		Backups: []Backup{{Name: "one", Nodes: []string{"n1"}}, {Name: "two", Nodes: []string{"n1", "n2"}}, {Name: "group", ResourceGroup: "g"}, {Name: "all", Store: "s"}}}
	if users := d.Users("store", "s"); !slices.Equal(users, []string{"backup all"}) {
		t.Errorf("the store is used by %v", users)
	}
	d.Forget("node", "n1")
	d.Forget("resource_group", "g")
	if len(d.Backups) != 2 || !slices.Equal(d.Backup("two").Nodes, []string{"n2"}) || d.Backup("all") == nil {
		t.Errorf("%+v", d.Backups)
	}
}
