package cspoc

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/text"
	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/executor/account"
)

// Users and groups of users on all nodes. A file on shared storage belongs to a number and not to a name, so a user has
// to have one number everywhere, or the files of its database are somebody else's after a failover. Hence two steps:
// all nodes are looked at, and from what they have it follows what is the same everywhere, or why it cannot be; only
// then each of them is changed. Where one would refuse, none is changed.
//
// Nothing is locked meanwhile. Two administrators who add two users at one moment may be given one number; then each
// node takes the first of them and refuses the second, and the next attempt says where they collide.

// Calls between agents.
const (
	rpcLookAccount   = "look-account"
	rpcChangeAccount = "change-account"
)

// Numbers that are given to new users and groups: those which are no system's own on AIX and Linux.
const (
	firstAccount = 1000
	lastAccount  = 59999
)

// Numbers below this one are the system's own on AIX and Linux: root, daemon, bin and their groups.
const systemAccounts = 100

// accountLookAsk asks what a node has of a user or a group, and whether it would do what is wanted.
type accountLookAsk struct {
	Who    api.Caller         `json:"who"`
	Change *api.AccountChange `json:"change"`
	// Number asks for nothing else than whose it is by the name service, in these databases (passwd, group).
	Number    int      `json:"number,omitempty"`
	Databases []string `json:"databases,omitempty"`
}

// An accountLook is the answer.
type accountLook struct {
	System string         `json:"system"`
	Users  map[string]int `json:"users"`            // all of the node's own, with their numbers
	Groups map[string]int `json:"groups"`           // likewise
	User   *account.User  `json:"user,omitempty"`   // the one that is asked for
	Own    string         `json:"own,omitempty"`    // the primary group of a user for whom none is said; empty: one of its own
	Shell  string         `json:"shell,omitempty"`  // likewise
	Found  []api.Account  `json:"found,omitempty"`  // of a query
	Marked []string       `json:"marked,omitempty"` // of a query: digests of the passwords' hashes, in the order of Found
	// Refused says why the node would not.
	Refused string `json:"refused,omitempty"`
	// Stranger has the number that was asked for.
	Stranger string `json:"stranger,omitempty"`
}

// An accountAsk tells a node to make it so.
type accountAsk struct {
	ID      string             `json:"id"`
	Who     api.Caller         `json:"who"`
	Timeout int                `json:"timeout"` // seconds
	Wanted  *api.AccountChange `json:"wanted"`  // in the operator's words
	Change  account.Change     `json:"change"`  // with all that the nodes agree on; without a password
	GroupID int                `json:"group_id,omitempty"`
	Hashes  map[string]string  `json:"hashes,omitempty"` // by system
}

// planAccount says what is done, where, and how.
func (ops *Operations) planAccount(def *cluster.Definition, who api.Caller, r api.RemoteRequest) (string, []string, func(context.Context, *remoteOp), error) {
	nodes := among(namesOf(def), r.Nodes)
	return r.Account.String(), nodes, func(ctx context.Context, op *remoteOp) {
		looks := ops.lookAccounts(ctx, op, nodes, accountLookAsk{Who: who, Change: r.Account})
		if r.Account.Op == api.AccountQuery {
			tellAccounts(op, nodes, looks)
			return
		}
		q, why := ops.agreeOnAccount(ctx, op, nodes, looks, accountAsk{ID: r.ID, Who: who, Timeout: r.Timeout, Wanted: r.Account})
		if why != "" {
			for n := range looks {
				op.set(n, func(res *api.RemoteResult) { res.State, res.Detail = api.RemoteRefused, why+"; nothing was done" })
			}
			return
		}
		ops.onEach(op, nodes, func(node string) {
			if looks[node] != nil {
				op.set(node, func(res *api.RemoteResult) { res.State = api.RemoteRunning })
				ops.awaitRun(ctx, op, node, rpcChangeAccount, q)
			}
		})
	}, nil
}

// lookAccounts asks all nodes. Those that do not answer have their result with that, and are not in the answer.
func (ops *Operations) lookAccounts(ctx context.Context, op *remoteOp, nodes []string, q accountLookAsk) map[string]*accountLook {
	var mu sync.Mutex
	looks := map[string]*accountLook{}
	ops.onAll(nodes, func(node string) {
		limit := ops.agree(node)
		if limit > deadLimit {
			limit = fileLimit // a directory service may be slow
		}
		l, err := ask[accountLook](ctx, ops, node, rpcLookAccount, q, limit)
		if err != nil {
			op.set(node, func(res *api.RemoteResult) { notAsked(res, err) })
			return
		}
		mu.Lock()
		defer mu.Unlock()
		looks[node] = &l
	})
	return looks
}

