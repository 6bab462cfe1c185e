package postgres

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

const (
	auditEvery = 10 * time.Second
	// auditShare stretches that pause to a multiple of an audit's own time, for servers with very many files.
	auditShare = 10
	// auditLimit ends one audit. The next goes on with the databases that are left.
	auditLimit = 2 * time.Minute
	// mendPause keeps a fault that comes back from having the standby stopped again and again.
	mendPause = 10 * time.Minute

	// lossesAttribute is the holder's generation, and then its unreadable file and its lost ones, each after a "|".
	// Until the first audit it is the generation alone.
	lossesAttribute = "holdfast-losses"
)

// An audited is the last audit of a standby.
type audited struct {
	pgserver.Losses
	server  int  // the postmaster
	restart bool // it would fetch its lost WAL again
}

// keepAuditing calls found after each audit of a server that has the role, until ctx ends. Each run of the server is
// audited as soon as it is ready.
func (a app) keepAuditing(ctx context.Context, role pgserver.Role, found func(s pgserver.Server, pid int, l pgserver.Losses)) {
	var memory *pgserver.Audit
	var server int
	var due time.Time
	for sleep.For(ctx, sleep.UntilTick(followTick)) == nil {
		sight, err := a.sight(ctx)
		if err != nil || sight.Role != role || !sight.Ready || sight.PID == server && time.Now().Before(due) {
			continue
		}
		if sight.PID != server {
			memory, server = &pgserver.Audit{}, sight.PID
		}
		began, own := time.Now(), memory
		var s pgserver.Server
		losses, err := unlessHung(ctx, func() (pgserver.Losses, error) {
			ctx, cancel := context.WithTimeout(ctx, auditLimit)
			defer cancel()
			s = a.server()
			return s.Audit(ctx, own), nil
		})
		if err != nil || ctx.Err() != nil {
			return
		}
		due = time.Now().Add(max(auditEvery, auditShare*time.Since(began)))
		if losses.Unreadable != "" || len(losses.Files) > 0 { // somebody is waiting to see the repair take effect
			due = time.Now().Add(auditEvery)
		}
		if a.r.App.CopyMethod == cluster.NoCopyMethod || a.ownMethod() { // another way of copying may be able to read it
			losses.Unreadable = ""
		}
		found(s, server, losses)
	}
}

// auditPrimary shows what the primary has lost, and tells the other nodes, whose copies may be the last to have it.
func (l *leader) auditPrimary(ctx context.Context) {
	announce := func(words ...string) {
		v := l.view()
		text := strings.Join(append([]string{strconv.FormatUint(v.Generation, 10)}, words...), "|")
		_ = l.o.Cluster.SetAttribute(l.r.Group, v.Self, lossesAttribute, &copies.Value{Text: text[:min(len(text), copies.MaxValue)]})
	}
	announce()
	l.keepAuditing(ctx, pgserver.Primary, func(s pgserver.Server, _ int, lost pgserver.Losses) {
		l.primaryRisks.set(ofFiles, l.lossRisks(s.Layout, lost, problem.FilesLost, problem.WALLost)...)
		announce(append([]string{strings.ReplaceAll(phrase.ShortenMiddle(lost.Unreadable, 100), "|", "?")}, lost.Files...)...)
	})
}

// holderLosses returns what the holder has announced.
func (a app) holderLosses(v replica.View) (lost pgserver.Losses, pending bool) {
	text, _ := a.o.Cluster.Attribute(a.r.Group, v.Holder, lossesAttribute)
	words := strings.Split(text, "|")
	if current := words[0] == strconv.FormatUint(v.Generation, 10); !current || len(words) == 1 {
		return lost, current
	}
	return pgserver.Losses{Unreadable: words[1], Files: words[2:]}, false
}

func (a app) lossRisks(l pgserver.Layout, lost pgserver.Losses, files, wal *problem.Kind) (out []replica.Risk) {
	if len(lost.Files) > 0 {
		out = append(out, replica.RiskOf(files.New().In(a.r.Group).With("files", strings.Join(lost.Files, ", ")).With("directory", l.Data)))
	}
	if lost.WAL != "" {
		out = append(out, replica.RiskOf(wal.New().With("file", lost.WAL).With("directory", l.Data)))
	}
	if lost.Unreadable != "" {
		out = append(out, replica.RiskOf(problem.FileUnreadable.New().With("path", filepath.Join(l.Data, lost.Unreadable)).With("user", l.User)))
	}
	return out
}

