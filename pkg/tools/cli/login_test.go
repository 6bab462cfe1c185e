package cli

import (
	"context"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

func TestAddLogin(t *testing.T) {
	l := newLab(t)
	asked := make(chan api.NewLogin, 20)
	l.backend.Own = []api.Answer{
		api.CallClients.Of(func(context.Context, api.Nothing) (api.ClientList, error) {
			return api.ClientList{Clients: []api.Client{{Name: "east", Role: api.RoleConsole, URL: "https://east"},
				{Name: "west", Role: api.RoleConsole, URL: "https://west"}}}, nil
		}),
		api.CallAddLogin.Of(func(_ context.Context, n api.NewLogin) (api.Reply, error) {
			asked <- n
			return api.Reply{}, nil
		}),
	}
	addClient := "add client web FILE=" + t.TempDir() + "/a "
	for args, want := range map[string]string{
		"add login alice":                          "needs ROLE=",
		"add login alice ROLE=console":             "view, operate or admin",
		"add login alice ROLE=view TTL=400d":       "at most 365 days",
		"add login alice ROLE=view":                "east, west",
		"add login alice ROLE=view CONSOLE=x":      "east, west",
		addClient + "ROLE=console":                 "URL=https://",
		addClient + "ROLE=console URL=http://a":    "URL=https://",
		addClient + "ROLE=console URL=https://a/b": "without a path",
		addClient + "ROLE=view URL=https://a":      "only with ROLE=console",
		"console LISTEN=127.0.0.1:0":               "needs one access file",
		"console a.json KEY=a PORT=1":              "takes no PORT",
	} {
		r := l.run(strings.Fields(args)...)
		if r.status == exit.OK || !strings.Contains(r.errors, want) || len(asked) > 0 {
			t.Fatalf("%s: %d %s", args, r.status, r.errors)
		}
	}
	for columns, code := range map[int]bool{0: false, 30: false, 80: true} {
		r := l.call(t.Context(), session.Env{Name: "clmgr", Columns: columns},
			"add", "login", "alice", "ROLE=operate", "CONSOLE=west")
		_, rest, ok := strings.Cut(r.out, "\nhttps://west/login/")
		secret, picture, _ := strings.Cut(rest, "\n")
		if !ok || (<-asked).Digest != api.LoginDigest(secret) || (picture != "") != code {
			t.Errorf("with %d columns: %s%s", columns, r.out, r.errors)
		}
	}
}
