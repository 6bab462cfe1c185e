package verify_test

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/verify"
)

func TestServiceIsNoStrayBeforeFirstStart(t *testing.T) {
	in := healthy()
	in.Only = func(id string) bool { return id == "V0304" }
	in.Status.Groups = nil
	in.Status.Nodes = []api.Node{{Name: "n1", State: api.NodeOffline}, {Name: "n2", State: api.NodeOffline}}
	mounts := []verify.Mount{{Source: "/dev/mapper/app", Point: "/app"}}
	in.Nodes["n1"].Mounts, in.Nodes["n2"].Mounts = nil, mounts
	if r := verify.Run(in); len(r.Findings) > 0 {
		t.Errorf("mounted once: %+v", r.Findings)
	}
	in.Nodes["n1"].Mounts = mounts
	if r := verify.Run(in); len(r.Findings) == 0 {
		t.Error("a file system that is mounted twice is not reported")
	}
}
