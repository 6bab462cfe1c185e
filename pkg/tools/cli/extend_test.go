package cli

import (
	"reflect"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
)

func TestExtendFileSystem(t *testing.T) {
	l := newLab(t)
	var asked *api.StorageChange
	result := api.RemoteResult{Node: "node2", State: api.RemoteDone, Storage: &api.StorageSize{Before: 5 << 30, After: 15 << 30}}
	l.backend.OnRemote = func(_ api.Caller, r api.RemoteRequest) (api.RemoteOperation, error) {
		asked = r.Storage
		return api.RemoteOperation{Done: true, Nodes: []api.RemoteResult{result}}, nil
	}
	for _, tc := range []struct {
		line  string
		bytes int64
		more  bool
	}{
		{"extend file_system data SIZE=+10G", 10 << 30, true}, {"extend fs data SIZE=1.5TiB", 3 << 39, false}, {"grow fs data SIZE=512m", 512 << 20, false}, {"extend fs data", 0, false},
	} {
		got := l.run(strings.Fields(tc.line)...)
		if got.status != exit.OK || got.out != "file system data has 15GiB on node node2; it had 5GiB\n" || !reflect.DeepEqual(*asked, api.StorageChange{FileSystem: "data", Bytes: tc.bytes, More: tc.more}) {
			t.Errorf("%s: %+v, %+v", tc.line, got, asked)
		}
	}
	result.State, result.Detail, result.Storage.After = api.RemoteFailed, "no space", 5<<30
	if got := l.run("extend", "fs", "data", "SIZE=+10G"); got.status != exit.Failed || !strings.Contains(got.out, "still has 5GiB on node node2") ||
		!strings.Contains(got.errors, "node2: failed: no space") {
		t.Errorf("%+v", got)
	}
	for _, line := range []string{"SIZE=", "SIZE=+", "SIZE=10", "SIZE=-5G", "SIZE=0G", "SIZE=+0M", "SIZE=10X", "SIZE=nanG", "SIZE=9999999999999T"} {
		asked = nil
		if got := l.run("extend", "fs", "data", line); got.status != exit.Incorrect || !strings.Contains(got.errors, "a number with a unit") || asked != nil {
			t.Errorf("%s: %+v, asked for %+v", line, got, asked)
		}
	}
}
