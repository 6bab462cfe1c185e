package cspoc

import (
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/term"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
	"github.com/holdfast-ha/holdfast/pkg/util/interrupt"
)

// Users and groups of users, kept the same on all nodes. They are stored in each node's own files, not in the
// definition.

var (
	// UserWords are the other names of the class user.
	UserWords = []string{"ur", "users"}
	// GroupWords are the other names of the class group.
	GroupWords = []string{"gp", "groups"}

	// AccountNodes are the arguments that choose nodes.
	AccountNodes = []grammar.Argument{
		{"NODES", "node[,node]", "only these nodes (default: all)"},
		{"RESOURCE_GROUP", "group", "only nodes of this resource group"},
	}
	// UserAttrs are the arguments of the actions on users.
	UserAttrs = append([]grammar.Argument{
		{"ID", "number", "the uid. The default is the uid of the user on another node, or one that is free on all nodes"},
		{"PRIMARY", "GROUP", "the primary group (default: on Linux a group with the name of the user, on AIX staff)"},
		{"GROUPS", "GROUP[,GROUP]", "all other groups of the user; GROUPS= removes the user from all of them"},
		{"HOME", "path", "the home directory (default /home/NAME). It is created with the user, but never moved or removed later"},
		{"SHELL", "path", "the login shell"},
		{"INFO", "text", "the comment, for example a name or a telephone number"},
		{"LOCKED", "yes|no", "yes: this user cannot log in, neither by password nor by key. Running processes continue"},
		{"PASSWORD", "ask", "clmgr asks for the password twice. On the command line, other users could see it"},
		{"PASSWORD_FILE", "path", "a file with the password in its first line; - is standard input"},
	}, AccountNodes...)
	// GroupAttrs are the arguments of the actions on groups.
	GroupAttrs = append([]grammar.Argument{
		{"ID", "number", "the gid. The default is the gid of the group on another node, or one that is free on all nodes"},
	}, AccountNodes...)
)

// ChangeAccount implements add, modify and delete for users and groups.
func ChangeAccount(ctx context.Context, s *session.Session, t *grammar.Target) error {
	c := api.AccountChange{Op: api.AccountOp(t.Action.Name), Group: t.Operation.Class == "group", Name: t.Name()}
	r := api.RemoteRequest{Account: &c}
	if err := accountNodes(ctx, s, &r); err != nil {
		return err
	}
	if err := accountWords(s, &c); err != nil {
		return err
	}
	if c.Op != api.AccountDelete {
		return changeOne(ctx, s, t, r)
	}
	where := "all nodes"
	if len(r.Nodes) > 0 {
		where = console.Join(r.Nodes)
	}
	if err := s.Sure(fmt.Sprintf("This removes %s %s from %s. The files are kept, and a new user or group may get the same ID later.", t.Operation.Class, console.Join(t.Names), where),
		t.WhatOf("")); err != nil {
		return err
	}
	var failed error
	for _, name := range t.Names {
		one := c
		one.Name = name
		if err := changeOne(ctx, s, t, api.RemoteRequest{Nodes: r.Nodes, Account: &one}); err != nil {
			if failed != nil {
				s.Warn("%v", failed)
			}
			failed = err
		}
	}
	return failed
}

// accountNodes reads the target nodes from the command line.
func accountNodes(ctx context.Context, s *session.Session, r *api.RemoteRequest) error {
	nodes, byNode := s.Take("NODES")
	group, byGroup := s.Take("RESOURCE_GROUP")
	switch {
	case byNode && byGroup:
		return exit.Fail(exit.Incorrect, "NODES and RESOURCE_GROUP cannot be used together")
	case byNode:
		if r.Nodes = cluster.SplitList(nodes); len(r.Nodes) == 0 {
			return exit.Fail(exit.Missing, "NODES= is empty; name at least one node")
		}
	case byGroup:
		ctx, cancel := s.Limited(ctx)
		defer cancel()
		d, _, err := s.Definition(ctx)
		if err != nil {
			return err
		}
		g := d.Group(group)
		if g == nil {
			return exit.Fail(exit.NotFound, "there is no resource group %q", group)
		}
		r.Nodes = slices.Clone(g.Nodes)
	}
	return nil
}

