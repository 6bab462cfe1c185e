package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
)

// An invalid command leaves no file and sends no request to the cluster.
func TestAddClient(t *testing.T) {
	l := newLab(t)
	dir := t.TempDir()
	asked := 0
	l.backend.OnAddClient = func(_ api.Caller, n api.NewClient) (api.ClientAccess, error) {
		asked++
		if n.Name == "broken" { // an answer that cannot be used
			return api.ClientAccess{Name: n.Name, Role: n.Role}, nil
		}
		return api.ClientAccess{Refused: "client alice has a certificate"}, nil
	}
	taken := filepath.Join(dir, "taken")
	if err := os.WriteFile(taken, []byte("mine"), 0o644); err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		args   string
		status int
		want   string
		asked  int
	}{
		{"alice FILE=" + dir + "/a", exit.Missing, "needs ROLE=view, ROLE=operate or ROLE=admin", 0},
		{"alice ROLE=root FILE=" + dir + "/a", exit.Incorrect, "view, operate or admin", 0},
		{"alice ROLE=view TTL=20y FILE=" + dir + "/a", exit.Incorrect, "TTL=20y", 0},
		{"alice ROLE=view TTL=4000d FILE=" + dir + "/a", exit.Incorrect, "at most 3650 days", 0},
		{"../alice ROLE=view", exit.Incorrect, "is not a valid name", 0},
		{"alice ROLE=view FILE=" + taken, exit.Failed, "nothing was done", 0},
		{"alice ROLE=view FILE=" + dir + "/none/a", exit.Failed, "nothing was done", 0},
		{"alice ROLE=view FILE=" + dir + "/a", exit.Failed, "refused: client alice has a certificate", 1},
		{"broken ROLE=view FILE=" + dir + "/a", exit.Failed, "Delete the client, then try again", 1},
	} {
		asked = 0
		got := l.run(append([]string{"add", "client"}, strings.Fields(tc.args)...)...)
		if got.status != tc.status || !strings.Contains(got.errors, tc.want) || asked != tc.asked {
			t.Errorf("%s: %d, asked %d times: %s", tc.args, got.status, asked, got.errors)
		}
	}
	left, err := os.ReadDir(dir)
	if err != nil || len(left) != 1 {
		t.Errorf("files are left: %v %v", left, err)
	}
	if b, _ := os.ReadFile(taken); string(b) != "mine" {
		t.Errorf("a file that was there is changed: %q", b)
	}
}

func TestQueryAndDeleteClients(t *testing.T) {
	l := newLab(t)
	at := time.Date(2026, 11, 22, 12, 0, 0, 0, time.UTC)
	list := api.ClientList{Clients: []api.Client{
		{Name: "alice", Role: api.RoleAdmin, Certificate: 28, Since: at, Expires: at.Add(time.Hour), By: "root", LastUse: &at, LastNode: "node2", LastFrom: "10.1.1.9:4"},
		{Name: "eve", Role: api.RoleView, Certificate: 31, Since: at, Expires: at, Expired: true}}}
	l.backend.OnClients = func() (api.ClientList, error) { return list, nil }
	var deleted []string
	l.backend.OnDo = func(_ api.Caller, r api.Request) (api.Reply, error) {
		if r.Op == api.OpDeleteClient {
			deleted = r.Clients
		}
		return api.Reply{Index: 10}, nil
	}
	if got := l.run("query", "client"); got.status != 0 || got.out != "alice\neve\n" {
		t.Errorf("%+v", got)
	}
	if got := l.run("-c", "-a", "NAME,STATE,LAST_USE", "query", "workstation"); !strings.Contains(got.out, `alice:GOOD:2026-11-22 12\:00\:00 from 10.1.1.9\:4 on node2`) ||
		!strings.Contains(got.out, "eve:EXPIRED:NEVER") {
		t.Errorf("%+v", got)
	}
	// A node that was not asked may know of a later use.
	list.Silent = map[string]string{"node3": "no answer in time"}
	if got := l.run("-a", "LAST_USE", "query", "client", "eve"); got.out != "LAST_USE=\"UNKNOWN\"\n" || !strings.Contains(got.errors, "node3") {
		t.Errorf("%+v", got)
	}
	if got := l.run("query", "client", "alise"); got.status != exit.NotFound || !strings.Contains(got.errors, `did you mean "alice"`) {
		t.Errorf("%+v", got)
	}
	if got := l.run("delete", "client", "alice,bob"); got.status != exit.NotFound || deleted != nil {
		t.Errorf("%+v, %v", got, deleted)
	}
	if got := l.run("delete", "client", "alice,eve"); got.status != 0 || strings.Join(deleted, ",") != "alice,eve" || !strings.Contains(got.out, "are "+
		"revoked") {
		t.Errorf("%+v, %v", got, deleted)
	}
}
