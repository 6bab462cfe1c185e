package apiserver

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
	"github.com/holdfast-ha/holdfast/pkg/util/redact"
)

// A recorder writes the audit log of attempted writes, whose files are bounded. Repeated refused calls must not push
// out administrators' changes, so only a caller's first refusals get their own lines, and one more line counts the
// rest. Administrators are not limited, and no applied change is ever omitted.
type recorder struct {
	log *slog.Logger

	mu      sync.Mutex
	refused map[string]*refusals // by caller
}

// refusals are those of one caller since its first one.
type refusals struct {
	lines, leftOut int
	last           []slog.Attr // of those left out
	end            *time.Timer
}

const (
	refusalLines  = 20
	refusalWindow = 10 * time.Minute
	// refusalCallers is how many callers get their own lines in one window. All others share one more quota, because a
	// local user may have thousands of user ids for containers.
	refusalCallers = 50
	others         = "others"
	// maxRefused limits the text logged for a refused call, because the sender controls it.
	maxRefused = 500
)

// write writes the audit line for one attempt.
func (r *recorder) write(who api.Caller, refused bool, attrs []slog.Attr) {
	if refused && !who.Role.Allows(api.RoleAdmin) && !r.hasRoom(callerKey(who), attrs) {
		return
	}
	r.log.LogAttrs(context.Background(), slog.LevelInfo, "audit", attrs...)
}

// hasRoom reports whether a refusal gets its own line. If not, it counts the refusal.
func (r *recorder) hasRoom(key string, attrs []slog.Attr) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.refused[key] == nil && len(r.refused) >= refusalCallers {
		key = others
	}
	f := r.refused[key]
	if f == nil {
		f = &refusals{}
		f.end = time.AfterFunc(refusalWindow, func() { r.count(key, f) })
		r.refused[key] = f
	}
	if f.lines < refusalLines {
		f.lines++
		return true
	}
	f.leftOut++
	f.last = attrs
	return false
}

// count closes a caller's window and writes one line for the refusals that were not logged individually.
func (r *recorder) count(key string, f *refusals) {
	r.mu.Lock()
	mine := r.refused[key] == f
	if mine {
		delete(r.refused, key)
	}
	left, last := f.leftOut, f.last
	r.mu.Unlock()
	if !mine || left == 0 {
		return
	}
	whose := "this caller"
	if key == others {
		whose = "this and other callers"
	}
	attrs := []slog.Attr{slog.Int("left_out", left)}
	for _, a := range last {
		if a.Key == "detail" {
			a = slog.String("detail", fmt.Sprintf("%d refused calls of %s are not listed; the last one was: %s", left, whose, a.Value))
		}
		attrs = append(attrs, a)
	}
	r.log.LogAttrs(context.Background(), slog.LevelInfo, "audit", attrs...)
}

// close writes the pending counts.
func (r *recorder) close() {
	r.mu.Lock()
	open := make(map[string]*refusals, len(r.refused))
	for key, f := range r.refused {
		f.end.Stop()
		open[key] = f
	}
	r.mu.Unlock()
	for key, f := range open {
		r.count(key, f)
	}
}

// seldom limits messages that any caller can trigger at will to one log line per caller and refusalWindow.
type seldom struct {
	mu   sync.Mutex
	told map[string]time.Time
}

// first reports whether this is the caller's first message in the window.
func (s *seldom) first(caller string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(s.told, func(_ string, at time.Time) bool { return now.Sub(at) >= refusalWindow })
	if _, ok := s.told[caller]; ok || len(s.told) >= refusalCallers {
		return false
	}
	if s.told == nil {
		s.told = map[string]time.Time{}
	}
	s.told[caller] = now
	return true
}

// record writes the audit line for a write call.
func (s *Server) record(rt route, c *call, answer any, err error, took time.Duration) {
	result, detail, index := "done", "", uint64(0)
	if a, ok := answer.(api.ClientAccess); ok {
		answer = a.Reply
	}
	if r, ok := answer.(api.Reply); ok {
		if index = r.Index; r.Refused != "" {
			result, detail = "refused", r.Refused
		} else if rt.Call == api.CallOpenLogin.Call || rt.Call == api.CallCloseLogin.Call {
			detail = r.Sentence // only the answer names the person
		}
	}
	if op, ok := answer.(api.RemoteOperation); ok && !op.Done {
		result = "begun" // each node has its own record of the end
	}
	if err != nil {
		result, detail = string(api.CodeOf(err)), err.Error()
	}
	// An unknown outcome or a partial success may be a change, so neither is ever omitted.
	refused := index == 0 && (result == "refused" || err != nil && api.CodeOf(err) != api.CodeUncertain && api.CodeOf(err) != api.CodeInternal)
	what := redact.Sentence(c.note)
	if refused {
		what = bounded(what, maxRefused)
	}
	s.audit.write(c.who, refused, attrsOf(c.who, api.AuditRecord{Call: rt.String(), What: what, Result: result, Detail: detail, Index: index}, took))
}

// Audit writes the audit line for something that was done for a caller outside of its call.
func Audit(log *slog.Logger, who api.Caller, r api.AuditRecord, took time.Duration) {
	log.LogAttrs(context.Background(), slog.LevelInfo, "audit", attrsOf(who, r, took)...)
}

func attrsOf(who api.Caller, r api.AuditRecord, took time.Duration) []slog.Attr {
	attrs := []slog.Attr{slog.String("user", who.String()), slog.Int("uid", who.UID), slog.String("role", string(who.Role))}
	for _, a := range [][2]string{{"certificate", bounded(who.Certificate, 300)}, {"from", phrase.If(who.Remote(), who.From)}, {"person", who.Person},
		{"ticket", who.Ticket}, {"reason", redact.Sentence(who.Reason)}} {
		if a[1] != "" {
			attrs = append(attrs, slog.String(a[0], a[1]))
		}
	}
	if who.Order != 0 {
		attrs = append(attrs, slog.Uint64("order", who.Order))
	}
	return append(attrs, slog.String("call", r.Call), slog.String("what", r.What), slog.String("result", r.Result),
		slog.String("detail", redact.Bounded(r.Detail, 500)), slog.Uint64("index", r.Index), slog.Duration("took", took))
}
