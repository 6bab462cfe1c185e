package cspoc

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/resource/account"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/test/fake"
)

// people gives each node its own user database.
func (w *testNodes) people() map[string]*fake.Users {
	out := map[string]*fake.Users{}
	for n, d := range w.all {
		u, err := fake.NewUsers(w.t.TempDir())
		if err != nil {
			w.t.Fatal(err)
		}
		out[n] = u
		d.accounts = account.New(account.Options{Run: u.Run, System: account.Linux, Root: u.Dir, ExpiryDir: w.t.TempDir(), CommandDir: filepath.Join(u.Dir, "bin")})
	}
	return out
}

var accountRequests int

func (w *testNodes) account(c api.AccountChange, nodes ...string) string {
	w.t.Helper()
	accountRequests++
	op := w.do("a", api.RemoteRequest{ID: fmt.Sprintf("%032d", accountRequests), Account: &c, Nodes: nodes})
	var out []string
	for i := range op.Nodes {
		r := &op.Nodes[i]
		s := r.Node + " " + string(r.State)
		for _, a := range r.Accounts {
			s += fmt.Sprintf(" %s %d", a.State, a.Number)
		}
		out = append(out, strings.TrimSpace(s+" "+r.Detail))
	}
	return strings.Join(out, "\n")
}

const (
	hashOne = "$6$salt$aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
	hashTwo = "$6$salt$bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"
)

func wants(t *testing.T, what, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("%s:\n%s\nwant\n%s", what, got, want)
	}
}

