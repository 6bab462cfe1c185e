package inspect

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/verify"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/util/logfile"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// The leader verifies the cluster automatically: a quick check every VERIFICATION_INTERVAL, and a full one once a day.
// It reports new and resolved findings, and stays quiet when nothing has changed.

const (
	verifyLogLimit = 8 << 20
	verifyLogKeep  = 4
	driftNotes     = 20 // maximum events per check; the rest are only logged
)

// KeepVerifying checks for drift while this node leads, until the context is cancelled.
func (ins *Inspection) KeepVerifying(ctx context.Context) {
	var last time.Time
	var lastDay string
	var term *member.Term
	for {
		select {
		case <-ctx.Done():
			return
		case <-sleep.Tick(5 * time.Second):
		}
		view, led, now := ins.View(), ins.Term(), ins.Wall()
		if view.Definition == nil || led == nil || !led.Ready() {
			continue
		}
		if led != term { // findings of an earlier leader or term are rechecked soon
			if term = led; len(ins.standing.errors) > 0 || len(view.Concerns.From("", concernSource)) > 0 {
				ins.inherit()
			}
		}
		if last.IsZero() {
			last = now // delay the first check; the cluster is still settling after an election
		}
		set := &view.Definition.Settings
		day := now.Format(time.DateOnly)
		switch daily := !set.NoDailyVerification && now.Hour() == set.VerificationHour && lastDay != day; {
		case daily && now.Sub(last) > time.Minute:
			lastDay, last = day, now
			ins.verifyByItself(led.Context, "daily", api.VerifyRequest{Active: true})
			ins.shareVerification(led.Context)
		case ins.standing.due(last, now) || now.Sub(last) >= set.LooksEvery():
			last = now
			ins.verifyByItself(led.Context, "drift", api.VerifyRequest{Active: true, Quick: true})
			ins.shareVerification(led.Context)
		}
	}
}

// verifyByItself verifies the cluster and compares the result with the last check of the same kind. Findings that only
// a full verification detects (fence devices, methods) are carried over from the last full one.
func (ins *Inspection) verifyByItself(ctx context.Context, why string, r api.VerifyRequest) {
	ins.verifying.Lock()
	defer ins.verifying.Unlock()
	report, err := ins.verify(ctx, r)
	if err != nil || ctx.Err() != nil {
		return
	}
	before := ins.verified
	if r.Quick {
		for _, f := range before.Findings {
			if onlyWhole(f.Check) {
				report.Findings = append(report.Findings, f)
			}
		}
	}
	first := before.Time.IsZero()
	ins.verified = report
	ins.remember(&report)
	ins.Concerns.RaiseForCluster(concernSource, ins.standing.take(withoutShown(ctx, report, ins.View()), ins.Wall()))
	fresh, gone := verify.Compare(&before, &report)
	if why == "daily" {
		ins.logVerification("log/autoverify.log", "the daily verification", &report)
	} else if first || len(fresh)+len(gone) > 0 {
		ins.logVerification("clverify/clverify.log", "the check for drift", &report)
	}
	if first {
		return // no baseline: no leader has checked since this daemon started
	}
	ins.noteFindings("new", fresh)
	ins.noteFindings("gone", gone)
}

// inherit counts the errors of the last shared report as seen once, and requests a check to confirm or clear them.
func (ins *Inspection) inherit() {
	ins.verifying.Lock()
	defer ins.verifying.Unlock()
	ins.standing.errors = errorsOf(&ins.verified)
	ins.standing.asked.Store(true)
}

// shareLimit is the timeout for sending a report to the other nodes.
const shareLimit = 3 * time.Second

// shareVerification sends the newest report to the other members, so that the next leader has a baseline and can report
// changes. No decision depends on it, so a member that misses it costs at most a line of history.
func (ins *Inspection) shareVerification(ctx context.Context) {
	ins.verifying.Lock()
	report := ins.verified
	ins.verifying.Unlock()
	if report.Time.IsZero() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, shareLimit)
	defer cancel()
	others := slices.DeleteFunc(ins.View().NodeNames(), func(node string) bool { return node == ins.Name() })
	_, silent := member.AskAll[struct{}](ctx, ins.Member, others, rpcVerified, &report)
	for node, why := range silent {
		ins.Log().Debug("a node has not accepted the report of a verification", "node", node, "error", why)
	}
}

// takeVerified accepts the leader's newest report. A node that is verifying keeps its own.
func (ins *Inspection) takeVerified(_ context.Context, from string, report api.VerifyReport) (struct{}, error) {
	if ins.Term() == nil && from == ins.Leader() && ins.verifying.TryLock() {
		ins.verified = report
		ins.remember(&report)
		ins.verifying.Unlock()
	}
	return struct{}{}, nil
}

// onlyWhole reports whether a quick verification skips the check.
func onlyWhole(check string) bool {
	return check == "V2009" || check == "V2010" || check == "V2701"
}

func (ins *Inspection) noteFindings(what string, list []api.Finding) {
	n := 0
	for _, f := range list {
		if f.Severity == api.SeverityInfo {
			continue
		}
		if n++; n > driftNotes {
			return
		}
		node := f.Node
		if node == "" {
			node = ins.Name()
		}
		text := fmt.Sprintf("verification, %s: %s %s %s: %s", what, f.Severity, f.Check, f.Object, f.Saw)
		ins.Submit(&state.Command{Note: &state.Note{Event: state.EventVerification, Node: node, Sentence: text}})
	}
}

// logVerification appends a report to one of the verification logs. Each line is self-contained.
func (ins *Inspection) logVerification(name, by string, r *api.VerifyReport) {
	l, err := logfile.Open(filepath.Join(ins.host.Node.LogDir, name), verifyLogLimit, verifyLogKeep)
	if err != nil {
		ins.Log().Warn("cannot write the verification's log", "error", err)
		return
	}
	defer func() { _ = l.Close() }()
	if _, err := l.Write([]byte(verificationText(ins.Name(), by, r))); err != nil {
		ins.Log().Warn("cannot write the verification's log", "error", err)
	}
}

func verificationText(node, by string, r *api.VerifyReport) string {
	var b strings.Builder
	stamp := r.Time.Format("2006-01-02 15:04:05")
	line := func(format string, args ...any) {
		text := strings.Map(func(c rune) rune {
			if c < ' ' || c == 0x7f {
				return ' '
			}
			return c
		}, fmt.Sprintf(format, args...))
		b.WriteString(stamp + " " + text + "\n")
	}
	line("verification of %s (version %d) run on node %s for %s: %d checks on %d nodes in %.2f s", r.Subject, r.DefinitionVersion, node, by,
		r.Checks, len(r.Nodes), r.TookSeconds)
	for _, f := range r.Findings {
		where := cmp.Or(f.Node, "cluster")
		mark := string(f.Severity)
		if f.Waived != "" {
			mark = "WAIVED"
		}
		line("%s %s %s: %s: %s", mark, f.Check, where, f.Object, f.Saw)
	}
	for _, x := range r.Fixed {
		line("FIXED %s", x)
	}
	for _, x := range r.NotChecked {
		line("NOT CHECKED %s", x)
	}
	result := "PASSED"
	if r.Failed() {
		result = "FAILED"
	}
	line("Check: %s", result)
	return b.String()
}