// accountWords reads the attributes of a user or group.
func accountWords(s *session.Session, c *api.AccountChange) error {
	if v, ok := s.Take("ID"); ok {
		n, err := strconv.Atoi(v)
		if err != nil || n < 1 || n > api.MaxAccountNumber {
			return exit.Fail(exit.Incorrect, "ID=%s: use a number from 1 to %d", v, api.MaxAccountNumber)
		}
		c.Number = n
	}
	for name, to := range map[string]*string{"PRIMARY": &c.Primary, "HOME": &c.Home, "SHELL": &c.Shell} {
		if v, ok := s.Take(name); ok {
			if *to = strings.TrimSpace(v); *to == "" {
				return exit.Fail(exit.Missing, "%s= is empty, but a user needs it", name)
			}
		}
	}
	if v, ok := s.Take("GROUPS"); ok {
		c.Groups = append([]string{}, cluster.SplitList(v)...)
	}
	if v, ok := s.Take("INFO"); ok {
		c.Info = &v
	}
	if v, ok := s.Take("LOCKED"); ok {
		locked, err := cluster.ParseBool(v)
		if err != nil {
			return exit.Fail(exit.Incorrect, "LOCKED=%s: use yes or no", v)
		}
		c.Locked = &locked
	}
	before := *c // check without the password, to avoid prompting needlessly
	if before.Op == api.AccountModify && (has(s, "PASSWORD") || has(s, "PASSWORD_FILE")) {
		before.Op = api.AccountAdd // the password may be the only change
	}
	r := api.RemoteRequest{Account: &before}
	if err := r.Check(); err != nil {
		return err
	}
	password, err := password(s, c.Name)
	if err != nil || password == "" {
		return err
	}
	c.Password, c.PasswordAIX, err = hashes(password)
	return err
}

func has(s *session.Session, attr string) bool {
	return slices.ContainsFunc(s.Set, func(a attribute.Assignment) bool { return strings.EqualFold(a.Attribute, attr) })
}

// maxPassword bounds a password, in bytes.
const maxPassword = 255

// password reads the password if the command line announced one, and returns "" otherwise.
func password(s *session.Session, name string) (string, error) {
	how, ask := s.Take("PASSWORD")
	file, read := s.Take("PASSWORD_FILE")
	var text string
	var err error
	switch {
	case !ask && !read:
		return "", nil
	case ask && read:
		return "", exit.Fail(exit.Incorrect, "PASSWORD and PASSWORD_FILE cannot be used together")
	case ask && !strings.EqualFold(how, "ask"):
		return "", exit.Fail(exit.Incorrect, "a password cannot be given on the command line, where other users can see it. Use PASSWORD=ask or "+
			"PASSWORD_FILE=path. If this password is in use, change it")
	case ask:
		text, err = askPassword(s, name)
	default:
		text, err = passwordFile(s, file)
	}
	switch {
	case err != nil:
		return "", err
	case text == "":
		return "", exit.Fail(exit.Missing, "the password is empty; nothing was done")
	case len(text) > maxPassword || strings.ContainsAny(text, "\x00\r\n"):
		return "", exit.Fail(exit.Incorrect, "the password is longer than %d bytes, or not on one line; nothing was done", maxPassword)
	}
	return text, nil
}

func askPassword(s *session.Session, name string) (string, error) {
	f, ok := s.Env.Stdin.(*os.File)
	if !ok || !term.IsTerminal(int(f.Fd())) {
		return "", exit.Fail(exit.Missing, "PASSWORD=ask needs a terminal; in a script, use PASSWORD_FILE=path")
	}
	if echoing, err := term.GetState(int(f.Fd())); err == nil {
		defer interrupt.BeforeExit(func() { _ = term.Restore(int(f.Fd()), echoing) })()
	}
	var said [2]string
	for i, prompt := range []string{"New password of " + name + ": ", "Again: "} {
		fmt.Fprint(s.Env.Stderr, prompt)
		b, err := term.ReadPassword(int(f.Fd()))
		fmt.Fprintln(s.Env.Stderr)
		if err != nil {
			return "", exit.Fail(exit.Failed, "could not read the password: %w", err)
		}
		said[i] = string(b)
	}
	if said[0] != said[1] {
		return "", exit.Fail(exit.Incorrect, "the two passwords are not the same; nothing was done")
	}
	return said[0], nil
}

// passwordFile reads the first line of a file. A file that others can read is refused, because the password is then
// already exposed.
func passwordFile(s *session.Session, name string) (string, error) {
	in := s.Env.Stdin
	if name != "-" {
		f, err := os.Open(name)
		if err != nil {
			return "", exit.Fail(exit.NotFound, "PASSWORD_FILE: %w", err)
		}
		defer func() { _ = f.Close() }()
		if info, err := f.Stat(); err != nil || info.Mode().IsRegular() && info.Mode().Perm()&0o077 != 0 {
			return "", exit.Fail(exit.Incorrect, "PASSWORD_FILE: other users can read %s. Run chmod 600 %s; nothing was done", name, name)
		}
		in = f
	}
	if in == nil {
		return "", nil
	}
	b, err := io.ReadAll(io.LimitReader(in, 4096))
	if err != nil {
		return "", exit.Fail(exit.Failed, "PASSWORD_FILE: %w", err)
	}
	line, _, _ := strings.Cut(string(b), "\n")
	return strings.TrimSuffix(line, "\r"), nil
}

// changeOne changes one user or group and prints the result for each node.
func changeOne(ctx context.Context, s *session.Session, t *grammar.Target, r api.RemoteRequest) error {
	what := t.What() + " " + r.Account.Name
	op, err := s.Remote(ctx, what, r)
	if err != nil {
		return err
	}
	if s.Form == session.FormJSON {
		return s.RemoteJSON(&op)
	}
	for i := range op.Nodes {
		for _, a := range op.Nodes[i].Accounts {
			more := ""
			if a.Number != 0 {
				more = " ID=" + strconv.Itoa(a.Number)
			}
			if a.Detail != "" {
				more += " (" + a.Detail + ")"
			}
			fmt.Fprintln(s.Out, console.Printable(fmt.Sprintf("%-12s %-9s %s%s", op.Nodes[i].Node, a.State, a.Name, more)))
		}
	}
	return s.RemoteEnd(what, &op)
}

