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
	to := []slog.Handler{h.Log.Handler(), slog.NewJSONHandler(h.audit, nil)}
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
	out := api.AuditList{Records: []api.AuditRecord{}, Silent: silent}
	for _, node := range nodes {
		for _, r := range lists[node] {
			r.Node = node
			out.Records = append(out.Records, r)
		}
	}
	slices.SortStableFunc(out.Records, func(x, y api.AuditRecord) int { return x.Time.Compare(y.Time) })
	out.Records = out.Records[max(0, len(out.Records)-limit):]
	return out, nil
}

// auditHere returns as many local records as fit in a message between nodes.
func (ins *Inspection) auditHere(limit int) []api.AuditRecord {
	list, err := ins.host.Audit(limit)
	if err != nil {
		ins.Log().Warn("cannot read the record of changes", "error", err)
	}
	for {
		b, err := json.Marshal(list)
		if err != nil || len(b) < maxAnswer || len(list) < 2 {
			return list
		}
		list = list[len(list)/2:]
	}
}

// Audit reads the newest records of this node's file.
func (h *Host) Audit(limit int) ([]api.AuditRecord, error) {
	out := []api.AuditRecord{}
	f, err := os.Open(h.auditFile())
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
			r.Node = h.Node.Name
			out = append(out, r)
		}
	}
	return out[max(0, len(out)-limit):], nil
}
