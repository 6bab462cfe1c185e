package attribute

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func listDefinition() *cluster.Definition {
	d := &cluster.Definition{Name: "c", Networks: []cluster.Network{{Name: "net1"}},
		Nodes: []cluster.Node{{Name: "n1", Addresses: map[string]string{"net1": "10.0.0.1/24"}}, {Name: "n2"}},
		ResourceGroups: []cluster.ResourceGroup{{Name: "a", Nodes: []string{"n1", "n2"}, After: map[string][]string{"x": {"y"}}},
			{Name: "b", AllFileSystems: true}, {Name: "c"}},
		ApplicationControllers: []cluster.ApplicationController{{Name: "app", Agent: "ocf:x:y",
			Params: map[string]string{"port": "80", "password": "s3cret", "title": "a b"}}},
		FenceDevices:    []cluster.FenceDevice{{Name: "f", Params: map[string]string{"password": "s3cret", "ip": "a,b"}}},
		NFSExports:      []cluster.NFSExport{{Name: "open"}, {Name: "closed", Clients: []string{"h1"}}},
		FileCollections: []cluster.FileCollection{{Name: "fc", Files: []string{"/a b", "/c"}}},
		Dependencies:    []cluster.Dependency{{SameNode: []string{"a", "b"}}, {Parent: "a", Child: "c"}},
	}
	d.Defaults()
	return d
}

func typedChanges(words ...string) (set []Assignment) {
	for _, w := range words {
		left, value, _ := strings.Cut(w, "=")
		name := strings.TrimRight(left, "+-")
		set = append(set, Assignment{Attribute: name, Op: Op(left[len(name):]), Value: value})
	}
	return set
}

func TestAddAndRemoveListElements(t *testing.T) {
	for _, c := range []struct{ class, name, words, want, note string }{
		{"rg", "a", "NODES+=n3,n4", "n1,n2,n3,n4", ""},
		{"rg", "a", "nodes-=n1|NODES+=n1", "n2,n1", ""},
		{"rg", "a", "NODES+=n2", "n1,n2", "NODES already has n2"},
		{"rg", "a", "NODES-=n3", "n1,n2", "NODES does not have n3"},
		{"rg", "a", "NODES=n2,n3", "n2,n3", "drops n1"},
		{"rg", "a", "NODES=n2,n1", "n2,n1", ""},
		{"rg", "a", "AFTER+=x:z", "x:y,x:z", ""},
		{"app", "app", "PARAMS+=port:81", "password:*** port:81 'title:a b'", "had port:80"},
		{"app", "app", "PARAMS-=title port", "password:***", ""},
		{"app", "app", "PARAMS-=port:81", "password:*** port:80 'title:a b'", "but port:80"},
		{"app", "app", "PARAMS=port:1", "port:1", "drops password, title"},
		{"fence_device", "f", `PARAMS+=x:"1 2"`, `ip:"a,b",password:***,x:"1 2"`, ""},
		{"fence_device", "f", "PARAMS-=password:wrong", `ip:"a,b",password:***`, "PARAMS-=password"},
		{"fence_device", "f", "PARAMS-=ip", "password:***", ""},
		{"node", "n1", "ADDRESSES-=10.0.0.1/24", "", ""},
		{"file_collection", "fc", "FILES-=/c|FILES+=/d", "/a b,/d", ""},
		{"nfs_export", "closed", "CLIENTS+=h2|CLIENTS-=h1", "h2", ""},
	} {
		d, set := listDefinition(), typedChanges(strings.Split(c.words, "|")...)
		class, _ := FindClass(c.class)
		notes, err := class.ModifyWithNotes(d, c.name, set)
		got, _ := class.Get(d, c.name, set[0].Attribute)
		if note := strings.Join(notes, "\n"); err != nil || got != c.want || !strings.Contains(note, c.note) || (note == "") != (c.note == "") {
			t.Errorf("%s: got %q, %q, %v; want %q, %q", c.words, got, notes, err, c.want, c.note)
		}
		if set[0].Op != "" && d.ApplicationControllers[0].Params["password"]+d.FenceDevices[0].Params["password"] != "s3crets3cret" {
			t.Errorf("%s has changed a secret", c.words)
		}
	}
}

func TestBadListChangesChangeNothing(t *testing.T) {
	for _, c := range []struct{ class, name, words, want string }{
		{"rg", "a", "PRIORITY+=1", "not a list"},
		{"rg", "a", "NODES+=", "needs an element"},
		{"rg", "a", "NODES-=n1,n2", "cannot be empty"},
		{"rg", "a", "NODES=n1|NODES+=n3", "given twice"},
		{"rg", "b", "FILESYSTEM+=data", "ALL cannot be combined"},
		{"app", "app", "PARAMS+=port", "name:value"},
		{"nfs_export", "closed", "CLIENTS-=h1", "CLIENTS cannot be empty"},
		{"nfs_export", "open", "CLIENTS+=h1", "is not set, which means all"},
		{"dependency", listDefinition().Dependencies[0].Name(), "HIGH+=c", "use GROUPS"},
		{"dependency", listDefinition().Dependencies[1].Name(), "CHILD+=b", "add another dependency"},
	} {
		d := listDefinition()
		class, _ := FindClass(c.class)
		err := class.Modify(d, c.name, typedChanges(strings.Split(c.words, "|")...))
		if err == nil || !strings.Contains(err.Error(), c.want) || !d.Equal(listDefinition()) {
			t.Errorf("%s: got %v, want %q and no change", c.words, err, c.want)
		}
	}
}

func TestDependencySetGainsAMember(t *testing.T) {
	d := listDefinition()
	class, _ := FindClass("dependency")
	if err := class.Modify(d, d.Dependencies[0].Name(), typedChanges("GROUPS+=c")); err != nil {
		t.Fatal(err)
	}
	if len(d.Dependencies) != 2 || strings.Join(d.Dependencies[0].SameNode, ",") != "a,b,c" {
		t.Errorf("%+v", d.Dependencies)
	}
}

func TestElementsDoNotChangeWhatABackupIsOf(t *testing.T) {
	for _, c := range []struct {
		job            cluster.Backup
		words, refusal string
	}{
		{cluster.Backup{Files: []string{"/etc"}}, "FILES-=/etc", "whole machines"},
		{cluster.Backup{VolumeGroups: []string{"vg"}}, "VOLUME_GROUPS-=vg", "whole machines"},
		{cluster.Backup{}, "FILES+=/etc", "give the whole list"},
		{cluster.Backup{Hosts: []string{"h"}}, "HOSTS-=h", "the cluster's nodes"},
		{cluster.Backup{}, "HOSTS+=h", "the cluster's nodes"},
		{cluster.Backup{Files: []string{"/etc"}}, "FILES-=/etc|FILES+=/home", ""},
		{cluster.Backup{Files: []string{"/etc"}}, "FILES=", ""},
	} {
		c.job.Name = "b"
		d := &cluster.Definition{Backups: []cluster.Backup{c.job}}
		err := classOf("backup").Modify(d, "b", typedChanges(strings.Split(c.words, "|")...))
		if (err == nil) != (c.refusal == "") || err != nil && !strings.Contains(err.Error(), c.refusal) {
			t.Errorf("%s: %v", c.words, err)
		}
	}
}
