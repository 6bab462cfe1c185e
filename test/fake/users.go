package fake

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// Users emulates the Linux commands that manage users, on the files etc/passwd, etc/group and etc/shadow below Dir. It
// accepts the arguments that the product uses, and fails on anything else.
type Users struct {
	Dir string

	mu    sync.Mutex
	Calls []string          // the commands with their arguments
	Fail  map[string]string // commands that fail, with their messages
	// Directory holds the name service's entries besides the files: "passwd 1005" -> "bill".
	Directory map[string]string
}

// NewUsers creates the files, with a user root and a group of that name, and the command names below Dir/bin.
func NewUsers(dir string) (*Users, error) {
	u := &Users{Dir: dir, Fail: map[string]string{}, Directory: map[string]string{}}
	for name, text := range map[string]string{"etc/passwd": "root:x:0:0:root:/root:/bin/sh\n", "etc/group": "root:x:0:\nstaff:x:50:\n", "etc/shadow": "root:*:19000:0:99999:7:::\n",
		"bin/useradd": "", "bin/usermod": "", "bin/userdel": "", "bin/groupadd": "", "bin/groupmod": "", "bin/groupdel": "", "bin/chpasswd": "", "bin/getent": ""} {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o755)); err != nil {
			return nil, err
		}
	}
	return u, nil
}

// Text returns the content of one of the files.
func (u *Users) Text(name string) string {
	b, _ := os.ReadFile(filepath.Join(u.Dir, "etc", name))
	return string(b)
}

// rows reads a file, applies change, and writes the result.
func (u *Users) rows(name string, change func(rows [][]string) [][]string) {
	var rows [][]string
	for l := range strings.Lines(u.Text(name)) {
		rows = append(rows, strings.Split(strings.TrimSpace(l), ":"))
	}
	var b strings.Builder
	for _, r := range change(rows) {
		b.WriteString(strings.Join(r, ":") + "\n")
	}
	_ = os.WriteFile(filepath.Join(u.Dir, "etc", name), []byte(b.String()), 0o600)
}

func put(u *Users, file string, row []string) {
	u.rows(file, func(rows [][]string) [][]string { return append(rows, row) })
}

func drop(u *Users, file, name string) {
	u.rows(file, func(rows [][]string) [][]string {
		return slices.DeleteFunc(rows, func(r []string) bool { return r[0] == name })
	})
}

func set(u *Users, file, name string, column int, value string) {
	u.rows(file, func(rows [][]string) [][]string {
		for _, r := range rows {
			if r[0] == name {
				r[column] = value
			}
		}
		return rows
	})
}

// Run stands in for the runner.
func (u *Users) Run(_ context.Context, c executor.Command) executor.Outcome {
	u.mu.Lock()
	defer u.mu.Unlock()
	name := filepath.Base(c.Path)
	failed := func(status int, text string) executor.Outcome {
		return executor.Outcome{Executed: true, Exit: status, Output: text, Err: fmt.Errorf("%s ended with exit status %d", name, status)}
	}
	if name == "getent" {
		if who := u.Directory[strings.Join(c.Args, " ")]; who != "" {
			return executor.Outcome{Executed: true, Output: who + ":x:\n"}
		}
		return failed(2, "")
	}
	u.Calls = append(u.Calls, name+" "+strings.Join(c.Args, " "))
	if text := u.Fail[name]; text != "" {
		return failed(4, text)
	}
	if name == "chpasswd" {
		who, hash, _ := strings.Cut(strings.TrimSpace(string(c.Stdin)), ":")
		set(u, "shadow", who, 1, hash)
		return executor.Outcome{Executed: true}
	}
	who, flags := c.Args[len(c.Args)-1], map[string]string{}
	for i := 0; i < len(c.Args) && c.Args[i] != "--"; i++ {
		if f := c.Args[i]; f == "-N" || f == "-m" {
			continue
		}
		flags[c.Args[i]] = c.Args[i+1]
		i++
	}
	u.play(name, who, flags)
	return executor.Outcome{Executed: true}
}

func (u *Users) play(name, who string, flags map[string]string) {
	switch name {
	case "groupadd":
		put(u, "group", []string{who, "x", flags["-g"], ""})
	case "groupmod":
		set(u, "group", who, 2, flags["-g"])
	case "groupdel":
		drop(u, "group", who)
	case "userdel":
		drop(u, "passwd", who)
		drop(u, "shadow", who)
		u.join(who, "")
	case "useradd":
		put(u, "passwd", []string{who, "x", "", "", "", "", ""})
		put(u, "shadow", []string{who, "!", "19000", "0", "99999", "7", "", "", ""})
	}
	for flag, column := range map[string]int{"-u": 2, "-c": 4, "-d": 5, "-s": 6} {
		if v, ok := flags[flag]; ok && strings.HasPrefix(name, "user") {
			set(u, "passwd", who, column, v)
		}
	}
	if v, ok := flags["-g"]; ok && strings.HasPrefix(name, "user") {
		u.rows("group", func(rows [][]string) [][]string {
			for _, r := range rows {
				if r[0] == v {
					v = r[2]
				}
			}
			return rows
		})
		set(u, "passwd", who, 3, v)
	}
	if v, ok := flags["-e"]; ok {
		set(u, "shadow", who, 7, v)
	}
	if v, ok := flags["-G"]; ok {
		u.join(who, v)
	}
}

// join adds the user to these groups, and removes the user from all others.
func (u *Users) join(who, groups string) {
	u.rows("group", func(rows [][]string) [][]string {
		for _, r := range rows {
			users := slices.DeleteFunc(strings.Split(r[3], ","), func(n string) bool { return n == who || n == "" })
			if slices.Contains(strings.Split(groups, ","), r[0]) {
				users = append(users, who)
			}
			r[3] = strings.Join(users, ",")
		}
		return rows
	})
}
