package account

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/test/fake"
)

//go:fix inline
func ptr[T any](v T) *T { return new(v) }

func newKeeper(t *testing.T) (*Keeper, *fake.Users) {
	t.Helper()
	u, err := fake.NewUsers(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	return New(Options{Run: u.Run, System: Linux, Root: u.Dir, ExpiryDir: t.TempDir(), CommandDir: filepath.Join(u.Dir, "bin")}), u
}

// A user is created as specified, only the differences are applied later, and nothing runs if there are none.
func TestUserOnLinux(t *testing.T) {
	k, u := newKeeper(t)
	ctx := t.Context()
	const hash = "$6$salt$hash"
	c := Change{ID: 1005, Group: "bob", Groups: []string{"staff"}, Home: "/home/bob", Shell: "/bin/sh", Info: new("Bob; $(reboot)"), Hash: hash}
	if made, _, err := k.SetUser(ctx, "bob", c, 1005); err != nil || !made {
		t.Fatal(made, err)
	}
	want := []string{"groupadd -g 1005 -- bob", "useradd -N -m -u 1005 -g bob -d /home/bob -s /bin/sh -c Bob; $(reboot) -G staff -- bob", "chpasswd -e"}
	if !slices.Equal(u.Calls, want) {
		t.Errorf("%q", u.Calls)
	}
	u.Calls = nil
	if made, changed, err := k.SetUser(ctx, "bob", c, 1005); made || len(changed) > 0 || err != nil || len(u.Calls) > 0 {
		t.Errorf("a second time: %v %v %v %q", made, changed, err, u.Calls)
	}
	_, changed, err := k.SetUser(ctx, "bob", Change{Shell: "/bin/bash", Locked: new(true), Groups: []string{}}, 0)
	if err != nil || strings.Join(changed, "; ") != "GROUPS=none, not staff; SHELL=/bin/bash, not /bin/sh; LOCKED=yes, not no" {
		t.Errorf("%q %v", changed, err)
	}
	if want := "usermod -G  -s /bin/bash -e 1 -- bob"; len(u.Calls) != 1 || u.Calls[0] != want {
		t.Errorf("%q", u.Calls)
	}
	if _, _, err := k.SetUser(ctx, "bob", Change{Locked: new(false)}, 0); err != nil || strings.Contains(strings.Join(u.Calls, "|"), hash) {
		t.Errorf("%v %q", err, u.Calls)
	}
	if _, err := k.DeleteGroup(ctx, "bob"); err == nil || !strings.Contains(err.Error(), "primary group of user bob") {
		t.Error(err)
	}
	if there, err := k.DeleteUser(ctx, "bob"); !there || err != nil || strings.Contains(u.Text("passwd")+u.Text("shadow"), "bob") {
		t.Error(there, err)
	}
	if there, err := k.DeleteUser(ctx, "bob"); there || err != nil {
		t.Error(there, err)
	}
}

// A command that reports success but has no effect counts as a failure.
func TestCommandWithoutEffectFails(t *testing.T) {
	k, u := newKeeper(t)
	k.o.Run = func(context.Context, executor.Command) executor.Outcome { return executor.Outcome{Executed: true} }
	if _, _, err := k.SetUser(t.Context(), "bob", Change{ID: 1005, Group: "staff", Home: "/h", Shell: "/s"}, 0); err == nil || !strings.Contains(err.Error(), "the user does not exist") {
		t.Error(err)
	}
	if _, _, err := k.SetUser(t.Context(), "root", Change{Shell: "/bin/bash"}, 0); err == nil || !strings.Contains(err.Error(), "SHELL=/bin/sh, not /bin/bash") {
		t.Error(err)
	}
	k.o.Run, u.Fail["usermod"] = u.Run, "usermod: user root is currently used by process 1"
	if _, _, err := k.SetUser(t.Context(), "root", Change{Home: "/x"}, 0); err == nil || !strings.Contains(err.Error(), `exit status 4: "usermod: user root is currently used`) {
		t.Error(err)
	}
}

// usermod writes the new ID first and changes file ownership afterwards. If it fails in between, a second attempt finds
// nothing to do.
func TestPartialUIDChangeIsReported(t *testing.T) {
	k, u := newKeeper(t)
	if _, _, err := k.SetUser(t.Context(), "bob", Change{ID: 1005, Group: "staff", Home: "/home/bob", Shell: "/bin/sh"}, 0); err != nil {
		t.Fatal(err)
	}
	u.Fail["usermod"] = "usermod: user bob is currently used by process 7"
	if _, _, err := k.SetUser(t.Context(), "bob", Change{ID: 1006}, 0); err == nil || strings.Contains(err.Error(), "chown") {
		t.Error(err)
	}
	u.Fail["usermod"] = ""
	k.o.Run = func(ctx context.Context, c executor.Command) executor.Outcome {
		u.Run(ctx, c)
		return executor.Outcome{Executed: true, Exit: 12, Output: "usermod: Failed to change ownership of the home directory", Err: errors.New("exit status 12")}
	}
	if _, _, err := k.SetUser(t.Context(), "bob", Change{ID: 1006}, 0); err == nil || !strings.Contains(err.Error(), "find /home/bob -user 1005 -exec chown -h 1006 {} +") {
		t.Error(err)
	}
}

// The AIX commands get the expected arguments. Their output is recorded text; none of this has run on AIX.
func TestUserOnAIX(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{"bin/lsuser": "", "bin/lsgroup": "", "bin/mkuser": "", "bin/chuser": "", "bin/rmuser": "", "bin/chpasswd": "",
		"etc/security/passwd": "root:\n\tpassword = {ssha512}06$a$b\n\tlastupdate = 1\n\nbob:\n\tpassword = *\n"} {
		if err := errors.Join(os.MkdirAll(filepath.Join(dir, filepath.Dir(name)), 0o755), os.WriteFile(filepath.Join(dir, name), []byte(text), 0o755)); err != nil {
			t.Fatal(err)
		}
	}
	var calls []string
	k := New(Options{System: AIX, Root: dir, CommandDir: filepath.Join(dir, "bin"), Run: func(_ context.Context, c executor.Command) executor.Outcome {
		name := filepath.Base(c.Path)
		out := map[string]string{
			"lsuser":  "#name:id:pgrp:home:shell:account_locked:gecos\nroot:0:system:/:/usr/bin/ksh:false:\nbob:205:staff:/home/bob:/usr/bin/ksh:false:Bob: the DBA\n",
			"lsgroup": "#name:id:users\nsystem:0:root\nstaff:1:bob\ndba:300:bob\n"}[name]
		if out == "" {
			calls = append(calls, fmt.Sprintf("%s %q %s", name, c.Args, c.Stdin))
		}
		return executor.Outcome{Executed: true, Output: out}
	}})
	db, err := k.Read(t.Context())
	if err != nil || len(db.Users) != 2 {
		t.Fatal(db, err)
	}
	if got := fmt.Sprint(*db.User("bob"), db.User("root").Hash); got != "{bob 205 staff [dba] /home/bob /usr/bin/ksh Bob: the DBA false  0}{ssha512}06$a$b" {
		t.Error(got)
	}
	now := *db.User("bob")
	_ = k.do(t.Context(), k.sys.changeUser(now, Change{Groups: []string{"system"}, Locked: new(true), Hash: "{ssha512}x"}.On(now)))
	_ = k.do(t.Context(), k.sys.addUser(User{Name: "eve", ID: 1000, Group: "staff", Home: "/home/eve", Shell: "/usr/bin/ksh", Info: "a b"}))
	_ = k.do(t.Context(), k.sys.deleteUser("eve"))
	want := `chuser ["-R" "files" "groups=staff,system" "account_locked=true" "bob"] ` + `
chpasswd ["-R" "files" "-e" "-c"] bob:{ssha512}x
` + `
mkuser ["-R" "files" "id=1000" "pgrp=staff" "groups=staff" "home=/home/eve" "shell=/usr/bin/ksh" "gecos=a b" "eve"] ` + `
rmuser ["-R" "files" "-p" "eve"] `
	if got := strings.Join(calls, "\n"); got != want {
		t.Errorf("%s\nwant\n%s", got, want)
	}
}
