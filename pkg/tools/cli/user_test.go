package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/cspoc"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
)

// A password is read from a file that only its owner can read, reaches the daemon as a hash, and is refused if others
// could see it.
func TestUserCommands(t *testing.T) {
	l := newLab(t)
	var asked *api.AccountChange
	l.backend.OnRemote = func(_ api.Caller, r api.RemoteRequest) (api.RemoteOperation, error) {
		asked = r.Account
		return api.RemoteOperation{Done: true, Nodes: []api.RemoteResult{{Node: "node1", State: api.RemoteDone, Accounts: []api.Account{{Name: "bob", State: api.AccountCreated, Number: 1001}}},
			{Node: "node2", State: api.RemoteFailed, Detail: "useradd: no"}}}, nil
	}
	file := filepath.Join(t.TempDir(), "p")
	if err := os.WriteFile(file, []byte("secretword\nmore\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	got := l.run("add", "user", "bob", "GROUPS=a,b", "LOCKED=no", "INFO=x y", "PASSWORD_FILE="+file)
	if got.status != exit.Failed || !strings.Contains(got.out, "node1        created   bob ID=1001\n") || !strings.Contains(got.errors, "node2: failed: useradd: no") {
		t.Errorf("%+v", got)
	}
	if s := asked.String(); s != "add user bob GROUPS=a,b INFO='x y' LOCKED=no PASSWORD=***" || asked.Password != cspoc.HashLinux("secretword", asked.Password[3:19]) {
		t.Errorf("%s %+v", s, asked)
	}
	if err := os.Chmod(file, 0o644); err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		line   string
		status int
		want   string
	}{
		{"add user bob PASSWORD_FILE=" + file, exit.Incorrect, "other users can read"},
		{"add user bob PASSWORD=secretword", exit.Incorrect, "where other users can see it"},
		{"add user bob PASSWORD=ask", exit.Missing, "needs a terminal"},
		{"add user bob PASSWORD_FILE=/nonexistent", exit.NotFound, "PASSWORD_FILE"},
		{"add user bob ID=0", exit.Incorrect, "a number from 1"},
		{"add user bob HOME=", exit.Missing, "HOME= is empty"},
		{"add user b/b", exit.Incorrect, "cannot be the name"},
		{"add user bob ROLES=ha_admin", exit.NotFound, "ROLES is an attribute of PowerHA"},
		{"add user bob NODES=node1 RESOURCE_GROUP=rg1", exit.Incorrect, "cannot be used together"},
		{"modify user bob", exit.Missing, "nothing to change"},
		{"delete user bob", exit.Missing, "use -f"},
		{"online group rg1", exit.NotFound, "use resource_group (rg)"},
	} {
		asked = nil
		if got := l.run(strings.Fields(tc.line)...); got.status != tc.status || !strings.Contains(got.errors, tc.want) || asked != nil {
			t.Errorf("%s: %+v, want %d with %q; asked %v", tc.line, got, tc.status, tc.want, asked)
		}
	}
}

// A query shows a user once, with the nodes on which it differs.
func TestUserQuery(t *testing.T) {
	l := newLab(t)
	one := api.Account{Name: "bob", State: api.AccountThere, Number: 1001, Home: "/home/bob", Password: api.PasswordSet}
	two := one
	two.Number, two.Password = 1005, api.PasswordOther
	l.backend.OnRemote = func(_ api.Caller, r api.RemoteRequest) (api.RemoteOperation, error) {
		return api.RemoteOperation{Done: true, Nodes: []api.RemoteResult{{Node: "node1", State: api.RemoteDone, Accounts: []api.Account{one}},
			{Node: "node2", State: api.RemoteDone, Accounts: []api.Account{two}}, {Node: "node3", State: api.RemoteDone, Accounts: []api.Account{{Name: "bob", State: api.AccountMissing}}},
			{Node: "node4", State: api.RemoteUnreachable, Detail: "away"}}}, nil
	}
	got := l.run("query", "user", "bob")
	for _, want := range []string{`ID="1001"`, `NODES="node1,node2"`, `MISSING="node3"`, `UNKNOWN="node4"`, `DIFFERENT="node2: ID=1005 PASSWORD=other"`} {
		if got.status != exit.OK || !strings.Contains(got.out, want+"\n") || !strings.Contains(got.errors, "could not ask node node4: away") {
			t.Errorf("%+v lacks %s", got, want)
		}
	}
	if got := l.run("query", "user"); got.out != "bob\n" || !strings.Contains(got.errors, "bob is not the same on all nodes") {
		t.Errorf("%+v", got)
	}
	one.State, two.State = api.AccountMissing, api.AccountMissing
	if got := l.run("query", "user", "bob"); got.status != exit.NotFound || !strings.Contains(got.errors, `there is no user "bob" on node1, node2 and node3`) {
		t.Errorf("%+v", got)
	}
}