// QueryAccounts shows users and groups, and how they differ between nodes.
func QueryAccounts(ctx context.Context, s *session.Session, t *grammar.Target) error {
	r := api.RemoteRequest{}
	if err := accountNodes(ctx, s, &r); err != nil {
		return err
	}
	group := t.Operation.Class == "group"
	names := t.Names
	if len(names) == 0 {
		names = []string{""}
	}
	var list []*sameAccount
	for _, name := range names {
		r.Account = &api.AccountChange{Op: api.AccountQuery, Group: group, Name: name}
		r.ID = ""
		op, err := s.Remote(ctx, t.What(), r)
		if err != nil {
			return err
		}
		if len(op.Failed()) == len(op.Nodes) {
			return s.RemoteEnd(t.What(), &op)
		}
		found := compareAccounts(&op)
		if len(found) == 0 && name != "" {
			return exit.Fail(exit.NotFound, "there is no %s %q on %s", t.Operation.Class, name, console.Join(session.Answered(&op)))
		}
		list = append(list, found...)
		if name == names[0] {
			for i := range op.Nodes {
				if n := &op.Nodes[i]; n.State != api.RemoteDone {
					s.Warn("could not ask node %s: %s", n.Node, n.Detail)
				}
			}
		}
	}
	short := len(t.Names) == 0 && !s.Verbose && len(s.Attrs) == 0 && s.Form != session.FormJSON
	var records []session.Record
	var all []string
	for _, a := range list {
		if short && (len(a.missing) > 0 || len(a.differs) > 0) {
			s.Warn("%s is not the same on all nodes; see clmgr query %s %s", a.Name, t.Operation.Class, a.Name)
		}
		all = append(all, a.Name)
		records = append(records, a.record(group))
	}
	if short {
		return s.PrintNames(t.Operation.Class, all)
	}
	return s.PrintChosen(t.Operation.Class, records)
}

// A sameAccount is a user or group as defined on the first node that has it, with the differences on other nodes.
type sameAccount struct {
	api.Account
	nodes, missing, unknown []string
	differs                 []string // "node2: ID=1005"
}

// compareAccounts merges the nodes' answers by name.
func compareAccounts(op *api.RemoteOperation) []*sameAccount {
	by := map[string]*sameAccount{}
	for i := range op.Nodes {
		for _, a := range op.Nodes[i].Accounts {
			if a.State != api.AccountMissing && by[a.Name] == nil {
				by[a.Name] = &sameAccount{Account: a}
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(by)) {
		one := by[name]
		for i := range op.Nodes {
			n := &op.Nodes[i]
			at := slices.IndexFunc(n.Accounts, func(a api.Account) bool { return a.Name == name && a.State != api.AccountMissing })
			switch {
			case n.State != api.RemoteDone:
				one.unknown = append(one.unknown, n.Node)
				continue
			case at < 0:
				one.missing = append(one.missing, n.Node)
				continue
			}
			one.nodes = append(one.nodes, n.Node)
			if d := accountDiffers(&one.Account, &n.Accounts[at]); d != "" {
				one.differs = append(one.differs, n.Node+": "+d)
			}
		}
	}
	out := slices.Collect(maps.Values(by))
	slices.SortFunc(out, func(a, b *sameAccount) int { return strings.Compare(a.Name, b.Name) })
	return out
}

// accountDiffers lists the attributes in which b differs from a.
func accountDiffers(a, b *api.Account) string {
	var out []string
	x, y := accountRecord(a), accountRecord(b)
	for i := range x {
		if x[i].Value != y[i].Value {
			out = append(out, y[i].Name+"="+y[i].Value)
		}
	}
	return strings.Join(out, " ")
}

func accountRecord(a *api.Account) session.Record {
	return session.Record{{"NAME", a.Name}, {"ID", strconv.Itoa(a.Number)}, {"PRIMARY", a.Primary}, {"GROUPS", strings.Join(a.Groups, ",")}, {"HOME", a.Home},
		{"SHELL", a.Shell}, {"INFO", a.Info}, {"LOCKED", strconv.FormatBool(a.Locked)}, {"PASSWORD", a.Password}, {"USERS", strings.Join(a.Users, ",")}}
}

func (a *sameAccount) record(group bool) session.Record {
	r := accountRecord(&a.Account)
	if group {
		r = session.Record{r[0], r[1], r[9]}
	} else {
		r = r[:9]
	}
	return append(r, session.Pair{"NODES", strings.Join(a.nodes, ",")}, session.Pair{"MISSING", strings.Join(a.missing, ",")},
		session.Pair{"UNKNOWN", strings.Join(a.unknown, ",")}, session.Pair{"DIFFERENT", strings.Join(a.differs, "; ")})
}
