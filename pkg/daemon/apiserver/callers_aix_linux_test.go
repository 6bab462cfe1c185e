package apiserver_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/apiserver"
	"github.com/holdfast-ha/holdfast/pkg/platform/host"
)

// Default access works on emulated AIX, where the kernel reports the caller's user and group, and `id` its other
// groups.
func TestDefaultAccessOnAIX(t *testing.T) {
	dir := t.TempDir()
	id := "#!/bin/sh\n[ \"$1 $2\" = \"-G 7501\" ] && echo 7777 7001 || echo 7777\n"
	if err := os.WriteFile(filepath.Join(dir, "id"), []byte(id), 0o755); err != nil {
		t.Fatal(err)
	}
	host.Use(host.AIX, dir)
	t.Cleanup(func() { host.Use("", "") })
	r := start(t, apiserver.Access{EveryoneViews: true, OperateGroups: []int{7001}}) // view: [everyone], operate: ["%holdfast"]
	openParents(t, r.socket)
	const move = `{"id":"0123456789abcdef","op":"move","groups":["g"],"node":"n"}`
	for name, tc := range map[string]struct {
		uid, gid int
		operate  string
	}{
		"member of the group":             {7501, 7777, "200"},
		"the group is the caller's first": {7502, 7001, "200"},
		"anybody else":                    {7503, 7777, "403"},
	} {
		var view, operate string
		asUser(t, tc.uid, tc.gid, nil, func() {
			view, operate = ask(t, r.socket, "GET", api.PathStatus, ""), ask(t, r.socket, "POST", api.PathRequests, move)
		})
		if !strings.HasPrefix(view, "HTTP/1.1 200") || !strings.HasPrefix(operate, "HTTP/1.1 "+tc.operate) {
			t.Errorf("%s: view %.20s, operate %.20s, want %s", name, view, operate, tc.operate)
		}
	}
}