// auditStandby shows what the standby has lost, and has it stopped for a repair if the primary can supply that.
func (f *follower) auditStandby(ctx context.Context) {
	f.audited.Store(&audited{})
	defer f.audited.Store(nil)
	var mended time.Time
	f.keepAuditing(ctx, pgserver.Standby, func(s pgserver.Server, pid int, lost pgserver.Losses) {
		f.standbyRisks.set(ofFiles, f.lossRisks(s.Layout, lost, problem.StandbyLacksFiles, problem.StandbyWALLost)...)
		found, v := audited{Losses: lost, server: pid}, f.view()
		theirs, pending := f.holderLosses(v)
		// What the primary lacks as well is no reason to go without a standby.
		found.Files = slices.DeleteFunc(slices.Clone(lost.Files), func(path string) bool { return slices.Contains(theirs.Files, path) })
		defer f.audited.Store(&found)
		if len(found.Files) == 0 && lost.WAL == "" || !served(v) || time.Since(mended) < mendPause || s.Reach(ctx) != nil {
			return
		}
		copyable := f.r.App.CopyMethod != cluster.NoCopyMethod && !pending && len(theirs.Files) == 0 && theirs.Unreadable == ""
		var why string
		switch {
		case len(found.Files) > 0 && copyable && s.PrimaryHas(ctx, found.Files):
			why = "it has lost the file " + found.Files[0]
		case lost.WAL == "":
		case !s.PrimaryLacksWAL(ctx, lost.WAL):
			found.restart, mended = true, time.Now()
		case copyable:
			why = "it has lost WAL that the primary no longer has"
		}
		if why != "" && s.SetUnsound(ctx, why) == nil { // otherwise the loss stays on show
			mended = time.Now()
		}
	})
}

// served reports whether another node runs the primary.
func served(v replica.View) bool { return v.Online && v.Holder != "" && v.Holder != v.Self }

// unfit says why a running standby must be stopped for the sake of its files, or returns "". Without a primary, a
// damaged copy is better than none.
func (f *follower) unfit(v replica.View, sight pgserver.Sight) string {
	if !served(v) {
		return ""
	}
	if a := f.audited.Load(); a != nil && a.restart && a.server == sight.PID {
		return "it is restarted, because it has lost WAL files"
	}
	return f.files().Unsound()
}

// lacks says why the standby's files keep it from becoming current, or returns "".
func (a app) lacks(sight pgserver.Sight) string {
	switch last := a.audited.Load(); {
	case last == nil: // the group is suspended
	case last.server != sight.PID:
		return "its files are being checked"
	case len(last.Files) > 0:
		return "it has lost the file " + last.Files[0]
	case last.WAL != "":
		return "it has lost WAL files"
	}
	return ""
}

// errAwaitsHolder means that nothing is wrong on this node.
var errAwaitsHolder = errors.New("it waits for the primary")

// lastIntact says why an overwrite would destroy a file that only this copy still has, or returns "". It fails while
// that is not known.
func (f *follower) lastIntact(v replica.View) (string, error) {
	lost, pending := f.holderLosses(v)
	if pending {
		return "", fmt.Errorf("%w on %s to check its own files", errAwaitsHolder, v.Holder)
	}
	if i := slices.IndexFunc(lost.Files, f.dir.Holds); i >= 0 {
		return fmt.Sprintf("it has the file %s, which the primary on %s has lost", lost.Files[i], v.Holder), nil
	}
	return "", nil
}

// sourceReadable returns an error if a copy from the primary is bound to fail, after it has ruined this one.
func (f *follower) sourceReadable(v replica.View) error {
	if lost, _ := f.holderLosses(v); lost.Unreadable != "" {
		return fmt.Errorf("%w, which cannot read %s in its data directory; remove that file on %s", errAwaitsHolder, lost.Unreadable, v.Holder)
	}
	return nil
}

// canServe returns an error if a promotion of the copy would lose what was promised, or would die half way. By then the
// last primary's copy would be stale.
func (a app) canServe(v replica.View, replayed pgserver.LSN) error {
	wal, err := a.dir.WAL()
	if err == nil {
		err = wal.CheckEnd(replayed)
	}
	if err != nil {
		return err
	}
	return a.holdsPromise(v, replayed)
}