// A user gets one ID that is unused on every node, both in local files and in the directory service. A node that was
// down gets the same ID and password later, and no step is repeated.
func TestUserGetsSameIDOnAllNodes(t *testing.T) {
	w := newTestNodes(t, "a", "b", "c")
	p := w.people()
	run := func(node string, c api.AccountChange) {
		wants(t, "a user of one node", w.account(c, node), node+" done created "+fmt.Sprint(c.Number))
	}
	run("a", api.AccountChange{Op: api.AccountAdd, Name: "alice", Number: 1001, Primary: "staff"})
	run("b", api.AccountChange{Op: api.AccountAdd, Name: "bill", Number: 1002, Primary: "staff"})
	run("b", api.AccountChange{Op: api.AccountAdd, Name: "team", Group: true, Number: 1003})
	p["b"].Directory["passwd 1004"] = "far"
	bob := api.AccountChange{Op: api.AccountAdd, Name: "bob", Shell: "/bin/sh", Password: hashOne}
	w.down["c"] = true
	wants(t, "a node that cannot be asked", w.account(bob), `a refused node c cannot be asked which numbers are free there: set ID=number, or NODES=... without it; nothing was done
b refused node c cannot be asked which numbers are free there: set ID=number, or NODES=... without it; nothing was done
c unreachable the node cannot be reached: nothing was done there`)
	wants(t, "without it", w.account(bob, "a", "b"), "a done created 1005\nb done created 1005")
	w.down["c"] = false
	bob.Password = hashTwo
	wants(t, "again", w.account(bob), "a done same 1005\nb done same 1005\nc done created 1005")
	for n, u := range p {
		if !strings.Contains(u.Text("passwd"), "bob:x:1005:1005::/home/bob:/bin/sh\n") || !strings.Contains(u.Text("group"), "bob:x:1005:\n") || !strings.Contains(u.Text("shadow"), "bob:"+hashOne+":") {
			t.Errorf("%s has\n%s%s%s", n, u.Text("passwd"), u.Text("group"), u.Text("shadow"))
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if text := w.audit.String() + strings.Join(w.told, "\n"); strings.Contains(text, "$6$") || !strings.Contains(text, "add user bob SHELL=/bin/sh PASSWORD=***") {
		t.Errorf("the record:\n%s", text)
	}
}

// If one node would refuse a change, no node applies it, and the result says where the conflict is.
func TestUserRefusedByOneNodeChangesNoNode(t *testing.T) {
	w := newTestNodes(t, "a", "b")
	p := w.people()
	yes := true
	w.account(api.AccountChange{Op: api.AccountAdd, Name: "dba", Group: true, Number: 1500}, "a")
	w.account(api.AccountChange{Op: api.AccountAdd, Name: "bob", Number: 1600, Primary: "staff"}, "a")
	w.account(api.AccountChange{Op: api.AccountAdd, Name: "eve", Number: 1600, Primary: "staff"}, "b")
	w.account(api.AccountChange{Op: api.AccountAdd, Name: "zoe", Number: 1650}, "a")
	w.account(api.AccountChange{Op: api.AccountAdd, Name: "zed", Group: true, Number: 1650}, "b")
	w.account(api.AccountChange{Op: api.AccountAdd, Name: "web", Group: true, Number: 1550})
	w.account(api.AccountChange{Op: api.AccountAdd, Name: "pat", Number: 1550, Primary: "web"}, "b")
	p["b"].Directory["passwd far"] = "far"
	all := func() string {
		return p["a"].Text("passwd") + p["a"].Text("group") + p["b"].Text("passwd") + p["b"].Text("group")
	}
	before := all()
	for _, tc := range []struct {
		c    api.AccountChange
		want string
	}{
		{api.AccountChange{Op: api.AccountAdd, Name: "new", Groups: []string{"dba"}}, "there is no group dba on node b: clmgr add group dba makes it where it is missing"},
		{api.AccountChange{Op: api.AccountAdd, Name: "bob"}, "the number 1600 is that of the user eve on node b"},
		{api.AccountChange{Op: api.AccountAdd, Name: "zoe"}, "the number 1650, which the group zoe has or would get, is that of the group zed on node b"},
		{api.AccountChange{Op: api.AccountAdd, Name: "bob", Number: 1700}, "is on node a already, with the number 1600"},
		{api.AccountChange{Op: api.AccountAdd, Name: "bob", Home: "/other"}, "is on node a already, with HOME=/home/bob, not /other: clmgr modify user bob"},
		{api.AccountChange{Op: api.AccountAdd, Name: "far"}, "node b: far comes from a directory service"},
		{api.AccountChange{Op: api.AccountAdd, Name: "new", Shell: "/no/shell"}, "there is no program /no/shell"},
		{api.AccountChange{Op: api.AccountModify, Name: "bob", Home: "/x"}, "there is no user bob on node b: clmgr add user bob makes it there as it is on node a"},
		{api.AccountChange{Op: api.AccountModify, Name: "nobody", Home: "/x"}, "there is no user nobody on a, b"},
		{api.AccountChange{Op: api.AccountDelete, Name: "nobody"}, "there is no user nobody on a, b"},
		{api.AccountChange{Op: api.AccountDelete, Name: "root"}, "has the number 0"},
		{api.AccountChange{Op: api.AccountModify, Name: "root", Locked: &yes}, "has the number 0"},
		{api.AccountChange{Op: api.AccountModify, Name: "root", Group: true, Number: 1900}, "root has the number 0, and those below 100 are the system's own"},
		{api.AccountChange{Op: api.AccountDelete, Name: "staff", Group: true}, "staff has the number 50"},
		{api.AccountChange{Op: api.AccountDelete, Name: "web", Group: true}, "node b: the group web is the primary group of the user pat"},
	} {
		if got := w.account(tc.c); strings.Count(got, "refused") != 2 || !strings.Contains(got, tc.want) || !strings.Contains(got, "nothing was done") {
			t.Errorf("%s: %s\nwant %s", tc.c.String(), got, tc.want)
		}
	}
	if after := all(); after != before {
		t.Errorf("something was done:\n%s", after)
	}
	p["b"].Run(t.Context(), executor.Command{Path: "/groupadd", Args: []string{"-g", "1700", "--", "last"}})
	wants(t, "the number is free on the node that is left out, too", w.account(api.AccountChange{Op: api.AccountAdd, Name: "kim"}, "a"), "a done created 1701")
	wants(t, "and the same when that one gets it", w.account(api.AccountChange{Op: api.AccountAdd, Name: "kim"}, "b"), "b done created 1701")
}

// Adding a user where it is missing does not change it where it exists: it stays locked there, with a locked password
// and a different home.
func TestAddUserLeavesExistingAccountsUnchanged(t *testing.T) {
	w := newTestNodes(t, "a", "b", "c")
	p := w.people()
	yes := true
	w.account(api.AccountChange{Op: api.AccountAdd, Name: "bob", Number: 1600, Primary: "staff", Password: hashOne}, "a", "b")
	w.account(api.AccountChange{Op: api.AccountModify, Name: "bob", Locked: &yes, Home: "/data/bob"}, "b")
	p["b"].Run(t.Context(), executor.Command{Path: "/chpasswd", Stdin: []byte("bob:!" + hashOne)}) // as passwd -l does
	before := p["b"].Text("passwd") + p["b"].Text("shadow")
	wants(t, "where it was missing", w.account(api.AccountChange{Op: api.AccountAdd, Name: "bob"}), "a done same 1600\nb done same 1600\nc done created 1600")
	if after := p["b"].Text("passwd") + p["b"].Text("shadow"); after != before {
		t.Errorf("b had\n%s\nand has\n%s", before, after)
	}
}

// If one node's command fails, that node is reported, the others complete, and the next attempt finishes the job.
func TestRetryCompletesPartialUserChange(t *testing.T) {
	w := newTestNodes(t, "a", "b")
	p := w.people()
	w.account(api.AccountChange{Op: api.AccountAdd, Name: "bob", Number: 1600, Primary: "staff", Password: hashOne})
	change := api.AccountChange{Op: api.AccountModify, Name: "bob", Home: "/data/bob", Password: hashTwo}
	p["b"].Fail["usermod"] = "usermod: cannot lock /etc/passwd; try again later."
	wants(t, "partly", w.account(change), "a done changed 1600\nb failed usermod: exit status 4: \"usermod: cannot lock /etc/passwd; try again later.\"")
	query := api.AccountChange{Op: api.AccountQuery, Name: "bob"}
	op := w.do("a", api.RemoteRequest{ID: strings.Repeat("q", 16), Account: &query})
	if a, b := op.Nodes[0].Accounts[0], op.Nodes[1].Accounts[0]; a.Home != "/data/bob" || b.Home != "/home/bob" || a.Password != api.PasswordSet || b.Password != api.PasswordOther {
		t.Errorf("%+v\n%+v", a, b)
	}
	p["b"].Fail["usermod"] = ""
	wants(t, "the rest", w.account(change), "a done same 1600\nb done changed 1600")
	wants(t, "the end", w.account(api.AccountChange{Op: api.AccountDelete, Name: "bob"}, "b"), "b done deleted 0")
	wants(t, "on all", w.account(api.AccountChange{Op: api.AccountDelete, Name: "bob"}), "a done deleted 0\nb done missing 0")
}

// Each node authorises the caller independently.
func TestUserChangeRequiresRole(t *testing.T) {
	w := newTestNodes(t, "a", "b")
	w.people()
	who := api.Caller{User: "op", UID: 7, Role: api.RoleOperate}
	body := []byte(`{"id":"x","who":{"user":"op","uid":7,"role":"operate"},"timeout":5,"wanted":{"op":"delete","name":"staff","group":true},"change":{}}`)
	answer, err := w.raw(rpcChangeAccount, body)
	if err != nil || !strings.Contains(string(answer), "op via a does not have the role admin") {
		t.Errorf("%s %v", answer, err)
	}
	l, err := w.all["b"].lookHere(t.Context(), accountLookAsk{Who: who, Change: &api.AccountChange{Op: api.AccountAdd, Name: "x"}})
	if err != nil || l.Refused == "" || l.Users != nil {
		t.Errorf("%+v %v", l, err)
	}
}

// A password hash leaves a node only for a node where the user is being added, and each transfer is recorded. Root's
// hash never leaves.
func TestPasswordHashIsSharedOnlyWhenNeeded(t *testing.T) {
	w := newTestNodes(t, "a", "b")
	w.people()
	w.account(api.AccountChange{Op: api.AccountAdd, Name: "db", Password: hashOne, Number: 5000}, "b")
	look := func(op api.AccountOp, name string) string {
		t.Helper()
		body, err := json.Marshal(accountLookAsk{Who: api.Caller{User: "root", Role: api.RoleAdmin}, Change: &api.AccountChange{Op: op, Name: name}})
		if err != nil {
			t.Fatal(err)
		}
		answer, err := w.raw(rpcLookAccount, body)
		if err != nil {
			t.Fatal(err)
		}
		return string(answer)
	}
	if got := look(api.AccountAdd, "db"); !strings.Contains(got, "aaaa") || !strings.Contains(w.audit.String(), "hash was given to node a") {
		t.Errorf("for a node that lacks the user: %s\n%s", got, w.audit.String())
	}
	for _, got := range []string{look(api.AccountModify, "db"), look(api.AccountAdd, "root")} {
		if strings.Contains(got, "hash") {
			t.Errorf("%s", got)
		}
	}
}
