package define

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func TestOptionsOfAMountedFileSystemAreNotCalledActive(t *testing.T) {
	define := func(device, options string) *cluster.Definition {
		return &cluster.Definition{FileSystems: []cluster.FileSystem{{Name: "fs", Device: device, Options: options}},
			ResourceGroups: []cluster.ResourceGroup{{Name: "db", FileSystems: []string{"fs"}}}}
	}
	old, offline := define("/dev/a", ""), &api.Status{Groups: []api.Group{{Name: "db"}}}
	for _, tc := range []struct{ got, want string }{
		{changedSentence(nil, old, define("/dev/a", "sync")), "next mount"},
		{changedSentence(offline, old, define("/dev/a", "sync")), "active"},
		{changedSentence(nil, old, define("/dev/b", "sync")), "active"},
	} {
		if !strings.Contains(tc.got, tc.want) {
			t.Errorf("got %q, want %q", tc.got, tc.want)
		}
	}
}
