package cspoc

import (
	"cmp"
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

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/account"
	"github.com/holdfast-ha/holdfast/pkg/util/redact"
)

// Cluster-wide users and user groups. A file on shared storage is owned by a numeric ID, not by a name, so a user must
// have the same ID everywhere, or its database files would belong to someone else after a failover. A change therefore
// takes two steps. First all nodes are queried, to derive the values that must be the same everywhere, or the reason
// why they cannot be. Only then is each node changed. If any node would refuse, none is changed.
//
// Nothing is locked in between. Two administrators who add two users at the same time may be given the same ID. Each
// node then accepts the first user and refuses the second, and the next attempt reports where they collide.

// Calls between agents.
const (
	rpcLookAccount   = "look-account"
	rpcChangeAccount = "change-account"
)

// The ID range for new users and groups. Neither AIX nor Linux reserves these IDs.
const (
	firstAccount = 1000
	lastAccount  = 59999
)

// AIX and Linux reserve IDs below this for the system: root, daemon, bin and their groups.
const systemAccounts = 100

// accountLookAsk asks a node for its data on a user or group, and whether it would accept the change.
type accountLookAsk struct {
	Who    api.Caller         `json:"who"`
	Change *api.AccountChange `json:"change"`
	// Number, if set, asks only who owns this ID according to the name service, in these databases (passwd, group).
	Number    int      `json:"number,omitempty"`
	Databases []string `json:"databases,omitempty"`
}

// An accountLook is the answer to an accountLookAsk.
type accountLook struct {
	System string         `json:"system"`
	Users  map[string]int `json:"users"`            // all local users, with their IDs
	Groups map[string]int `json:"groups"`           // likewise
	User   *account.User  `json:"user,omitempty"`   // the requested user
	Own    string         `json:"own,omitempty"`    // default primary group; empty if each user gets its own
	Shell  string         `json:"shell,omitempty"`  // likewise
	Found  []api.Account  `json:"found,omitempty"`  // query results
	Marked []string       `json:"marked,omitempty"` // for a query: digests of the password hashes, in the order of Found
	// Refused is the reason why the node would refuse the change.
	Refused string `json:"refused,omitempty"`
	// Stranger is the owner of the requested ID.
	Stranger string `json:"stranger,omitempty"`
}

// An accountAsk tells a node to apply a change.
type accountAsk struct {
	ID      string             `json:"id"`
	Who     api.Caller         `json:"who"`
	Timeout int                `json:"timeout"` // seconds
	Wanted  *api.AccountChange `json:"wanted"`  // as the operator requested it
	Change  account.Change     `json:"change"`  // includes all agreed values, but no password
	GroupID int                `json:"group_id,omitempty"`
	Hashes  map[string]string  `json:"hashes,omitempty"` // by system
}

