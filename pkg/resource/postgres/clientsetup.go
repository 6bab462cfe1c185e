package postgres

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
)

const (
	// clientSetupEvery is the pause between two looks at the certificate and the host names.
	clientSetupEvery = 15 * time.Second
	// unlikeFor is how long two nodes must differ in those. By then each has looked again after a change that both got.
	unlikeFor = clientSetupEvery + 2*foresightTick
)

// checkClientSetup reports a fault once two looks have found one, because a renewal takes several steps.
func (f *foresight) checkClientSetup(ctx context.Context, s pgserver.Server, now time.Time, risks *findings) {
	if now.Before(f.clientSetupDue) {
		return
	}
	f.clientSetupDue = now.Add(clientSetupEvery)
	w, err := s.ClientSetup(ctx, f.view().Nodes, *cmp.Or(f.clientSetup.Load(), &pgserver.ClientSetup{}))
	if err != nil || ctx.Err() != nil { // the last findings stay
		return
	}
	f.clientSetup.Store(&w)
	risks.set(ofClientSetup, f.certificateFaults.confirm(append(certificateRisks(w, now), roleRisks(w, now)...))...)
}

func roleRisks(w pgserver.ClientSetup, now time.Time) (out []replica.Risk) {
	for _, role := range slices.Sorted(maps.Keys(w.RoleEnds)) {
		if end := w.RoleEnds[role]; end.Before(now.Add(problem.Notice)) {
			risk := replica.RiskOf(problem.DatabaseRoleEnds.New().With("role", role).With("time", end.UTC().Format(time.RFC3339)))
			out = append(out, risk.Waivable(problem.CheckLikeHolder, "role "+role))
		}
	}
	return out
}

func certificateRisks(w pgserver.ClientSetup, now time.Time) (out []replica.Risk) {
	c := w.Certificate
	if c == nil {
		return nil
	}
	if w.WrongKey {
		out = append(out, replica.RiskOf(problem.StartHindered.New().Because("ssl_key_file is not the key of the certificate "+c.File)))
	}
	kind, when := problem.DatabaseCertificateExpires, c.Until
	switch {
	case now.Before(c.From):
		kind, when = problem.DatabaseCertificateEarly, c.From
	case now.After(c.Until):
		kind = problem.DatabaseCertificateExpired
	case !c.Due(now):
		return out
	}
	if w.Unreloaded {
		kind = problem.DatabaseCertificateUnloaded
	}
	risk := replica.RiskOf(kind.New().With("file", c.File).With("time", when.UTC().Format(time.RFC3339)))
	return append(out, risk.Waivable(problem.CheckLikeHolder, "certificate "+c.File))
}

// clientSetupRisks lists why a standby would turn away clients that the primary accepts.
func clientSetupRisks(node string, own, theirs *pgserver.ClientSetup) (out []replica.Risk) {
	if own == nil || theirs == nil {
		return nil
	}
	if own.Certificate != nil && theirs.Certificate != nil {
		if fault := own.Certificate.Unlike(*theirs.Certificate); fault != "" {
			out = append(out, replica.RiskOf(problem.DatabaseCertificateUnlike.New().On(node).With("file", theirs.Certificate.File).With("fault", fault)).
				Waivable(problem.CheckLikeHolder, "names and issuer of "+theirs.Certificate.File))
		}
	}
	for _, name := range own.OtherHosts(*theirs) {
		out = append(out, replica.RiskOf(problem.HostDiffers.New().On(node).With("name", name).With("here", cmp.Or(own.Hosts[name], "no client")).
			With("there", cmp.Or(theirs.Hosts[name], "no client"))).Waivable(problem.CheckLikeHolder, "the name "+name))
	}
	return out
}

// lasting returns those of the risks that every survey has found for unlikeFor.
func (s *pendingRisks) lasting(found []replica.Risk, now time.Time) []replica.Risk {
	s.mu.Lock()
	defer s.mu.Unlock()
	since := map[string]time.Time{}
	for _, r := range found {
		since[r.Subject] = cmp.Or(s.since[r.Subject], now)
	}
	s.since = since
	return slices.DeleteFunc(found, func(r replica.Risk) bool { return now.Sub(since[r.Subject]) < unlikeFor })
}
