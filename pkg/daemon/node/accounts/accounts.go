// Package accounts keeps asking for the users and groups that the node file and the definition name. So a standby knows
// their numbers before the directory of users fails, and a role follows the directory without a restart of the daemon.
package accounts

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/apiserver"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/platform/users"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

const roundEvery = 15 * time.Second

// File is the name of the file in the state directory that has the last known accounts.
const File = "accounts.json"

// A Directory finds accounts. It must return users.ErrSilent, and not an old answer, if it cannot confirm one.
type Directory interface {
	ByName(ctx context.Context, kind users.Kind, name string) (users.Account, error)
}

// A Cluster is what a round needs of this node's cluster.
type Cluster struct {
	Node       string // this node's name, which the node file need not have
	Definition *cluster.Definition
	Raise      func(source string, list []concern.Concern)
}

type name struct {
	kind users.Kind
	text string
}

// A Watch knows the current numbers of the names in the node file's access lists.
type Watch struct {
	node   *config.Node
	access atomic.Pointer[apiserver.Access]
}

// New returns a Watch that knows the local accounts only, until Run has asked for the others.
func New(node *config.Node) *Watch {
	w := &Watch{node: node}
	ids := map[name]int{}
	for _, n := range w.accessNames() {
		if a, ok := users.Local.ByName(n.kind, n.text); ok {
			ids[n] = a.ID
		}
	}
	w.grant(ids)
	return w
}

// Access returns who has which role. Its field Current follows the directory if a name is not local.
func (w *Watch) Access() apiserver.Access {
	a := *w.access.Load()
	if len(w.NotLocal()) > 0 {
		a.Current = func() apiserver.Access { return *w.access.Load() }
	}
	return a
}

// NotLocal lists the names in the access lists that are not in this node's files.
func (w *Watch) NotLocal() (list []string) {
	for _, n := range w.accessNames() {
		if _, ok := users.Local.ByName(n.kind, n.text); !ok {
			list = append(list, string(n.kind)+" "+n.text)
		}
	}
	return list
}

func accessName(who string) name {
	if group, ok := strings.CutPrefix(who, "%"); ok {
		return name{users.Group, group}
	}
	return name{users.User, who}
}

func (w *Watch) accessNames() (list []name) {
	a := w.node.Access
	for _, who := range slices.Concat(a.View, a.Operate, a.Admin, a.Command, slices.Sorted(maps.Keys(a.Groups))) {
		if who != config.Everyone {
			list = append(list, accessName(who))
		}
	}
	return list
}

// grant replaces the roles. A name without a number grants nothing.
func (w *Watch) grant(ids map[name]int) {
	var a apiserver.Access
	fill := func(list []string, userIDs, groupIDs *[]int) {
		for _, who := range list {
			switch id, known := ids[accessName(who)]; {
			case who == config.Everyone:
				a.EveryoneViews = true
			case known && accessName(who).kind == users.Group:
				*groupIDs = append(*groupIDs, id)
			case known:
				*userIDs = append(*userIDs, id)
			}
		}
	}
	fill(w.node.Access.View, &a.ViewUsers, &a.ViewGroups)
	fill(w.node.Access.Operate, &a.OperateUsers, &a.OperateGroups)
	fill(w.node.Access.Admin, &a.AdminUsers, &a.AdminGroups)
	fill(w.node.Access.Command, &a.CommandUsers, &a.CommandGroups)
	a.UserOperates, a.GroupOperates = map[int][]string{}, map[int][]string{}
	for who, groups := range w.node.Access.Groups {
		into := a.UserOperates
		if accessName(who).kind == users.Group {
			into = a.GroupOperates
		}
		if id, known := ids[accessName(who)]; known {
			into[id] = append(into[id], groups...)
		}
	}
	w.access.Store(&a)
}

// definedNames lists the owners in a definition.
func definedNames(d *cluster.Definition) (list []name) {
	add := func(kind users.Kind, text string) {
		if _, err := strconv.Atoi(text); err != nil && text != "" {
			list = append(list, name{kind, text})
		}
	}
	for i := range d.ApplicationMonitors {
		add(users.User, d.ApplicationMonitors[i].Owner)
	}
	for i := range d.Conditions {
		add(users.User, d.Conditions[i].Owner)
	}
	for i := range d.RawDisks {
		add(users.User, d.RawDisks[i].Owner)
		add(users.Group, d.RawDisks[i].Group)
	}
	return list
}

// Run asks until the context is done. current returns the zero value while the node belongs to no cluster.
func (w *Watch) Run(ctx context.Context, directory Directory, current func() Cluster) {
	for {
		c, names := current(), w.accessNames()
		if c.Definition != nil {
			names = append(names, definedNames(c.Definition)...)
		}
		ids, silent := lookUp(ctx, directory, names)
		if ctx.Err() != nil {
			return
		}
		w.grant(ids)
		if c.Raise != nil {
			c.Raise("accounts", concerns(c.Node, silent))
		}
		if sleep.For(ctx, roundEvery) != nil {
			return
		}
	}
}

// lookUp asks for all names at once, so that a round takes one time limit at most.
func lookUp(ctx context.Context, directory Directory, names []name) (ids map[name]int, silent map[string]name) {
	ids, silent = map[name]int{}, map[string]name{}
	var mu sync.Mutex
	var all sync.WaitGroup
	asked := map[name]bool{}
	for _, n := range names {
		if asked[n] {
			continue
		}
		asked[n] = true
		all.Go(func() {
			a, err := directory.ByName(ctx, n.kind, n.text)
			mu.Lock()
			defer mu.Unlock()
			if err == nil {
				ids[n] = a.ID
			} else if errors.Is(err, users.ErrSilent) {
				silent[string(n.kind)+" "+n.text] = n
			}
		})
	}
	all.Wait()
	return ids, silent
}

func concerns(node string, silent map[string]name) []concern.Concern {
	if len(silent) == 0 {
		return nil
	}
	list := slices.Sorted(maps.Keys(silent))
	return []concern.Concern{concern.Of(problem.DirectorySilent.About(node).With("accounts", strings.Join(list, ", ")).
		With("command", users.Command(silent[list[0]].kind, silent[list[0]].text)))}
}
