package account

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// aixTools uses the AIX commands with the files registry. It has been tested only against recorded output.
type aixTools struct{}

func (aixTools) own() string            { return "staff" }
func (aixTools) shell(_ *Keeper) string { return "/usr/bin/ksh" }

func (t aixTools) read(ctx context.Context, k *Keeper) (Database, error) {
	var b Database
	groups, err := t.list(ctx, k, "lsgroup", "id", "users")
	if err != nil {
		return b, err
	}
	for _, f := range groups {
		id, err := strconv.Atoi(field(f, 1))
		if err != nil {
			return b, fmt.Errorf("lsgroup: the group %s has no number", f[0])
		}
		b.Groups = append(b.Groups, Group{Name: f[0], ID: id, Users: phrase.SplitList(field(f, 2))})
	}
	users, err := t.list(ctx, k, "lsuser", "id", "pgrp", "home", "shell", "account_locked", "gecos")
	if err != nil {
		return b, err
	}
	hashes, err := t.hashes(k)
	if err != nil {
		return b, err
	}
	for _, f := range users {
		id, err := strconv.Atoi(field(f, 1))
		if err != nil {
			return b, fmt.Errorf("lsuser: the user %s has no number", f[0])
		}
		b.Users = append(b.Users, User{Name: f[0], ID: id, Group: field(f, 2), Home: field(f, 3), Shell: field(f, 4), Locked: field(f, 5) == "true",
			Info: field(f, 6), Hash: hashes[f[0]]})
	}
	b.settle()
	return b, nil
}

// list reads the colon form of lsuser and lsgroup. Its first line names the attributes.
func (aixTools) list(ctx context.Context, k *Keeper, name string, attributes ...string) ([][]string, error) {
	out := k.run(ctx, command{name: name, args: append(append([]string{"-R", "files", "-c", "-a"}, attributes...), "ALL")}, true)
	if out.Err != nil {
		return nil, fmt.Errorf("%s: %w", name, said(out))
	}
	var list [][]string
	for l := range strings.Lines(out.Output) {
		if l = strings.TrimSpace(l); l != "" && l[0] != '#' {
			list = append(list, strings.SplitN(l, ":", len(attributes)+1))
		}
	}
	return list, nil
}

// hashes reads the stanzas of /etc/security/passwd.
func (aixTools) hashes(k *Keeper) (map[string]string, error) {
	lines, err := k.lines("etc/security/passwd")
	out, user := map[string]string{}, ""
	for _, l := range lines {
		name, value, ok := strings.Cut(strings.TrimSpace(l), "=")
		if n, stanza := strings.CutSuffix(strings.TrimSpace(l), ":"); stanza && !ok {
			user = n
		} else if h := strings.TrimSpace(value); strings.TrimSpace(name) == "password" && len(h) > 4 {
			out[user] = h
		}
	}
	return out, err
}

// all returns the user's group list in AIX's form, which includes the primary group.
func (u User) all() string { return strings.Join(append([]string{u.Group}, u.Groups...), ",") }

func (t aixTools) addUser(u User) []command {
	args := []string{"-R", "files", "id=" + strconv.Itoa(u.ID), "pgrp=" + u.Group, "groups=" + u.all(), "home=" + u.Home, "shell=" + u.Shell}
	if u.Info != "" {
		args = append(args, "gecos="+u.Info)
	}
	if u.Locked {
		args = append(args, "account_locked=true")
	}
	return append([]command{{name: "mkuser", args: append(args, u.Name)}}, t.password(u)...)
}

// password sets the password. -c clears the flag that would force the user to change it at once.
func (aixTools) password(u User) []command {
	if u.Hash == "" {
		return nil
	}
	return []command{{name: "chpasswd", args: []string{"-R", "files", "-e", "-c"}, stdin: u.Name + ":" + u.Hash + "\n"}}
}

func (t aixTools) changeUser(now, want User) []command {
	var args []string
	add := func(name, before, after string) {
		if before != after {
			args = append(args, name+"="+after)
		}
	}
	add("id", strconv.Itoa(now.ID), strconv.Itoa(want.ID))
	add("pgrp", now.Group, want.Group)
	add("groups", now.all(), want.all())
	add("home", now.Home, want.Home)
	add("shell", now.Shell, want.Shell)
	add("gecos", now.Info, want.Info)
	add("account_locked", strconv.FormatBool(now.Locked), strconv.FormatBool(want.Locked))
	var out []command
	if len(args) > 0 {
		out = append(out, command{name: "chuser", args: append(append([]string{"-R", "files"}, args...), want.Name)})
	}
	if now.Hash != want.Hash {
		out = append(out, t.password(want)...)
	}
	return out
}

func (aixTools) deleteUser(name string) []command {
	return []command{{name: "rmuser", args: []string{"-R", "files", "-p", name}}} // -p removes the password too
}

func (aixTools) addGroup(g Group) []command {
	return []command{{name: "mkgroup", args: []string{"-R", "files", "id=" + strconv.Itoa(g.ID), g.Name}}}
}

func (aixTools) changeGroup(g Group) []command {
	return []command{{name: "chgroup", args: []string{"-R", "files", "id=" + strconv.Itoa(g.ID), g.Name}}}
}

func (aixTools) deleteGroup(name string) []command {
	return []command{{name: "rmgroup", args: []string{"-R", "files", name}}}
}

// stranger does not find an ID that is used only in a directory service.
func (aixTools) stranger(ctx context.Context, k *Keeper, database, key string) (string, error) {
	if _, err := strconv.Atoi(key); err == nil {
		return "", nil
	}
	name := map[string]string{"passwd": "lsuser", "group": "lsgroup"}[database]
	out := k.run(ctx, command{name: name, args: []string{"-a", "id", key}}, true)
	switch {
	case out.Err == nil:
		return key, nil
	case out.Exit == 2, strings.Contains(out.Output, "does not exist"):
		return "", nil
	}
	return "", fmt.Errorf("%s %s: %w", name, key, said(out))
}