// tellAccounts gives each node's answer to a query, and compares the passwords, of which nothing else leaves the nodes.
func tellAccounts(op *remoteOp, nodes []string, looks map[string]*accountLook) {
	first := map[string]string{}
	for _, n := range nodes {
		l := looks[n]
		if l == nil {
			continue
		}
		for i := range l.Found {
			if i >= len(l.Marked) || l.Marked[i] == "" {
				continue
			}
			key := l.System + " " + l.Found[i].Name
			if mark, known := first[key]; !known {
				first[key] = l.Marked[i]
			} else if mark != l.Marked[i] {
				l.Found[i].Password = api.PasswordOther
			}
		}
		op.set(n, func(res *api.RemoteResult) {
			res.Accounts = l.Found
			if l.Refused != "" {
				res.State, res.Detail = api.RemoteRefused, l.Refused
				return
			}
			res.State, res.Exit = api.RemoteDone, 0
		})
	}
}

// agreeOnAccount finds what is to be the same on all nodes. why says what stands against it.
func (ops *Operations) agreeOnAccount(ctx context.Context, op *remoteOp, nodes []string, looks map[string]*accountLook, q accountAsk) (accountAsk, string) {
	a := &agreement{want: q.Wanted, looks: looks, q: q}
	for _, n := range nodes {
		if looks[n] != nil {
			a.nodes = append(a.nodes, n)
		} else {
			a.away = append(a.away, n)
		}
	}
	for _, n := range a.nodes {
		if why := looks[n].Refused; why != "" {
			return q, "node " + n + ": " + why
		}
	}
	if q.Wanted.Op == api.AccountAdd {
		def, _ := ops.definition()
		rest := slices.DeleteFunc(namesOf(def), func(n string) bool { return slices.Contains(nodes, n) })
		for n, l := range ops.lookAccounts(ctx, op, rest, accountLookAsk{Who: q.Who, Change: q.Wanted}) {
			if l.Users != nil { // it would do so
				looks[n], a.others = l, append(a.others, n)
			}
		}
		slices.Sort(a.others)
	}
	if why := a.common(); why != "" || q.Wanted.Op == api.AccountDelete {
		return a.q, why
	}
	for range 20 {
		if why := a.number(); why != "" {
			return a.q, why
		}
		if a.q.Change.ID == 0 { // it is not about the number
			return a.q, ""
		}
		taken := ""
		owners := ops.lookAccounts(ctx, op, a.nodes, accountLookAsk{Who: q.Who, Change: q.Wanted, Number: a.q.Change.ID, Databases: a.databases()})
		for _, n := range a.nodes {
			l := owners[n]
			if l == nil {
				return a.q, fmt.Sprintf("node %s does not say whether a directory service has given the number %d to somebody", n, a.q.Change.ID)
			}
			if l.Stranger != "" && l.Stranger != q.Wanted.Name {
				taken = fmt.Sprintf("the number %d is that of %s on node %s, by a directory service", a.q.Change.ID, api.Printable(l.Stranger), n)
				looks[n].Users[l.Stranger] = a.q.Change.ID
			}
		}
		if taken == "" || !a.chosen {
			return a.q, taken
		}
	}
	return a.q, "no number is free on all nodes: set ID=number"
}

// An agreement is on its way from what the nodes have to what all of them shall have.
type agreement struct {
	want   *api.AccountChange
	nodes  []string // that have answered, in the order of the definition
	away   []string
	looks  map[string]*accountLook
	others []string // that were left out, and have answered: nothing is changed there, and what they have counts all the same
	model  string   // the first node that has it
	alone  bool     // the user has a primary group of its own name, which is made where it is missing
	known  bool     // with the number that it has on some node; otherwise it gets the user's
	chosen bool     // the number was chosen here
	q      accountAsk
}

func (a *agreement) class() string {
	if a.want.Group {
		return "group"
	}
	return "user"
}

// databases are those in which the number must be nobody's. A user may have the number of a group that is not its own.
func (a *agreement) databases() []string {
	switch {
	case a.want.Group:
		return []string{"group"}
	case a.alone && !a.known:
		return []string{"passwd", "group"}
	}
	return []string{"passwd"}
}

