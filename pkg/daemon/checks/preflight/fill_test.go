package preflight

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// wantSteps compares the reports of the nodes a and b. want is how "node: command" of each step begins; a step without a
// command is "node: #".
func wantSteps(t *testing.T, name string, reports []report, want ...string) {
	t.Helper()
	c := comparison{group: &cluster.ResourceGroup{Nodes: []string{"a", "b"}, FileSystems: []string{"fs"}}, reports: map[string]report{}}
	for i, r := range reports {
		c.reports[c.group.Nodes[i]] = r
	}
	got := c.steps()
	if !slices.EqualFunc(got, want, func(s api.PreflightStep, want string) bool { return strings.HasPrefix(s.Node+": "+s.Command+"#", want) }) {
		t.Errorf("%s: got %+v, want %q", name, got, want)
	}
}

func blankDiskAnd(files int) report {
	return report{Disks: map[string]disk{"/dev/x": {Blank: true, Point: "/data", Local: localData{Files: files}}}}
}

func (r report) withDisk(change func(*disk)) report {
	d := r.Disks["/dev/x"]
	change(&d)
	r.Disks = map[string]disk{"/dev/x": d}
	return r
}

func (r report) runningOn(node string) report {
	r.Running, r.Steps = true, []api.PreflightStep{{Node: node, Command: "systemctl stop db"}}
	return r
}

func TestCopyIsAdvisedOnlyWhereTheDataIs(t *testing.T) {
	none, few, many := blankDiskAnd(0), blankDiskAnd(5), blankDiskAnd(9)
	fresh := func(d *disk) { d.Blank, d.Fresh, d.UUID = false, true, "u" }
	mounted, agent := many, many
	mounted.Steps = []api.PreflightStep{{Node: "b", Command: "umount /data"}}
	agent.Running, agent.Unstoppable = true, true

	wantSteps(t, "only b has files", []report{none, few}, "b: mkfs", "b: if test")
	wantSteps(t, "it runs on b", []report{few, many.runningOn("b")}, "b: systemctl stop", "b: mkfs", "b: if test", "a: mv /data /data.old")
	wantSteps(t, "it runs nowhere", []report{few, many}, "a: #", "b: #")
	wantSteps(t, "it runs on both", []report{few.runningOn("a"), many.runningOn("b")}, "a: systemctl stop", "b: systemctl stop", "a: #", "b: #")
	wantSteps(t, "a new installation runs", []report{few.runningOn("a"), many}, "a: systemctl stop", "a: #", "b: #")
	wantSteps(t, "a local file system", []report{none, mounted}, "b: mkfs", "b: d=", "b: umount /data")
	wantSteps(t, "a local file system, in doubt", []report{few, mounted}, "a: #", "b: #")
	wantSteps(t, "no command stops the agent", []report{none, agent}, "b: #")
	wantSteps(t, "another process", []report{none, many.withDisk(func(d *disk) { d.Local.Process = "db (pid 7)" })}, "b: #")
	wantSteps(t, "an empty file system", []report{none.withDisk(fresh), few.withDisk(fresh)}, "b: if test")
	wantSteps(t, "b was not checked", []report{few.withDisk(fresh)}, "a: #")
	unfinished := func(d *disk) { d.Blank, d.Unfinished, d.UUID = false, true, "u" }
	wantSteps(t, "an interrupted copy", []report{none.withDisk(unfinished), few.withDisk(unfinished)}, ": #", "b: if test")
	wantSteps(t, "its source is gone", []report{none.withDisk(unfinished), none.withDisk(unfinished)}, ": #")
	wantSteps(t, "no data at all", []report{none.withDisk(fresh), none.withDisk(fresh)})
}

func TestOwnerIDComesFromTheData(t *testing.T) {
	node := func(r report, uid, gid string) report {
		r.Users = map[string]account{"db": {UID: uid, GID: gid, Group: "db"}}
		return r
	}
	ownedBy := func(uid, gid string) report {
		return report{Disks: map[string]disk{"/dev/x": {UUID: "u", Root: &account{UID: uid, GID: gid}, Owner: "db", OwnedByApplication: true}}}
	}
	of8, ofRoot, of9 := ownedBy("8", "18"), ownedBy("0", "0"), ownedBy("9", "19")
	taken := node(of8, "7", "17")
	taken.Accounts, taken.Groups = map[string]string{"8": "mail"}, map[string]string{"18": "mail"}

	wantSteps(t, "the disk shows it", []report{node(of8, "7", "17"), node(of8, "8", "18")}, "a: usermod -u 8 db", "a: groupmod -g 18 db")
	wantSteps(t, "only the group differs", []report{node(of8, "8", "17"), node(of8, "8", "18")}, "a: groupmod -g 18 db")
	wantSteps(t, "the ids are taken", []report{taken, node(of8, "8", "18")}, "a: getent passwd", "a: #")
	wantSteps(t, "the disk does not show it", []report{node(ofRoot, "7", "17"), node(ofRoot, "8", "17")}, "a: #", "b: #")
	wantSteps(t, "no node has the disk's id", []report{node(of9, "7", "17"), node(of9, "7", "17")}, "a: #")
	wantSteps(t, "the data is still on b", []report{node(blankDiskAnd(0), "7", "17"), node(blankDiskAnd(5), "8", "17")}, "b: mkfs", "b: if test", "a: usermod -u 8 db")
	wantSteps(t, "the data may be on either", []report{node(blankDiskAnd(5), "7", "17"), node(blankDiskAnd(5), "8", "17")}, "a: #", "b: #", "a: #", "b: #")
}

func TestFilesThatAreNewerThanTheDiskBlockTheGroup(t *testing.T) {
	for name, tc := range map[string]struct {
		changed int64
		local   localData
		blocks  []bool
	}{
		"written after the copy":     {100, localData{Files: 3, Newest: time.Unix(101, 0)}, []bool{true}},
		"the original of the copy":   {100, localData{Files: 3, Newest: time.Unix(100, 5)}, []bool{false}},
		"the disk's time is unknown": {0, localData{Files: 3, Newest: time.Unix(101, 0)}, []bool{false}},
		"only directories":           {100, localData{Files: 3, Newest: time.Unix(101, 0), OnlyDirectories: true}, nil},
		"set aside":                  {100, localData{}, nil},
	} {
		c := comparison{group: &cluster.ResourceGroup{Nodes: []string{"a"}},
			reports: map[string]report{"a": {Disks: map[string]disk{"/dev/x": {UUID: "u", Point: "/data", Changed: tc.changed, Local: tc.local}}}}}
		if got := c.steps(); !slices.EqualFunc(got, tc.blocks, func(s api.PreflightStep, blocks bool) bool { return s.Blocks == blocks }) {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

func TestDiskOfAnotherServiceIsRecognized(t *testing.T) {
	for _, owner := range []string{"redis", ""} { // of the mount point; the recipes leave it to root
		r := report{Users: map[string]account{"redis": {UID: "7"}}, Accounts: map[string]string{"7": "redis", "9": "mysql"},
			Disks: map[string]disk{"/dev/x": {UUID: "u", Root: &account{UID: "9"}, Owner: owner, OwnedByApplication: owner != ""}}}
		c := comparison{group: &cluster.ResourceGroup{Nodes: []string{"a"}, FileSystems: []string{"fs"}}, reports: map[string]report{"a": r}}
		got := c.steps()
		if len(got) != 1 || got[0].Blocks != (owner != "") || !strings.Contains(got[0].Problem, "belong to mysql") || strings.Contains(got[0].Problem, "usermod") {
			t.Errorf("owner %q: got %+v", owner, got)
		}
	}
}
