package account

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// linuxTools uses the commands of the shadow suite.
type linuxTools struct{}

func (linuxTools) own() string { return "" }

func (linuxTools) shell(k *Keeper) string {
	lines, _ := k.lines("etc/default/useradd")
	for _, l := range lines {
		if v, ok := strings.CutPrefix(l, "SHELL="); ok && strings.HasPrefix(v, "/") {
			return v
		}
	}
	return "/bin/sh"
}

// read reads the files directly, because the name service would mix in directory and cached entries.
func (linuxTools) read(_ context.Context, k *Keeper) (Database, error) {
	var b Database
	var text [3][]string
	for i, path := range []string{"etc/passwd", "etc/group", "etc/shadow"} {
		var err error
		if text[i], err = k.lines(path); err != nil {
			return b, err
		}
	}
	names := map[string]string{}
	for _, l := range text[1] {
		f := strings.Split(l, ":")
		id, err := strconv.Atoi(field(f, 2))
		if err != nil || strings.ContainsAny(l[:1], "+-") { // NIS entries
			continue
		}
		if _, known := names[f[2]]; !known {
			names[f[2]] = f[0]
		}
		b.Groups = append(b.Groups, Group{Name: f[0], ID: id, Users: phrase.SplitList(field(f, 3))})
	}
	secret := map[string][]string{}
	for _, l := range text[2] {
		f := strings.Split(l, ":")
		secret[f[0]] = f
	}
	for _, l := range text[0] {
		f := strings.Split(l, ":")
		id, err := strconv.Atoi(field(f, 2))
		if err != nil || strings.ContainsAny(l[:1], "+-") {
			continue
		}
		u := User{Name: f[0], ID: id, Group: field(f, 3), Info: field(f, 4), Home: field(f, 5), Shell: field(f, 6)}
		if name := names[u.Group]; name != "" {
			u.Group = name
		}
		s := secret[u.Name]
		if h := field(s, 1); len(h) > 4 && h[0] != '*' { // a leading '!' means locked, but the hash is still there
			u.Hash = h
		}
		// A locked password alone would still allow login with a key. An expired account blocks every kind of login.
		if end, err := strconv.ParseInt(field(s, 7), 10, 64); err == nil && end >= 0 {
			if u.Locked = end <= k.today(); end > lockDay {
				u.expires = end
			}
		}
		b.Users = append(b.Users, u)
	}
	b.settle()
	return b, nil
}

func field(f []string, i int) string {
	if i < len(f) {
		return f[i]
	}
	return ""
}

func (t linuxTools) addUser(u User) []command {
	// -N prevents the implicit creation of a group, whose ID could differ between nodes.
	args := []string{"-N", "-m", "-u", strconv.Itoa(u.ID), "-g", u.Group, "-d", u.Home, "-s", u.Shell, "-c", u.Info}
	if len(u.Groups) > 0 {
		args = append(args, "-G", strings.Join(u.Groups, ","))
	}
	if u.Locked {
		args = append(args, "-e", strconv.Itoa(lockDay))
	}
	return append([]command{{name: "useradd", args: append(args, "--", u.Name)}}, t.password(u)...)
}

// password sets the user's password. The hash is passed on standard input, so that process listings do not show it.
func (linuxTools) password(u User) []command {
	if u.Hash == "" {
		return nil
	}
	return []command{{name: "chpasswd", args: []string{"-e"}, stdin: u.Name + ":" + u.Hash + "\n"}}
}

func (t linuxTools) changeUser(now, want User) []command {
	var args []string
	add := func(flag, before, after string) {
		if before != after {
			args = append(args, flag, after)
		}
	}
	add("-u", strconv.Itoa(now.ID), strconv.Itoa(want.ID))
	add("-g", now.Group, want.Group)
	add("-G", strings.Join(now.Groups, ","), strings.Join(want.Groups, ","))
	add("-d", now.Home, want.Home)
	add("-s", now.Shell, want.Shell)
	add("-c", now.Info, want.Info)
	switch {
	case now.Locked == want.Locked:
	case want.Locked:
		args = append(args, "-e", strconv.Itoa(lockDay))
	default:
		args = append(args, "-e", phrase.If(want.expires != 0, strconv.FormatInt(want.expires, 10)))
	}
	var out []command
	if len(args) > 0 {
		out = append(out, command{name: "usermod", args: append(args, "--", want.Name)})
	}
	if now.Hash != want.Hash {
		out = append(out, t.password(want)...)
	}
	return out
}

func (linuxTools) deleteUser(name string) []command {
	return []command{{name: "userdel", args: []string{"--", name}}}
}

func (linuxTools) addGroup(g Group) []command {
	return []command{{name: "groupadd", args: []string{"-g", strconv.Itoa(g.ID), "--", g.Name}}}
}

func (linuxTools) changeGroup(g Group) []command {
	return []command{{name: "groupmod", args: []string{"-g", strconv.Itoa(g.ID), "--", g.Name}}}
}

func (linuxTools) deleteGroup(name string) []command {
	return []command{{name: "groupdel", args: []string{"--", name}}}
}

func (linuxTools) stranger(ctx context.Context, k *Keeper, database, key string) (string, error) {
	out := k.run(ctx, command{name: "getent", args: []string{database, key}}, true)
	switch {
	case out.Err == nil:
		name, _, _ := strings.Cut(out.Output, ":")
		return name, nil
	case out.Exit == 2: // not found
		return "", nil
	}
	return "", fmt.Errorf("getent %s %s: %w", database, key, said(out))
}
