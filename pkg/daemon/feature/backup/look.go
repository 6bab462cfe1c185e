package backup

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// Before a definition is accepted, the nodes check the stores and programs that it adds or changes. A node that does
// not answer does not block the definition; a backup on that node would fail later with the same reason.

// lookLimit is how long a store may take to answer.
const lookLimit = 8 * time.Second

// A lookRequest asks a node to check stores and programs. The keys are paths in the definition: stores[0],
// backups[2].before.
type lookRequest struct {
	Stores   map[string]cluster.Store `json:"stores,omitempty"`
	Programs map[string]string        `json:"programs,omitempty"` // paths
}

// A lookAnswer lists the problems under the request's keys.
type lookAnswer struct {
	Faults map[string]string `json:"faults,omitempty"`
}

func (b *Backups) serveLook(ctx context.Context, _ string, q lookRequest) (lookAnswer, error) {
	out := lookAnswer{Faults: map[string]string{}}
	for key, path := range q.Programs {
		if err := b.needs.CheckScript(path); err != nil {
			out.Faults[key] = err.Error()
		}
	}
	for key, s := range q.Stores {
		if _, err := b.once(ctx, order{Do: "look", State: b.needs.StateDir, Address: b.Address(&s)}, lookLimit); err != nil {
			out.Faults[key] = err.Error()
		}
	}
	return out, nil
}

// once runs a process for an order that is not part of a try.
func (b *Backups) once(ctx context.Context, o order, limit time.Duration) (report, error) {
	path := filepath.Join(b.reports, o.Do+"-"+member.NewID()+".json")
	defer os.Remove(path)
	return b.run(ctx, o, path, limit)
}

// newFor lists the additions and changes in a definition that the node would use.
func newFor(node string, before, d *cluster.Definition) lookRequest {
	q := lookRequest{Stores: map[string]cluster.Store{}, Programs: map[string]string{}}
	if before == nil {
		before = &cluster.Definition{}
	}
	for i := range d.Stores {
		s, key := d.Stores[i], "directory"
		if s.URL != "" {
			key = "url"
		}
		if used := len(s.Nodes) == 0 || slices.Contains(s.Nodes, node); used && !reflect.DeepEqual(before.Store(s.Name), &s) {
			q.Stores[fmt.Sprintf("stores[%d].%s", i, key)] = s
		}
	}
	for i := range d.Backups {
		j := &d.Backups[i]
		on := j.Nodes
		if g := d.Group(j.ResourceGroup); g != nil {
			on = g.Nodes
		}
		if len(on) > 0 && !slices.Contains(on, node) || reflect.DeepEqual(before.Backup(j.Name), j) {
			continue
		}
		for key, path := range map[string]string{"command": j.Command, "before": j.Before, "after": j.After} {
			if path != "" {
				q.Programs[fmt.Sprintf("backups[%d].%s", i, key)] = path
			}
		}
	}
	return q
}

// Fits checks a definition on this node and the other members. Each fault is reported with all nodes that found it.
func (b *Backups) Fits(ctx context.Context, d *cluster.Definition, file string) error {
	ctx, cancel := context.WithTimeout(ctx, lookLimit+askLimit)
	defer cancel()
	view := b.View()
	type reply struct {
		node string
		lookAnswer
	}
	answers, asked := make(chan reply), 0
	for _, node := range view.NodeNames() {
		q := newFor(node, view.Definition, d)
		if len(q.Stores)+len(q.Programs) == 0 || !view.Node(node).Alive() || view.Definition.IsWitness(node) {
			continue
		}
		asked++
		go func() {
			defer b.Recover()
			a, err := member.Ask[lookAnswer](ctx, b.Member, node, rpcLook, q)
			if err != nil {
				b.Log().Info("a node did not say whether it can use the stores and programs of the new backups", "node", node, "error", err)
			}
			answers <- reply{node, a}
		}()
	}
	faults := map[string][]string{} // key and problem -> nodes
	for range asked {
		a := <-answers
		for key, text := range a.Faults {
			faults[key+"\x00"+text] = append(faults[key+"\x00"+text], a.node)
		}
	}
	return unfit(faults, file)
}

// FitsAlone is Fits for a node that founds a cluster and is its only member.
func FitsAlone(ctx context.Context, needs Needs, node string, d *cluster.Definition, file string) error {
	b := &Backups{needs: needs, reports: filepath.Join(needs.RunDir, "backup")}
	if err := os.MkdirAll(b.reports, 0o700); err != nil {
		return err
	}
	a, err := b.serveLook(ctx, "", newFor(node, nil, d))
	if err != nil {
		return err
	}
	faults := map[string][]string{}
	for key, text := range a.Faults {
		faults[key+"\x00"+text] = []string{node}
	}
	return unfit(faults, file)
}

// unfit returns the error that rejects a definition, or nil if there are no faults.
func unfit(faults map[string][]string, file string) error {
	if len(faults) == 0 {
		return nil
	}
	e := api.Errorf(api.CodeInvalid, "the definition cannot be used; nothing was changed")
	for _, k := range slices.Sorted(maps.Keys(faults)) {
		key, text, _ := strings.Cut(k, "\x00")
		slices.Sort(faults[k])
		e.Faults = append(e.Faults, api.Fault{File: file, Key: key, Message: fmt.Sprintf("%s (reported by %s)", text, strings.Join(faults[k], ", "))})
	}
	return e
}

// storePause is how long the leader waits before it tries again to prepare a store.
const storePause = 30 * time.Second

// makeStores prepares the directories of new stores. Nodes use only prepared stores, so that an unmounted share is not
// mistaken for an empty store.
func (b *Backups) makeStores(ctx context.Context, d *cluster.Definition) {
	b.mu.Lock()
	maps.DeleteFunc(b.records.Stores, func(name, _ string) bool { return d.Store(name) == nil }) // it may come back with an empty disk
	maps.DeleteFunc(b.unprepared, func(name string, _ error) bool {
		s := d.Store(name)
		return s == nil || len(s.Nodes) > 0 || b.records.Stores[name] == s.Where()
	})
	b.mu.Unlock()
	for i := range d.Stores {
		s := &d.Stores[i]
		if len(s.Nodes) > 0 || !b.dueStore(s, b.Wall()) { // each keeper prepares its own
			continue
		}
		_, err := b.once(ctx, order{Do: "create", State: b.needs.StateDir, Address: b.Address(s)}, lookLimit)
		if err != nil {
			b.Log().Error("a store for backups cannot be prepared", "store", s.Name, "error", err)
		}
		b.mu.Lock()
		if b.unprepared[s.Name] = err; err == nil {
			b.records.Stores[s.Name], b.watch.at = s.Where(), time.Time{}
		}
		b.mu.Unlock()
	}
}

// dueStore reports whether a store is to be prepared now.
func (b *Backups) dueStore(s *cluster.Store, now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.records.Stores[s.Name] == s.Where() || now.Sub(b.storeTried[s.Name]) < storePause {
		return false
	}
	b.storeTried[s.Name] = now
	return true
}
