package inspect

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/apiserver"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/util/logfile"
)

// The audit log of attempted writes. Each node's API server records every request, including refused ones, in
// adm/audit.log (one JSON object per line, size-limited, accessible only to root) and in the daemon's log. A command
// that is forwarded to the leader is recorded on the node where it was issued.

const (
	auditLimit = 16 << 20
	auditKeep  = 9
	auditTail  = 4 << 20 // bytes that a query reads from the end of the file
	// auditPatience is how long a request waits for its record to be written. While the disk stalls, records are queued
	// in memory.
	auditPatience = 250 * time.Millisecond
	// maxAnswer is the number of bytes guaranteed to fit in a message between nodes.
	maxAnswer = 768 << 10
)

func (h *Host) auditFile() string { return filepath.Join(h.Node.LogDir, "adm", "audit.log") }

// AuditLog returns a logger that writes to both places. An unwritable file is reported once; the daemon's own log still
// has the records.
func (h *Host) AuditLog() *slog.Logger {
	h.auditMu.Lock()
	defer h.auditMu.Unlock()
	if h.auditLog != nil {
		return h.auditLog
	}
	l, err := logfile.Open(h.auditFile(), auditLimit, auditKeep)
	if err != nil {
		h.Log.Error("cannot write the record of changes; only the daemon's log has them", "error", err)
		return h.Log
	}
	h.audit = &logfile.Queue{To: l, Gap: logfile.JSONGap, Patience: auditPatience}
	to := []slog.Handler{h.Log.Handler(), slog.NewJSONHandler(h.audit, nil), slog.NewJSONHandler(&h.fresh, nil)}
	if h.Node.Audit == config.AuditSyslog {
		w := &apiserver.SyslogWriter{Path: cmp.Or(h.SystemLog, apiserver.SystemLog)}
		if err := w.Connect(); err != nil {
			h.Log.Warn("cannot send the record of changes to the system's log; audit.log has it", "error", err)
		}
		to = append(to, slog.NewJSONHandler(&logfile.Queue{To: w, Gap: logfile.JSONGap, Patience: auditPatience},
			&slog.HandlerOptions{ReplaceAttr: apiserver.PublicRecord}))
	}
	h.auditLog = slog.New(slog.NewMultiHandler(to...))
	return h.auditLog
}

// Audit returns the audit records of all nodes.
func (ins *Inspection) Audit(ctx context.Context, limit int) (api.AuditList, error) {
	ctx, cancel := context.WithTimeout(ctx, inspectLimit)
	defer cancel()
	nodes := ins.View().NodeNames()
	lists, silent := member.AskAll[[]api.AuditRecord](ctx, ins.Member, nodes, rpcAudit, limit)
	all := [][]api.AuditRecord{ins.othersAudit()}
	for node, list := range lists {
		for i := range list {
			list[i].Node = node
		}
		all = append(all, list)
	}
	return api.AuditList{Records: mergeAudit(limit, all...), Silent: silent}, nil
}

// An auditKey tells a record from all others.
type auditKey struct {
	at         int64
	node, what string
}

func keyOf(r *api.AuditRecord) auditKey {
	return auditKey{r.Time.UnixNano(), r.Node, r.What + r.Result}
}

// mergeAudit returns the newest records of all lists, each once, oldest first.
func mergeAudit(limit int, lists ...[]api.AuditRecord) []api.AuditRecord {
	out, seen := []api.AuditRecord{}, map[auditKey]bool{}
	for _, list := range lists {
		for i := range list {
			if !seen[keyOf(&list[i])] {
				out = append(out, list[i])
			}
		}
		for i := range list { // within one list, two alike are two calls
			seen[keyOf(&list[i])] = true
		}
	}
	slices.SortStableFunc(out, func(x, y api.AuditRecord) int { return cmp.Or(x.Time.Compare(y.Time), cmp.Compare(x.Node, y.Node)) })
	return out[max(0, len(out)-limit):]
}

// ownAudit returns this node's newest records.
func (ins *Inspection) ownAudit(limit int) []api.AuditRecord {
	list, err := ins.host.Audit(limit)
	if err != nil {
		ins.Log().Warn("cannot read the record of changes", "error", err)
	}
	for i := range list {
		list[i].Node = ins.Name()
	}
	return list
}

// auditHere returns as many local records as fit in a message between nodes.
func (ins *Inspection) auditHere(limit int) []api.AuditRecord {
	for list := ins.ownAudit(limit); ; {
		b, err := json.Marshal(list)
		if err != nil || len(b) < maxAnswer || len(list) < 2 {
			return list
		}
		list = list[len(list)/2:]
	}
}

// Audit reads the newest records of this node's file.
func (h *Host) Audit(limit int) ([]api.AuditRecord, error) {
	list, err := readAudit(h.auditFile())
	for i := range list {
		list[i].Node = h.Node.Name
	}
	return list[max(0, len(list)-limit):], err
}

// readAudit reads the end of a file of records.
func readAudit(path string) ([]api.AuditRecord, error) {
	out := []api.AuditRecord{}
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return out, nil
	}
	if err != nil {
		return out, fmt.Errorf("read the record of changes: %w", err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return out, fmt.Errorf("read the record of changes: %w", err)
	}
	from := max(0, info.Size()-auditTail)
	b, err := io.ReadAll(io.NewSectionReader(f, from, auditTail))
	if err != nil {
		return out, fmt.Errorf("read the record of changes: %w", err)
	}
	for line := range bytes.Lines(b) {
		var r api.AuditRecord
		if json.Unmarshal(line, &r) == nil && r.Call != "" { // the first line may be truncated
			out = append(out, r)
		}
	}
	return out, nil
}