// numberOf is the number of the user, or the group, on a node.
func (a *agreement) numberOf(node string) (int, bool) {
	list := a.looks[node].Users
	if a.want.Group {
		list = a.looks[node].Groups
	}
	n, ok := list[a.want.Name]
	return n, ok
}

// common compares the nodes that have it, and fills in what was not said.
func (a *agreement) common() string {
	name, has := a.want.Name, 0
	var missing []string
	for _, n := range slices.Concat(a.nodes, a.others) {
		id, ok := a.numberOf(n)
		switch {
		case !ok:
			missing = append(missing, n)
			continue
		case a.model == "":
			a.model, has = n, id
		case id != has && a.want.Op == api.AccountAdd:
			return fmt.Sprintf("the %s %s has the number %d on node %s and %d on node %s: give it one (clmgr modify %s %s ID=number)",
				a.class(), name, has, a.model, id, n, a.class(), name)
		}
		if a.want.Op == api.AccountAdd && a.want.Number != 0 && id != a.want.Number {
			return fmt.Sprintf("the %s %s is on node %s already, with the number %d: clmgr modify %s %s ID=%d changes that", a.class(), name, n, id, a.class(), name, a.want.Number)
		}
	}
	switch {
	case a.want.Op == api.AccountAdd:
	case a.model == "" && (len(a.away) == 0 || a.want.Op == api.AccountModify):
		return fmt.Sprintf("there is no %s %s on %s", a.class(), name, strings.Join(a.nodes, ", "))
	case a.want.Op == api.AccountModify && len(missing) > 0:
		return fmt.Sprintf("there is no %s %s on node %s: clmgr add %s %s makes it there as it is on node %s", a.class(), name, strings.Join(missing, ", "), a.class(), name, a.model)
	}
	a.q.Change = account.Change{ID: a.want.Number}
	if a.want.Op == api.AccountAdd && has != 0 {
		a.q.Change.ID = has
	}
	if a.want.Group || a.want.Op == api.AccountDelete {
		return ""
	}
	return a.user()
}

// saidOf is what was said of a user, with the number that it has or gets.
func saidOf(w *api.AccountChange, id int) account.Change {
	return account.Change{ID: id, Group: w.Primary, Groups: w.Groups, Home: w.Home, Shell: w.Shell, Info: w.Info, Locked: w.Locked}
}

// user settles what a user has beside its number.
func (a *agreement) user() string {
	w, c := a.want, &a.q.Change
	*c = saidOf(w, c.ID)
	a.q.Hashes = map[string]string{account.Linux: w.Password, account.AIX: w.PasswordAIX}
	if w.Op == api.AccountAdd {
		had := map[string]bool{}
		for _, n := range slices.Concat(a.nodes, a.others) {
			u := a.looks[n].User
			if u == nil {
				continue
			}
			if diff := account.Differences(*u, c.On(*u)); len(diff) > 0 && slices.Contains(a.nodes, n) {
				return fmt.Sprintf("the user %s is on node %s already, with %s: clmgr modify user %s changes that", w.Name, n, strings.Join(diff, "; "), w.Name)
			}
			// Whoever has no password yet gets the one that the user has elsewhere; a node that has one keeps it.
			if s := a.looks[n].System; u.Hash != "" && !had[s] {
				a.q.Hashes[s], had[s] = u.Hash, true
			}
		}
		a.fill()
	}
	return a.groups()
}

// fill takes what was not said from the first node that has the user, or from the system's defaults.
func (a *agreement) fill() {
	c, l := &a.q.Change, a.looks[a.nodes[0]]
	like := account.User{Home: "/home/" + a.want.Name, Shell: l.Shell, Group: l.Own}
	if a.model != "" {
		like = *a.looks[a.model].User
	} else if like.Group == "" {
		like.Group = a.want.Name
	}
	a.alone = c.Group == "" && like.Group == a.want.Name
	c.Group, c.Home, c.Shell = orText(c.Group, like.Group), orText(c.Home, like.Home), orText(c.Shell, like.Shell)
	if c.Groups == nil {
		c.Groups = append([]string{}, like.Groups...)
	}
	if c.Info == nil {
		c.Info = &like.Info
	}
	if c.Locked == nil {
		c.Locked = &like.Locked
	}
}

