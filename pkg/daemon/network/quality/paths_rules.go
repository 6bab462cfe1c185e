package quality

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/linktable"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// This file has no I/O, clock or goroutine.

const (
	source, sitesSource, awaitedSource = "paths", "paths-sites", "paths-awaited"

	// A failing or slow path is reported after patience, by when a node that died is known to be silent.
	patience = 10 * time.Second
	// A loss is reported after lossLasts, by when a bad link has been named, and until it has been over for patience.
	lossLasts = 30 * time.Second
)

// PathRules judge the paths from one member to the others. Followers send each other nothing, and gossip is passed on by
// third nodes, so only probes show whether a path works.
type PathRules struct {
	Own  string
	Port int

	paths map[linktable.Key]path
}

// A path has what was found on the way to one member on one network. Its figures stay, because each change is written to the log.
type path struct {
	slowSince, lossyAt lease.Instant
	took               time.Duration
	percent            int
	betweenSites       bool
}

// A PathMoment is what the rules need beside the table.
type PathMoment struct {
	View            *state.State
	Wall            time.Time
	MaxAge, Slowest time.Duration // of a grant, and of the round trips
}

// PathFindings have the concerns by source, with at most one of each kind for each member.
type PathFindings map[string][]concern.Concern

// ways collects the paths to one member.
type ways struct {
	all          int
	reached      bool
	broken, slow []string
	awaited      bool
}

// Judge reads the table. Call it every second.
func (r *PathRules) Judge(t *linktable.Table, now lease.Instant, at PathMoment) PathFindings {
	f := PathFindings{source: nil, sitesSource: nil, awaitedSource: nil}
	add := func(to string, c problem.Cause) {
		if found := concern.Of(c); !slices.ContainsFunc(f[to], found.Is) {
			f[to] = append(f[to], found)
		}
	}
	d, paths, to := at.View.Definition, map[linktable.Key]path{}, map[string]ways{}
	for _, n := range t.Networks {
		for _, m := range slices.DeleteFunc(slices.Clone(n.Members), func(m linktable.Member) bool { return !m.Expected }) {
			k := linktable.Key{Network: n.Name, Party: m.Name}
			row := func(kind linktable.Kind) *linktable.Row {
				return t.Row(linktable.Key{Network: n.Name, Party: m.Name, Kind: kind})
			}
			about := func(kind *problem.Kind) problem.Cause {
				return kind.About(m.Name).On(r.Own).With("network", n.Name).With("address", m.Address.String())
			}
			p, w, port := r.paths[k], to[m.Name], row(linktable.Connect)
			p.judgeDelay(t.Delay(n.Name, m.Name, now), at.MaxAge, now)
			p.judgeLoss(t, k, now, func() bool { return r.isBetweenSites(t, n, m.Name, at.View, now) })
			where := fmt.Sprintf("%s (network %s)", m.Address, n.Name)
			limit := lease.Allow(patience, 2, at.Slowest)
			if t.Losing(n.Name, m.Name) != 0 { // lost packets fail many tries in a row
				limit += lossLasts
			}
			if port.Silence(now) > limit {
				w.broken = append(w.broken, where)
			} else if port.Missed > 1 {
				w.awaited = true
			}
			if p.slowSince != 0 && now.Sub(p.slowSince) >= patience {
				w.slow = append(w.slow, fmt.Sprintf("about %.1f s to %s", p.took.Seconds(), where))
			}
			if p.percent > 0 && p.betweenSites {
				sites := slices.Sorted(slices.Values([]string{d.SiteOf(r.Own), d.SiteOf(m.Name)}))
				add(sitesSource, about(problem.SitesLossy).WithNumber("percent", p.percent).With("sites", strings.Join(sites, " and ")))
			} else if p.percent > 0 {
				add(source, about(problem.PathLossy).WithNumber("percent", p.percent))
			}
			if size := row(linktable.Large).TooLarge; size > 0 && !d.Waived(problem.CheckMTU, r.Own, "network "+n.Name, at.Wall) {
				add(source, about(problem.PathDropsLarge).WithNumber("size", size))
			}
			w.all, w.reached = w.all+1, w.reached || port.Answered != 0
			paths[k], to[m.Name] = p, w
		}
	}
	r.paths = paths
	for _, node := range d.NodeNames() {
		w, kind := to[node], problem.PathDown
		if len(w.broken) == w.all {
			kind = problem.NoDirectPath
		}
		if len(w.broken) > 0 {
			add(source, kind.About(node).On(r.Own).WithNumber("port", r.Port).With("addresses", strings.Join(w.broken, " or ")))
		}
		if len(w.slow) > 0 {
			add(source, problem.PathSlow.About(node).On(r.Own).With("times", strings.Join(w.slow, " and ")))
		}
		if w.awaited && !w.reached { // too early for a warning, but nothing shows that this node would get that vote
			f[awaitedSource] = append(f[awaitedSource], concern.Of(problem.VoteAwaited.About(r.Own).With("vote", node)))
		}
	}
	return f
}

// judgeDelay notes whether a round trip makes grants late. Each takes two.
func (p *path) judgeDelay(took, maxAge time.Duration, now lease.Instant) {
	switch {
	case 2*took < maxAge:
		p.slowSince, p.took = 0, 0
	case (took - p.took).Abs() > p.took/3:
		p.slowSince, p.took = cmp.Or(p.slowSince, now), took
	}
}

func (p *path) judgeLoss(t *linktable.Table, k linktable.Key, now lease.Instant, betweenSites func() bool) {
	began := t.Losing(k.Network, k.Party)
	if began != 0 && (p.percent > 0 || now.Sub(began) >= lossLasts) {
		since := max(began, now.Add(-lossLasts))
		best := t.Best(k, since)
		if k.Kind = linktable.Connect; !best.Lossy() { // a filter may hit TCP alone
			best.Tally = t.Row(k).Tally(since)
			best.Sure = best.Gaps >= linktable.LeastGaps
		}
		if best.Sure && best.Lossy() {
			p.lossyAt, p.percent, p.betweenSites = now, best.Percent(p.percent), betweenSites()
		}
	}
	if now.Sub(p.lossyAt) > patience {
		p.percent = 0
	}
}

// isBetweenSites reports whether this node's own link is clean, and it loses packets to all of the member's site.
func (r *PathRules) isBetweenSites(t *linktable.Table, n linktable.Network, node string, view *state.State, now lease.Instant) bool {
	own, other := view.Definition.SiteOf(r.Own), view.Definition.SiteOf(node)
	return own != "" && other != "" && own != other && t.Best(linktable.Key{Network: n.Name}, now.Add(-lossLasts)).Clean() &&
		!slices.ContainsFunc(n.Members, func(m linktable.Member) bool {
			return m.Expected && view.Definition.SiteOf(m.Name) == other && t.Best(linktable.Key{Network: n.Name, Party: m.Name}, now.Add(-lossLasts)).Clean()
		})
}
