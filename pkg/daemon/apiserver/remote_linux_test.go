package apiserver_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/apiserver"
)

// Running arbitrary commands is a separate right: administrators do not have it implicitly, and it implies only the
// view role. File collections and users need an administrator; comparing them needs an operator.
func TestNodeOperationPermissions(t *testing.T) {
	r := start(t, apiserver.Access{AdminUsers: []int{7601}, OperateUsers: []int{7602}, ViewUsers: []int{7603}, CommandUsers: []int{7604}, CommandGroups: []int{7020}})
	r.backend.OnRemote = func(who api.Caller, q api.RemoteRequest) (api.RemoteOperation, error) {
		return api.RemoteOperation{By: who.String()}, nil
	}
	if err := os.Chmod(filepath.Dir(r.socket), 0o755); err != nil {
		t.Fatal(err)
	}
	openParents(t, r.socket)
	const id = `"id":"0123456789abcdef"`
	hash := "$6$salt$" + strings.Repeat("a", 86)
	bodies := []string{`{` + id + `,"command":{"argv":["date","-u"]}}`, `{` + id + `,"collection":{"names":["f"]}}`, `{` + id + `,"collection":{"names":["f"],"compare_only":true}}`,
		`{` + id + `,"account":{"op":"add","name":"u","password":"` + hash + `"}}`, `{` + id + `,"account":{"op":"query"}}`,
		`{` + id + `,"test":{"action":"look"}}`, `{` + id + `,"test":{"action":"reset"}}`,
		`{` + id + `,"storage":{"file_system":"data","bytes":1024,"more":true}}`,
		`{` + id + `,"make":{"name":"data","volume_group":"vg","bytes":1024,"mount_point":"/data"}}`,
		`{` + id + `,"destroy":{"name":"data","volume_group":"vg","mount_point":"/data"}}`}
	for name, tc := range map[string]struct {
		uid    int
		groups []int
		want   string
	}{
		"admin":            {7601, nil, "403 200 200 200 200 200 200 200 200 200"},
		"operator":         {7602, nil, "403 403 200 403 200 200 403 403 403 403"},
		"viewer":           {7603, nil, "403 403 403 403 403 403 403 403 403 403"},
		"command":          {7604, nil, "200 403 403 403 403 403 403 403 403 403"},
		"command by group": {7605, []int{7020}, "200 403 403 403 403 403 403 403 403 403"},
		"nobody":           {7606, nil, "403 403 403 403 403 403 403 403 403 403"},
	} {
		var got []string
		asUser(t, tc.uid, 7999, tc.groups, func() {
			for _, b := range bodies {
				answer := ask(t, r.socket, "POST", api.PathRemote, b)
				got = append(got, strings.TrimPrefix(answer, "HTTP/1.1 ")[:3])
			}
		})
		if s := strings.Join(got, " "); s != tc.want {
			t.Errorf("%s: %s, want %s", name, s, tc.want)
		}
	}
	for _, want := range []string{`what="free command date -u"`, "result=begun", "result=forbidden", `what="sync file_collection f"`, `what="add user u PASSWORD=***"`} {
		if !strings.Contains(r.log.String(), want) {
			t.Errorf("the record has no %s:\n%s", want, r.log.String())
		}
	}
	if strings.Contains(r.log.String(), hash) {
		t.Error("the record has the hash of a password")
	}
}

// Invalid operations do not reach the backend.
func TestInvalidNodeOperationsAreRejected(t *testing.T) {
	r := start(t, apiserver.Access{})
	r.backend.OnRemote = func(_ api.Caller, q api.RemoteRequest) (api.RemoteOperation, error) {
		t.Errorf("it got through: %+v", q)
		return api.RemoteOperation{}, nil
	}
	const id = `"id":"0123456789abcdef"`
	for _, b := range []string{`{}`, `{` + id + `}`, `{` + id + `,"command":{"argv":[]}}`, `{` + id + `,"command":{"argv":[""]}}`, `{` + id + `,"command":{"argv":["a\u0000"]}}`,
		`{` + id + `,"command":{"argv":["./x"]}}`, `{` + id + `,"command":{"argv":["x"]},"collection":{"names":["f"]}}`, `{` + id + `,"collection":{"names":[]}}`,
		`{` + id + `,"test":{"action":"halt"}}`, `{` + id + `,"test":{"action":"kill_application"}}`, `{` + id + `,"test":{"action":"network_down","object":"n"}}`,
		`{` + id + `,"test":{"action":"guard","guard":"g","undo":[{"id":"0123456789abcdef","op":"stop"}]}}`,
		`{` + id + `,"command":{"argv":["x"]},"timeout":-1}`, `{` + id + `,"command":{"argv":["x"]},"timeout":3601}`, `{` + id + `,"command":{"argv":["x"],"shell":true}}`,
		`{` + id + `,"account":{"op":"add","name":"-x"}}`, `{` + id + `,"account":{"op":"add","name":"x","home":"/a:0:0"}}`, `{` + id + `,"account":{"op":"add","name":"x","info":"a\nroot::0"}}`,
		`{` + id + `,"account":{"op":"add","name":"x","password":"plain"}}`, `{` + id + `,"account":{"op":"modify","name":"x"}}`, `{` + id + `,"account":{"op":"add","name":"x","number":-1}}`,
		`{` + id + `,"account":{"op":"delete","name":"x","shell":"/s"}}`, `{` + id + `,"account":{"op":"modify","group":true,"name":"x","shell":"/s"}}`,
		`{` + id + `,"storage":{}}`, `{` + id + `,"storage":{"file_system":"x","bytes":-1}}`, `{` + id + `,"storage":{"file_system":"x","more":true}}`,
		`{` + id + `,"make":{}}`, `{` + id + `,"make":{"name":"a/b","volume_group":"vg","bytes":1,"mount_point":"/a"}}`,
		`{` + id + `,"make":{"name":"-a","volume_group":"vg","bytes":1,"mount_point":"/a"}}`, `{` + id + `,"make":{"name":"a","volume_group":"vg","bytes":0,"mount_point":"/a"}}`,
		`{` + id + `,"make":{"name":"a","volume_group":"vg","bytes":1,"mount_point":"/a/../b"}}`, `{` + id + `,"make":{"name":"a","volume_group":"vg","bytes":1,"mount_point":"/a","type":"x -f"}}`,
		`{` + id + `,"make":{"name":"a","volume_group":"vg","bytes":1,"mount_point":"/a","disks":["/dev/disk/by-id/x"]}}`,
		`{` + id + `,"make":{"name":"a","volume_group":"vg","bytes":1,"mount_point":"/a","resource_group":"g","disks":["/dev/sdb"]}}`,
		`{` + id + `,"storage":{"volume_group":"vg","disks":["/dev/disk/by-id/../../sdb"]}}`, `{` + id + `,"storage":{"volume_group":"vg"}}`,
		`{` + id + `,"storage":{"volume_group":"vg","disks":["/dev/mapper/a","/dev/mapper/a"]}}`, `{` + id + `,"destroy":{"name":"a","volume_group":"vg"}}`,
		`{"id":"short","command":{"argv":["x"]}}`, `{` + id + `,"command":{"argv":["` + strings.Repeat("x", api.MaxRemoteArgBytes+1) + `"]}}`} {
		if answer := ask(t, r.socket, "POST", api.PathRemote, b); !strings.HasPrefix(answer, "HTTP/1.1 4") {
			t.Errorf("%.80s: %.200s", b, answer)
		}
	}
}