// groups sees to it that the user's groups are on all nodes, with the same numbers.
func (a *agreement) groups() string {
	c := &a.q.Change
	for _, g := range append([]string{c.Group}, c.Groups...) {
		at, has := "", 0
		for _, n := range slices.Concat(a.nodes, a.others) {
			id, ok := a.looks[n].Groups[g]
			switch {
			case g == "" || !ok && (a.alone && g == c.Group || slices.Contains(a.others, n)):
			case !ok:
				return fmt.Sprintf("there is no group %s on node %s: clmgr add group %s makes it where it is missing", g, n, g)
			case at == "":
				at, has = n, id
			case id != has:
				return fmt.Sprintf("the group %s has the number %d on node %s and %d on node %s: give it one (clmgr modify group %s ID=number)", g, has, at, id, n, g)
			}
		}
		if a.alone && g == c.Group {
			a.q.GroupID, a.known = has, at != ""
		}
	}
	return ""
}

// number chooses one, if none is said and no node has one, and looks whose it is.
func (a *agreement) number() string {
	c := &a.q.Change
	if c.ID == 0 && a.want.Op == api.AccountModify {
		return ""
	}
	if c.ID == 0 || a.chosen {
		if len(a.away) > 0 {
			return fmt.Sprintf("node %s cannot be asked which numbers are free there: set ID=number, or NODES=... without it", strings.Join(a.away, ", "))
		}
		if c.ID = a.free(); c.ID == 0 {
			return "no number is free on all nodes: set ID=number"
		}
		a.chosen = true
	}
	if a.alone && !a.known {
		a.q.GroupID = c.ID
	}
	for _, n := range a.nodes {
		if why := a.taken(n); why != "" {
			return why
		}
	}
	return ""
}

// taken says whose the numbers are on a node, if they are somebody else's.
func (a *agreement) taken(node string) string {
	l, id, group, gid := a.looks[node], a.q.Change.ID, a.want.Name, a.q.Change.ID
	if !a.want.Group {
		if who := holder(l.Users, id, a.want.Name); who != "" {
			return fmt.Sprintf("the number %d is that of the user %s on node %s: set ID=number with another one", id, who, node)
		}
		group, gid = a.q.Change.Group, a.q.GroupID
		if !a.alone {
			return ""
		}
	}
	if l.Groups[group] == gid {
		return ""
	}
	if who := holder(l.Groups, gid, group); who != "" {
		return fmt.Sprintf("the number %d, which the group %s has or would get, is that of the group %s on node %s: set another ID=number, or give one of them another "+
			"(clmgr modify group)", gid, group, who, node)
	}
	return ""
}

// holder is who has the number, other than the one named.
func holder(list map[string]int, id int, but string) string {
	for _, name := range slices.Sorted(maps.Keys(list)) {
		if list[name] == id && name != but {
			return name
		}
	}
	return ""
}

// free is a number that no user and no group has on any node: the one after the highest, so that the files of somebody
// who was removed do not become the newcomer's (unless that was the highest); and only if there is none left, the
// lowest that is free.
func (a *agreement) free() int {
	used := map[int]bool{}
	highest := firstAccount - 1
	for _, l := range a.looks {
		for _, list := range []map[string]int{l.Users, l.Groups} {
			for _, id := range list {
				used[id] = true
				if id <= lastAccount {
					highest = max(highest, id)
				}
			}
		}
	}
	if highest < lastAccount {
		return highest + 1
	}
	for id := firstAccount; id <= lastAccount; id++ {
		if !used[id] {
			return id
		}
	}
	return 0
}

// serveLookAccount answers what this node has.
func (ops *Operations) serveLookAccount(ctx context.Context, from string, q accountLookAsk) (*accountLook, error) {
	if q.Change == nil {
		return nil, errUnreadable
	}
	q.Who = ops.caller(q.Who, from)
	l, err := ops.lookHere(ctx, q)
	if err != nil {
		return nil, err
	}
	if l.User != nil && l.User.Hash != "" {
		ops.auditRemote(q.Who, "add user "+l.User.Name, "asked", "its password's hash was given to node "+from, 0)
	}
	return l, nil
}

