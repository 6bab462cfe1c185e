package footprint

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
)

// An answer serves one call.
type answer func(ctx context.Context, m *Machine, site drift.Site, question json.RawMessage) (json.RawMessage, error)

var answers = map[string]answer{}

func serve[Q, A any](call drift.Call[Q, A], f func(ctx context.Context, m *Machine, site drift.Site, q Q) (A, error)) {
	answers[string(call)] = func(ctx context.Context, m *Machine, site drift.Site, question json.RawMessage) (json.RawMessage, error) {
		var q Q
		if err := json.Unmarshal(question, &q); err != nil {
			return nil, fmt.Errorf("the question cannot be read, so restart the daemon: %w", err)
		}
		a, err := f(ctx, m, site, q)
		if err != nil {
			return nil, err
		}
		return json.Marshal(a)
	}
}

// serveLook serves a call that needs a look at the files.
func serveLook[Q, A any](call drift.Call[Q, A], f func(ctx context.Context, l *Look, q Q) A) {
	serve(call, func(ctx context.Context, m *Machine, site drift.Site, q Q) (A, error) {
		l := m.resume(site)
		defer m.pause(l)
		return f(ctx, l, q), nil
	})
}

// Look implements drift.Looker.
func (m *Machine) Look(ctx context.Context, call string, site drift.Site, question json.RawMessage) (json.RawMessage, error) {
	f := answers[call]
	if f == nil {
		return nil, fmt.Errorf("this clworker does not know the call %q, so restart the daemon", call)
	}
	return f(ctx, m, site, question)
}

func init() {
	serve(drift.Inspect, func(_ context.Context, m *Machine, _ drift.Site, pids []int) (drift.Running, error) {
		return m.Processes.Inspect(pids), nil
	})
	serve(drift.SocketsOfInit, func(_ context.Context, m *Machine, _ drift.Site, _ struct{}) ([]uint32, error) {
		return m.Processes.SocketsOfInit(), nil
	})
	serve(drift.Receives, func(_ context.Context, m *Machine, _ drift.Site, sockets map[uint32][]int) (bool, error) {
		return m.Processes.Receives(drift.Running{Sockets: sockets}), nil
	})
	serve(drift.Firewall, func(ctx context.Context, m *Machine, _ drift.Site, q drift.Clients) (map[uint16]drift.Treatment, error) {
		return m.treatments(ctx, q)
	})
	serve(drift.Storage, func(ctx context.Context, m *Machine, site drift.Site, q drift.OnStorage) (drift.Stored, error) {
		return m.lookAtStorage(ctx, site, q)
	})
	serveLook(drift.Describe, describeGroup)
	serveLook(drift.Compare, compareGroup)
	serveLook(drift.ChangedSince, func(ctx context.Context, l *Look, q drift.Since) bool { return l.ChangedSince(ctx, q.Group, q.Time) })
	serveLook(drift.Scripts, parseScripts)
	serveLook(drift.Expiring, func(_ context.Context, l *Look, files []drift.File) []drift.Expiry {
		return l.Expiring(&drift.Description{Files: files})
	})
	serveLook(drift.Logins, func(_ context.Context, l *Look, names []string) []drift.Expiry { return l.endingLogins(names) })
	serveLook(drift.Missed, func(_ context.Context, l *Look, q drift.Loads) (a drift.Lags) {
		a.Here, a.There = l.Missed(q.List, l.Standing(q.PIDs))
		return a
	})
	serveLook(drift.Loaded, func(_ context.Context, l *Look, q drift.Loads) []drift.Load {
		began := l.Standing(q.PIDs)
		return slices.DeleteFunc(q.List, func(x drift.Load) bool { return l.StillMissed(x, began) })
	})
	serveLook(drift.Stray, func(_ context.Context, l *Look, q drift.Sharing) (a drift.Strayed) {
		a.PID, a.Missed = l.Stray(q.Loads, q.Sockets)
		return a
	})
	serveLook(drift.Unsaved, func(_ context.Context, l *Look, parameter string) bool { return l.Unsaved(parameter) })
	serveLook(drift.Texts, func(_ context.Context, l *Look, q drift.ToRead) map[string]drift.Text { return l.texts(q) })
	serveLook(drift.PrivateLines, func(_ context.Context, l *Look, _ struct{}) []string { return l.privateLines() })
	serveLook(drift.LastWords, func(_ context.Context, l *Look, text string) string { return l.lastWords(text) })
	serveLook(drift.Assist, func(ctx context.Context, l *Look, q drift.Consultation) []drift.Report {
		return l.withoutPrivateText(&q, consult(ctx, l, q))
	})
}

func describeGroup(ctx context.Context, l *Look, q drift.ToDescribe) drift.Described {
	d := l.Describe(ctx, q.Group)
	for _, name := range slices.Sorted(maps.Keys(q.Variables)) {
		d.Variables = append(d.Variables, l.Variable(name, q.Variables[name]))
	}
	var launched []string
	for i := range q.Group.Applications {
		launched = append(launched, q.Group.Applications[i].Launched...)
	}
	return drift.Described{Description: *d, Gone: l.Missing(launched), At: l.began}
}

func compareGroup(ctx context.Context, l *Look, q drift.ToCompare) drift.Compared {
	a := drift.Compared{At: l.began}
	a.Found, a.Unchecked = l.Compare(ctx, q.Description, q.Holder)
	for _, want := range q.Description.Variables {
		if value, known := q.Variables[want.Name]; known && !l.SameVariable(want, value) {
			a.Variables = append(a.Variables, want.Name)
		}
	}
	return a
}

func parseScripts(ctx context.Context, l *Look, q drift.ToParse) drift.Parsed {
	a := drift.Parsed{Broken: l.SyntaxErrors(ctx, q.Scripts)}
	for _, start := range q.Starts {
		a.Gone = append(a.Gone, l.Gone(start, q.Launched)...)
	}
	return a
}

// roundLasts is how long the calls of one round share what they have seen.
const roundLasts = time.Second

// resume returns the look of a round, or a new one.
func (m *Machine) resume(site drift.Site) *Look {
	m.mu.Lock()
	l := m.paused[site.Round]
	delete(m.paused, site.Round)
	m.mu.Unlock()
	if l == nil || time.Since(l.now) > roundLasts {
		return m.Begin(site)
	}
	return l
}

func (m *Machine) pause(l *Look) {
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.paused, func(_ uint64, old *Look) bool { return time.Since(old.now) > roundLasts })
	if m.paused == nil {
		m.paused = map[uint64]*Look{}
	}
	if l.site.Round != 0 {
		m.paused[l.site.Round] = l
	}
}
