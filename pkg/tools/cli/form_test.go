package cli

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/manual"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// A secret is masked completely, whatever it contains, and the next parameter stays readable.
func TestMasked(t *testing.T) {
	for _, tc := range []struct{ operation, value, want string }{
		{"add fence_device", "login:admin,password:a:b,port:1", "login:admin,password:***,port:1"},
		{"add fence_device", "password:ab c:d", "password:** c:d"},
		{"add fence_device", `password:"a,b:c",ip:1`, "password:*******,ip:1"},
		{"add fence_device", `password:'not ended`, "password:**********"},
		{"add application_controller", "user:me password:a,b:c port:1", "user:me password:***** port:1"},
		{"add application_controller", `password:"a b" port:1`, "password:***** port:1"},
		{"add application_controller", `'password:it'\''s b' port:1`, "'password:********** port:1"},
		{"add application_controller", `password:a\ b port:1`, "password:**** port:1"},
		{"add application_controller", `"pwd":x port:1`, `"pwd":* port:1`},
		{"add application_controller", `password:"not ended yet`, "password:**************"},
	} {
		f, err := manual.NewForm(tc.operation)
		if err != nil {
			t.Fatal(err)
		}
		i := slices.IndexFunc(f.Fields, func(x manual.Field) bool { return x.Name == "PARAMS" })
		if got := f.Fields[i].Masked(tc.value); got != tc.want {
			t.Errorf("%s: %s is shown as %s, want %s", tc.operation, tc.value, got, tc.want)
		}
	}
}

// The options of clmgr smit apply to the commands that the menus run, in-process and in a shell.
func TestMenusAskTheSameDaemon(t *testing.T) {
	for _, tc := range []struct {
		args []string
		set  map[string]string
		want []string
	}{
		{nil, map[string]string{"HOLDFAST_CONNECT": "n1"}, nil},
		{[]string{"--socket", "/s"}, nil, []string{"env", "HOLDFAST_SOCKET=/s"}},
		{[]string{"--socket", "/s"}, map[string]string{"HOLDFAST_CONNECT": "n1"}, []string{"env", "HOLDFAST_SOCKET=/s", "HOLDFAST_CONNECT="}},
		{[]string{"--connect", "n2"}, map[string]string{"HOLDFAST_SOCKET": "/s", "HOLDFAST_ACCESS": "/a"}, []string{"env", "HOLDFAST_SOCKET=", "HOLDFAST_CONNECT=n2"}},
	} {
		var got session.Menus
		env := session.Env{Name: "clmgr", LogDir: t.TempDir(), Getenv: func(n string) string { return tc.set[n] },
			Smit: func(_ context.Context, m session.Menus) int { got = m; return exit.OK }}
		if status := Main(t.Context(), env, append(tc.args, "smit")); status != exit.OK || !slices.Equal(got.Settings, tc.want) {
			t.Errorf("%v with %v: status %d, settings %q, want %q", tc.args, tc.set, status, got.Settings, tc.want)
			continue
		}
		for _, name := range []string{"HOLDFAST_SOCKET", "HOLDFAST_CONNECT", "HOLDFAST_ACCESS"} {
			want := tc.set[name]
			for _, v := range tc.want {
				if n, set, ok := strings.Cut(v, "="); ok && n == name {
					want = set
				}
			}
			if v := got.Env.Getenv(name); v != want {
				t.Errorf("%v with %v: %s is %q, want %q", tc.args, tc.set, name, v, want)
			}
		}
	}
}