func (ops *Operations) lookHere(ctx context.Context, q accountLookAsk) (*accountLook, error) {
	if ops.accounts == nil {
		return nil, errors.New("this daemon cannot manage users")
	}
	if q.Number != 0 {
		l := &accountLook{}
		for _, database := range q.Databases {
			if database != "passwd" && database != "group" {
				return nil, errUnreadable
			}
			name, err := ops.accounts.Stranger(ctx, database, strconv.Itoa(q.Number))
			if err != nil {
				return nil, err
			}
			l.Stranger = orText(l.Stranger, name)
		}
		return l, nil
	}
	db, err := ops.accounts.Read(ctx)
	if err != nil {
		return nil, fmt.Errorf("this node's users cannot be read: %w", err)
	}
	l := &accountLook{System: ops.accounts.System(), Own: ops.accounts.OwnGroup(), Shell: ops.accounts.DefaultShell()}
	if l.Refused = ops.mayChange(ctx, q.Who, q.Change, &db); l.Refused != "" {
		return l, nil
	}
	if q.Change.Op == api.AccountQuery {
		l.query(q.Change, &db)
		return l, nil
	}
	l.Users, l.Groups = map[string]int{}, map[string]int{}
	for i := range db.Users {
		l.Users[db.Users[i].Name] = db.Users[i].ID
	}
	for i := range db.Groups {
		l.Groups[db.Groups[i].Name] = db.Groups[i].ID
	}
	if u := db.User(q.Change.Name); u != nil {
		known := *u
		if q.Change.Op != api.AccountAdd || q.Change.Group || known.ID < systemAccounts {
			known.Hash = "" // only a node that lacks the user needs it, and never that of root
		}
		l.User = &known
	}
	return l, nil
}

// query lists what is asked for; without a name all that are no part of the system.
func (l *accountLook) query(c *api.AccountChange, db *account.Database) {
	mine := func(name string, id int) bool {
		return name == c.Name || c.Name == "" && id >= firstAccount && id <= lastAccount
	}
	for i := range db.Groups {
		if g := &db.Groups[i]; c.Group && mine(g.Name, g.ID) {
			l.Found = append(l.Found, api.Account{Name: g.Name, State: api.AccountThere, Number: g.ID, Users: g.Users})
		}
	}
	for i := range db.Users {
		if u := &db.Users[i]; !c.Group && mine(u.Name, u.ID) {
			l.Found = append(l.Found, accountOf(u, api.AccountThere, ""))
			mark := ""
			if u.Hash != "" { // without the salt nobody can try passwords on it
				sum := sha256.Sum256([]byte(u.Hash))
				mark = hex.EncodeToString(sum[:12])
			}
			l.Marked = append(l.Marked, mark)
		}
	}
	if len(l.Found) == 0 && c.Name != "" {
		l.Found = []api.Account{{Name: c.Name, State: api.AccountMissing}}
	}
}

func accountOf(u *account.User, state, detail string) api.Account {
	a := api.Account{Name: u.Name, State: state, Detail: detail, Number: u.ID, Primary: u.Group, Groups: u.Groups, Home: u.Home, Shell: u.Shell, Info: u.Info,
		Locked: u.Locked, Password: api.PasswordSet}
	if u.Hash == "" {
		a.Password = api.PasswordNone
	}
	return a
}

// mayChange is this node's own judgement, before anything is done and again when it is.
func (ops *Operations) mayChange(ctx context.Context, who api.Caller, c *api.AccountChange, db *account.Database) string {
	need := api.RoleAdmin
	if c.Op == api.AccountQuery {
		need = api.RoleOperate
	}
	if !who.Role.Allows(need) {
		return who.String() + " does not have the role " + string(need)
	}
	r := api.RemoteRequest{Account: c}
	if err := r.Check(); err != nil {
		return err.Error()
	}
	u, g := db.User(c.Name), db.Group(c.Name)
	id := lastAccount
	switch {
	case c.Group && g != nil:
		id = g.ID
	case !c.Group && u != nil:
		id = u.ID
	}
	switch {
	case id == 0 && c.Locked != nil && *c.Locked:
		return "the user " + c.Name + " has the number 0: it is not locked"
	case id < systemAccounts && (c.Op == api.AccountDelete || c.Number != 0 && c.Number != id):
		return fmt.Sprintf("%s has the number %d, and those below %d are the system's own: it is not removed, and keeps its number", c.Name, id, systemAccounts)
	case c.Group && c.Op == api.AccountDelete && db.PrimaryOf(c.Name) != "":
		return fmt.Sprintf("the group %s is the primary group of the user %s", c.Name, db.PrimaryOf(c.Name))
	}
	if c.Op == api.AccountAdd || c.Op == api.AccountModify {
		if c.Shell != "" {
			if info, err := os.Stat(c.Shell); err != nil || !info.Mode().IsRegular() || info.Mode().Perm()&0o111 == 0 {
				return "there is no program " + c.Shell + " for a shell"
			}
		}
	}
	database := "passwd"
	if c.Group {
		database = "group"
	}
	if c.Op == api.AccountQuery || u != nil && !c.Group || c.Group && g != nil {
		return ""
	}
	switch name, err := ops.accounts.Stranger(ctx, database, c.Name); {
	case err != nil:
		return "it is not known whether a directory service has that name: " + err.Error()
	case name != "":
		return c.Name + " comes from a directory service here, and is kept there"
	}
	return ""
}

