package footprint

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/platform/shellscript"
)

// A parse is one text, by its digest, as one shell reads it.
type parse struct{ shell, digest string }

type verdict struct {
	fault string
	used  time.Time
}

// SyntaxErrors finds the files that their shell refuses, among scripts and what they read or call. It starts a shell only
// for a text that is new.
func (l *Look) SyntaxErrors(ctx context.Context, scripts []string) (found []drift.Difference) {
	l.walkScripts(scripts, func(path, shell string, _ *shellscript.Script) {
		if shell == "" || slices.ContainsFunc(found, func(d drift.Difference) bool { return d.Subject == path }) {
			return
		}
		if fault := l.syntax(ctx, path, parse{shell, l.content(l.at(path)).whole}); fault != "" {
			found = append(found, drift.Difference{Subject: path, Fault: fault, Weight: drift.Likely})
		}
	})
	return found
}

func (l *Look) syntax(ctx context.Context, path string, p parse) (fault string) {
	l.m.mu.Lock()
	v := l.m.parsed[p]
	if v != nil {
		v.used, fault = l.now, v.fault
	}
	if l.m.mu.Unlock(); v != nil {
		return fault
	}
	text, err := l.text(l.at(path))
	if err != nil || l.digest(text) != p.digest { // somebody is writing it
		return ""
	}
	fault, err = shellscript.SyntaxFault(ctx, p.shell, text)
	if err != nil { // the next look tries again
		return ""
	}
	l.m.mu.Lock()
	defer l.m.mu.Unlock()
	if l.m.parsed == nil {
		l.m.parsed = map[parse]*verdict{}
	}
	l.m.parsed[p] = &verdict{fault, l.now}
	return fault
}
