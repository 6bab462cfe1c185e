package inspect

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/util/logfile"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// Each node sends its new audit records to the others, which keep them in adm/audit-others.log. A node that has been
// away, or is new, gets all that the sender would show, so the audit outlasts the replacement of one node after another.

const (
	rpcAuditCopies = "audit-copies"
	copyAfter      = 500 * time.Millisecond // so that a burst of commands makes one message
	copyAgainAfter = 10 * time.Second
	copiesAtOnce   = 200
)

func (h *Host) othersAuditFile() string {
	return filepath.Join(h.Node.LogDir, "adm", "audit-others.log")
}

// freshRecords has this daemon's newest records. It is a writer of the audit log.
type freshRecords struct {
	mu    sync.Mutex
	list  []api.AuditRecord
	count int // of all so far
	news  member.Signal
}

func (f *freshRecords) Write(line []byte) (int, error) {
	var r api.AuditRecord
	if err := json.Unmarshal(line, &r); err != nil {
		return 0, err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.list, f.count = append(f.list[max(0, len(f.list)-copiesAtOnce+1):], r), f.count+1
	f.news.Fire()
	return len(line), nil
}

// after returns the records that follow the first n, if it still has them all.
func (f *freshRecords) after(n int) (list []api.AuditRecord, count int, whole bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	from := len(f.list) - (f.count - n)
	return slices.Clone(f.list[max(0, from):]), f.count, from >= 0
}

// ShareAudit sends the records to the other nodes until the daemon ends.
func (ins *Inspection) ShareAudit(ctx context.Context) {
	type progress struct {
		run   string // changes when the node may have lost or missed something
		count int
	}
	sent := map[string]progress{}
	for {
		records, entries, again := ins.host.fresh.news.Wait(), ins.News(), (<-chan time.Time)(nil)
		view := ins.View()
		for name, n := range view.Nodes {
			list, count, whole := ins.host.fresh.after(sent[name].count)
			now := progress{fmt.Sprint(n.RaftID, n.Incarnation, n.Version), count}
			if name == ins.Name() || !n.Alive() || sent[name] == now || slices.Contains(view.NotUpgraded(), name) {
				continue
			}
			if !whole || now.run != sent[name].run {
				list = mergeAudit(api.MaxAudit, ins.ownAudit(api.MaxAudit), ins.named(list), ins.othersAudit())
			}
			if ins.sendAudit(ctx, name, ins.named(list)) {
				sent[name] = now
			} else {
				again = time.After(copyAgainAfter)
			}
		}
		select {
		case <-records:
		case <-entries:
		case <-again:
		case <-ctx.Done():
		}
		if sleep.For(ctx, copyAfter) != nil {
			return
		}
	}
}

// named gives this node's own records its name.
func (ins *Inspection) named(list []api.AuditRecord) []api.AuditRecord {
	for i := range list {
		if list[i].Node == "" {
			list[i].Node = ins.Name()
		}
	}
	return list
}

func (ins *Inspection) sendAudit(ctx context.Context, node string, list []api.AuditRecord) bool {
	ctx, cancel := context.WithTimeout(ctx, inspectLimit)
	defer cancel()
	for part := range slices.Chunk(list, copiesAtOnce) {
		if _, err := member.Ask[struct{}](ctx, ins.Member, node, rpcAuditCopies, part); err != nil {
			return false
		}
	}
	return true
}

// othersAudit returns the newest records that other nodes have sent.
func (ins *Inspection) othersAudit() []api.AuditRecord {
	list, err := readAudit(ins.host.othersAuditFile())
	if err != nil {
		ins.Log().Warn("cannot read the other nodes' record of changes", "error", err)
	}
	return list
}

// copiedAudit knows which records this node has.
type copiedAudit struct {
	mu    sync.Mutex
	known map[auditKey]bool // nil until the files are read
}

// keepAudit stores the records that this node lacks. Those of its own name are from a machine that it has replaced.
func (ins *Inspection) keepAudit(_ context.Context, _ string, list []api.AuditRecord) (struct{}, error) {
	c := &ins.copied
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.known == nil || len(c.known) > 20*api.MaxAudit {
		c.known = map[auditKey]bool{}
		for _, r := range ins.othersAudit() {
			c.known[keyOf(&r)] = true
		}
	}
	if slices.ContainsFunc(list, func(r api.AuditRecord) bool { return r.Node == ins.Name() }) {
		for _, r := range ins.ownAudit(api.MaxAudit) {
			c.known[keyOf(&r)] = true
		}
	}
	if list = slices.DeleteFunc(list, func(r api.AuditRecord) bool { return c.known[keyOf(&r)] }); len(list) == 0 {
		return struct{}{}, nil
	}
	file, err := logfile.Open(ins.host.othersAuditFile(), auditLimit, auditKeep)
	if err != nil {
		return struct{}{}, err
	}
	defer file.Close()
	for i := range list {
		if err := json.NewEncoder(file).Encode(&list[i]); err != nil {
			return struct{}{}, err
		}
		c.known[keyOf(&list[i])] = true
	}
	return struct{}{}, nil
}