// planAccount returns the operation's description, its nodes and the function that runs it.
func (ops *Operations) planAccount(def *cluster.Definition, who api.Caller, r api.RemoteRequest) (string, []string, func(context.Context, *remoteOp), error) {
	nodes := among(def.ServingNodes(), r.Nodes)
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

// lookAccounts queries all nodes. A node that does not answer has that recorded as its result, and is omitted from the
// returned map.
func (ops *Operations) lookAccounts(ctx context.Context, op *remoteOp, nodes []string, q accountLookAsk) map[string]*accountLook {
	var mu sync.Mutex
	looks := map[string]*accountLook{}
	ops.onAll(nodes, func(node string) {
		limit := ops.agree(node)
		if limit > deadLimit {
			limit = fileLimit // a directory service may be slow
		}
		l, err := callNode[accountLook](ctx, ops, node, rpcLookAccount, q, limit)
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

// tellAccounts records each node's answer to a query, and compares the passwords. No other password data leaves the
// nodes.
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

// agreeOnAccount determines the values that must be the same on all nodes. why gives the reason if that is impossible.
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
		rest := slices.DeleteFunc(def.ServingNodes(), func(n string) bool { return slices.Contains(nodes, n) })
		for n, l := range ops.lookAccounts(ctx, op, rest, accountLookAsk{Who: q.Who, Change: q.Wanted}) {
			if l.Users != nil { // the node would accept the change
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
		if a.q.Change.ID == 0 { // the ID is not being changed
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

// An agreement holds the working state while the common values are derived from the nodes' current ones.
type agreement struct {
	want   *api.AccountChange
	nodes  []string // nodes that answered, in definition order
	away   []string
	looks  map[string]*accountLook
	others []string // excluded nodes that answered; not changed, but their accounts count
	model  string   // the first node that has the account
	alone  bool     // the primary group is named after the user, and created where missing
	known  bool     // the group has an ID on some node; otherwise it gets the user's
	chosen bool     // the ID was chosen here
	q      accountAsk
}

func (a *agreement) class() string {
	if a.want.Group {
		return "group"
	}
	return "user"
}

// databases lists the databases in which the ID must be unused. A user may share its ID with a group other than its
// own.
func (a *agreement) databases() []string {
	switch {
	case a.want.Group:
		return []string{"group"}
	case a.alone && !a.known:
		return []string{"passwd", "group"}
	}
	return []string{"passwd"}
}

// numberOf returns the ID of the user or group on a node.
func (a *agreement) numberOf(node string) (int, bool) {
	list := a.looks[node].Users
	if a.want.Group {
		list = a.looks[node].Groups
	}
	n, ok := list[a.want.Name]
	return n, ok
}

// common compares the nodes that have the account, and fills in unspecified values.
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

// saidOf returns the attributes specified for a user, with its existing or new ID.
func saidOf(w *api.AccountChange, id int) account.Change {
	return account.Change{ID: id, Group: w.Primary, Groups: w.Groups, Home: w.Home, Shell: w.Shell, Info: w.Info, Locked: w.Locked}
}

// user settles the user's attributes other than its ID.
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
			// A node without a password for the user gets the one from another node. A node that has a password keeps
			// it.
			if s := a.looks[n].System; u.Hash != "" && !had[s] {
				a.q.Hashes[s], had[s] = u.Hash, true
			}
		}
		a.fill()
	}
	return a.groups()
}

// fill takes unspecified values from the first node that has the user, or from the system's defaults.
func (a *agreement) fill() {
	c, l := &a.q.Change, a.looks[a.nodes[0]]
	like := account.User{Home: "/home/" + a.want.Name, Shell: l.Shell, Group: l.Own}
	if a.model != "" {
		like = *a.looks[a.model].User
	} else if like.Group == "" {
		like.Group = a.want.Name
	}
	a.alone = c.Group == "" && like.Group == a.want.Name
	c.Group, c.Home, c.Shell = cmp.Or(c.Group, like.Group), cmp.Or(c.Home, like.Home), cmp.Or(c.Shell, like.Shell)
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

// groups ensures that the user's groups exist on all nodes, with the same IDs.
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

// number chooses an ID if none was specified and no node has one, and checks who owns it.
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

// taken names the owner if another account uses the IDs on a node.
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

// holder returns the owner of the ID, ignoring the name in but.
func holder(list map[string]int, id int, but string) string {
	for _, name := range slices.Sorted(maps.Keys(list)) {
		if list[name] == id && name != but {
			return name
		}
	}
	return ""
}

// free returns an ID that no user or group has on any node. It prefers the ID after the highest, so that a new account
// does not inherit the files of a removed one (unless that had the highest ID). If no such ID is left, it returns the
// lowest free one.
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

// serveLookAccount returns this node's account data.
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
			l.Stranger = cmp.Or(l.Stranger, name)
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
			known.Hash = "" // only a node that lacks the user needs the hash, and never root's
		}
		l.User = &known
	}
	return l, nil
}

// query lists the requested accounts, or all non-system accounts if no name is given.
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
			if u.Hash != "" { // without the salt, nobody can test passwords against it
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

// mayChange is this node's own check of a change. It runs before anything is done, and again when the change is
// applied.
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

// serveChangeAccount applies the change on this node. A repeated request with the same ID reports its progress.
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

// changeAccount applies the change on this node and records it.
func (ops *Operations) changeAccount(q accountAsk) api.RemoteResult {
	began := time.Now()
	ctx, cancel := context.WithTimeout(ops.ctx, time.Duration(max(q.Timeout, 1))*time.Second)
	defer cancel()
	ops.users.Lock() // the system's commands share a lock, and some do not wait for it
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
	ops.auditRemote(q.Who, redact.Bounded(q.Wanted.String(), 400), string(r.State), detail, time.Since(began))
	return r
}

// asWanted returns the change including the unspecified values taken from another node, which must be valid here too.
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
		if u != nil { // unspecified values are filled in only where the user is missing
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