// serveChangeAccount makes it so here. Asked again under the same id it tells how that goes.
func (ops *Operations) serveChangeAccount(ctx context.Context, from string, q accountAsk) (commandAnswer, error) {
	if q.Wanted == nil || q.ID == "" {
		return commandAnswer{}, errUnreadable
	}
	q.Who = ops.caller(q.Who, from)
	if ops.accounts == nil {
		return commandAnswer{}, errors.New("this daemon cannot manage users")
	}
	return ops.runOnce(ctx, from, q.Who, q.ID, q, func() api.RemoteResult { return ops.changeAccount(q) })
}

// changeAccount changes this node, and writes its record of it.
func (ops *Operations) changeAccount(q accountAsk) api.RemoteResult {
	began := time.Now()
	ctx, cancel := context.WithTimeout(ops.ctx, time.Duration(max(q.Timeout, 1))*time.Second)
	defer cancel()
	ops.users.Lock() // the system's commands lock each other out, and some of them give up at once
	defer ops.users.Unlock()
	r := api.RemoteResult{State: api.RemoteRefused, Exit: -1}
	db, err := ops.accounts.Read(ctx)
	if err != nil {
		r.Detail = "this node's users cannot be read: " + err.Error()
	} else if r.Detail = ops.mayChange(ctx, q.Who, q.asWanted(), &db); r.Detail == "" {
		r = ops.makeAccount(ctx, q, &db)
	}
	detail := r.Detail
	if len(r.Accounts) > 0 {
		detail = strings.TrimSpace(r.Accounts[0].State + " " + r.Accounts[0].Detail + " " + detail)
	}
	ops.auditRemote(q.Who, text.Bounded(q.Wanted.String(), 400), string(r.State), detail, time.Since(began))
	return r
}

// asWanted is the change with what was not said and comes from another node: that has to be possible here, too.
func (q *accountAsk) asWanted() *api.AccountChange {
	c := *q.Wanted
	if c.Op == api.AccountAdd && !c.Group {
		c.Shell = q.Change.Shell
	}
	return &c
}

func (ops *Operations) makeAccount(ctx context.Context, q accountAsk, before *account.Database) api.RemoteResult {
	name := q.Wanted.Name
	var made, changed, gone bool
	var what []string
	var err error
	switch {
	case q.Wanted.Op == api.AccountDelete && q.Wanted.Group:
		gone, err = ops.accounts.DeleteGroup(ctx, name)
	case q.Wanted.Op == api.AccountDelete:
		gone, err = ops.accounts.DeleteUser(ctx, name)
	case q.Wanted.Group:
		made, changed, err = ops.accounts.SetGroup(ctx, account.Group{Name: name, ID: q.Change.ID})
	default:
		c, u := q.Change, before.User(name)
		if u != nil { // what was not said is filled in for those only that have no such user
			c = saidOf(q.Wanted, q.Change.ID)
		}
		if u == nil || u.Hash == "" || q.Wanted.Op == api.AccountModify {
			c.Hash = q.Hashes[ops.accounts.System()]
		}
		made, what, err = ops.accounts.SetUser(ctx, name, c, q.GroupID)
		changed = len(what) > 0
	}
	if err != nil {
		return api.RemoteResult{State: api.RemoteFailed, Exit: 1, Detail: err.Error()}
	}
	state := api.AccountSame
	for s, so := range map[string]bool{api.AccountCreated: made, api.AccountChanged: changed, api.AccountDeleted: gone,
		api.AccountMissing: q.Wanted.Op == api.AccountDelete && !gone} {
		if so {
			state = s
		}
	}
	out := api.Account{Name: name, State: state}
	if db, err := ops.accounts.Read(ctx); err == nil {
		if u := db.User(name); u != nil && !q.Wanted.Group {
			out = accountOf(u, state, "")
		} else if g := db.Group(name); g != nil && q.Wanted.Group {
			out.Number, out.Users = g.ID, g.Users
		}
	}
	out.Detail = strings.Join(what, "; ")
	return api.RemoteResult{State: api.RemoteDone, Accounts: []api.Account{out}}
}
