package status

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func TestSettingsHaveNoSecrets(t *testing.T) {
	d := &cluster.Definition{
		FileSystems: []cluster.FileSystem{
			{Name: "data", Device: "//nas/db", MountPoint: "/srv/db", Options: "user=db,password=hunter2"},
			{Name: "other", Device: "/dev/other", MountPoint: "/other"}},
		ApplicationControllers: []cluster.ApplicationController{
			{Name: "sql", Agent: "ocf:heartbeat:mysql", Params: map[string]string{"datadir": "/srv/db/sql",
				"test_passwd": "hunter2", "additional_parameters": "--password=hunter2"}},
			{Name: "old", StartScript: "/ha/start", StartArgs: []string{"hunter2"}, StopScript: "/ha/stop"}},
		ResourceGroups: []cluster.ResourceGroup{{Name: "db", Nodes: []string{"n1"}, FileSystems: []string{"data"},
			Applications: []string{"sql", "old"}}},
	}
	s, err := settingsOf(d, "db")
	got := fmt.Sprint(s)
	for _, want := range []string{"{NODES n1 false}", "{MOUNT_POINT /srv/db false}", "{CHECK fsck true}", "ocf:heartbeat:mysql",
		"datadir:***", "/ha/start", "{OPTIONS *** false}"} {
		if err != nil || !strings.Contains(got, want) {
			t.Errorf("no %q in %s, %v", want, got, err)
		}
	}
	if strings.Contains(got, "hunter2") || strings.Contains(got, "/dev/other") {
		t.Errorf("a secret, or a resource of another group: %s", got)
	}
	if d.ApplicationControllers[1].StartArgs[0] != "hunter2" {
		t.Error("the definition was changed")
	}
}
