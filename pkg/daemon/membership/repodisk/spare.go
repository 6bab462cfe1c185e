package repodisk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/leader"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/membership/repodisk/voter"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// Backups of the repository volume. The leader asks all nodes whether they can use them, once a minute and more often
// while the volume in use does not answer. Their answers decide, by package leader's rule, whether a backup replaces
// it. The definition then changes in the log, and the rest is the same as for an operator's replacement
// (followRepository in package voters): nothing here touches a vote or a volume.

const (
	sparesEvery = time.Minute     // between checks of the spares while the volume in use answers
	sparesSoon  = 3 * time.Second // while it does not
	sparesLimit = 5 * time.Second // for all answers
	spareLook   = 4 * time.Second // for one node's check of one backup
)

// Spares manages the volumes that may replace the one in use. It holds the node's knowledge of the volumes beyond its
// voter's reports.
type Spares struct {
	*member.Member
	needs   *Needs
	volume  *Volume
	mu      sync.Mutex
	good    map[string]lease.Instant // when a wanted volume's voter was last usable here, or else first wanted
	using   map[string]bool          // whether it is usable now
	looks   map[string]string        // result of the latest check of each backup; "" if usable
	looking map[string]bool          // spares still being checked; a hanging device gets no second check
	// Accesses to the volume in use have been hanging since hungSince (0 if they are not), and last hung at hungAt.
	// resumed is when the last long stall ended.
	hungSince, hungAt, resumed lease.Instant
	// Set on the leader: what prevents a replacement, or "" if there is nothing to report; and each backup's fault
	// according to all nodes' answers, or "" for none. The map is nil if this node is not the leader, or has not asked
	// yet.
	why     string
	answers map[string]string
}

// spareKeeping is the leader loop's state for the volumes, during one term.
type spareKeeping struct {
	busy  bool
	quiet lease.Instant // when the volume in use stopped answering the leader; 0 if it answers
	next  lease.Instant // when to ask again
	used  string        // the volume in use, to which quiet refers
	asked string        // the volumes that the nodes were last asked about
	told  map[string]string
}

// volumesAsked is the result of a round of queries.
type volumesAsked struct {
	led     *Lead
	used    string
	answers map[string]leader.VolumeAnswer
}

// volumeReplaced is the result of a proposal.
type volumeReplaced struct {
	led *Lead
	c   *state.ReplaceVolume
	res state.Result
	err error
}

// noteUse records which of the wanted volumes this node can use. It is called on each pass of keepVoter.
//
// A process that has just started does not count. Until T_host has passed, it assumes that any host named on the volume
// is alive, and on an unwritable volume every process reports that until it claims and exits.
func (sp *Spares) noteUse(want []cluster.Repository, running map[string]*voterRun) {
	now := sp.Now()
	b := sp
	b.mu.Lock()
	defer b.mu.Unlock()
	good, using := map[string]lease.Instant{}, map[string]bool{}
	for _, v := range want {
		var rep *voter.Report
		if run := running[v.UUID]; run != nil && time.Since(run.since) > 2*sp.Params().HostTimeout {
			rep = run.report.Load()
		}
		using[v.UUID] = rep != nil && rep.State != voter.Ended && rep.Text == "" && (rep.State == voter.Running || rep.Host != "")
		good[v.UUID] = b.good[v.UUID]
		if using[v.UUID] || good[v.UUID] == 0 {
			good[v.UUID] = now
		}
	}
	b.good, b.using = good, using
}

// longStall is how long a volume must have hung for its timeout to restart when it answers again. A volume that is
// merely too slow hangs and answers in turn, and must not restart it.
const longStall = 10 * time.Second

// noteAccess records, after each poll of the volume in use, whether it hung.
func (sp *Spares) noteAccess(hung bool) {
	now := sp.Now()
	sp.mu.Lock()
	defer sp.mu.Unlock()
	switch {
	case hung:
		sp.hungSince, sp.hungAt = cmp.Or(sp.hungSince, now), now
	case sp.hungSince != 0:
		if now.Sub(sp.hungSince) >= longStall {
			sp.resumed = now
		}
		sp.hungSince = 0
	}
}

// A volumesQuestion asks a node about the volume in use and its spares; a volumesAnswer is the reply.
type volumesQuestion struct {
	UUID string `json:"uuid"`
}

type volumesAnswer struct {
	UnusableSeconds float64           `json:"unusable_seconds"`
	Stalled         bool              `json:"stalled,omitempty"`
	Why             string            `json:"why,omitempty"`
	Spares          map[string]string `json:"backups"`
}

// serveVolumes answers from this node's own observations. It checks the spares of its own definition, never a path from
// the request.
func (sp *Spares) serveVolumes(ctx context.Context, _ string, q volumesQuestion) (a volumesAnswer, err error) {
	d := sp.View().Definition
	if d == nil {
		return a, errors.New("this node has no cluster definition yet")
	}
	spares := d.SpareRepositories()
	a.Spares = sp.probeSpares(ctx, spares)
	now := sp.Now()
	sp.mu.Lock()
	since, known := sp.good[q.UUID]
	using, stalled := sp.using[q.UUID], sp.hungSince != 0 || sp.hungAt > since
	since = max(since, sp.resumed) // its voter needs a few seconds to start again
	sp.mu.Unlock()
	if !known {
		return a, fmt.Errorf("this node does not use the volume %s", q.UUID)
	}
	if !using {
		a.UnusableSeconds = max(now.Sub(since), time.Millisecond).Seconds()
		a.Why, a.Stalled = sp.volume.repo.lastEnd(q.UUID).Text, stalled
	}
	return a, nil
}

// probeSpares opens and closes each backup, and keeps the results for the status.
func (sp *Spares) probeSpares(ctx context.Context, spares []cluster.Repository) map[string]string {
	b := sp
	found := map[string]string{}
	var mu sync.Mutex
	var all sync.WaitGroup
	for _, v := range spares {
		b.mu.Lock()
		busy := b.looking[v.UUID]
		if b.looking == nil {
			b.looking = map[string]bool{}
		}
		b.looking[v.UUID] = true
		b.mu.Unlock()
		if busy {
			mu.Lock()
			found[v.UUID] = "an earlier check of " + v.Device + " is still running"
			mu.Unlock()
			continue
		}
		done := make(chan error, 1)
		go func() { // opening a file on an unreachable server can hang for ever
			err := sp.volume.openAndClose(v.Device, v.UUID)
			b.mu.Lock()
			delete(b.looking, v.UUID)
			b.mu.Unlock()
			done <- err
		}()
		all.Go(func() {
			wrong := ""
			select {
			case err := <-done:
				if err != nil {
					wrong = phrase.OneLine(err.Error())
				}
			case <-ctx.Done():
				wrong = v.Device + " does not answer"
			case <-time.After(spareLook):
				wrong = v.Device + " does not answer"
			}
			mu.Lock()
			defer mu.Unlock()
			found[v.UUID] = wrong
		})
	}
	all.Wait()
	b.mu.Lock()
	b.looks = found
	b.mu.Unlock()
	return found
}

// Pass asks the nodes about the volumes when that is due. Call it only from the leader's loop goroutine.
func (sp *Spares) Pass(led *Lead, view *state.State, now lease.Instant) {
	d, k := view.Definition, &led.spares
	if d == nil || d.Repository() == nil {
		k.quiet = 0
		sp.say("", nil)
		return
	}
	used := *d.Repository()
	if used.UUID != k.used {
		k.used, k.quiet = used.UUID, 0
	}
	if sp.volume.Alive(member.RepositoryServer(d)) {
		k.quiet = 0
	} else if k.quiet == 0 {
		k.quiet = now
	}
	spares := d.SpareRepositories()
	about := used.UUID
	for _, b := range spares {
		about += " " + b.UUID
	}
	if about != k.asked {
		k.asked, k.next = about, 0
	}
	lost := k.quiet != 0 && now.Sub(k.quiet) >= d.Settings.RepositoryPatience()
	if len(spares) == 0 || !lost {
		// The reason for doing nothing is known without asking any node.
		_, why := leader.VolumeLost(view, k.silence(now), nil)
		sp.say(why, nil)
	}
	if k.busy || len(spares) == 0 || now < k.next && (!lost || k.next.Sub(now) <= sparesSoon) {
		return
	}
	k.busy, k.next = true, now.Add(sparesEvery)
	if lost {
		k.next = now.Add(sparesSoon)
	}
	sp.Go(func(context.Context) {
		ctx, cancel := context.WithTimeout(led.Context, sparesLimit)
		defer cancel()
		answers := sp.queryVolumes(ctx, view, used.UUID)
		sp.OnLoop(func() { sp.gotVolumes(volumesAsked{led, used.UUID, answers}) })
	})
}

// silence returns how long the volume in use has not answered, or 0 if it answers.
func (k *spareKeeping) silence(now lease.Instant) time.Duration {
	if k.quiet == 0 {
		return 0
	}
	return max(now.Sub(k.quiet), time.Nanosecond)
}

// queryVolumes concurrently asks every node that the log does not show as dead or silent.
func (sp *Spares) queryVolumes(ctx context.Context, view *state.State, used string) map[string]leader.VolumeAnswer {
	var nodes []string
	for _, name := range view.Definition.ServingNodes() {
		if n := view.Node(name); n != nil && n.RaftID != "" && n.Dead == nil && n.Lost == nil {
			nodes = append(nodes, name)
		}
	}
	answers, silent := member.AskAll[volumesAnswer](ctx, sp.Member, nodes, rpcVolumes, volumesQuestion{used})
	out := map[string]leader.VolumeAnswer{}
	for name, a := range answers {
		out[name] = leader.VolumeAnswer{Unusable: time.Duration(a.UnusableSeconds * float64(time.Second)), Why: a.Why,
			Stalled: a.Stalled, Spares: a.Spares}
	}
	for name, why := range silent {
		out[name] = leader.VolumeAnswer{Err: phrase.OneLine(why)}
	}
	return out
}

// gotVolumes handles the nodes' answers. Call it only from the loop goroutine.
func (sp *Spares) gotVolumes(e volumesAsked) {
	k := &e.led.spares
	k.busy = false
	view := sp.View()
	if e.led.Context.Err() != nil || view.Definition == nil || view.Definition.Repository() == nil || view.Definition.Repository().UUID != e.used {
		return // the answers are about a volume that is no longer in use
	}
	sp.reportSpares(e.led, view.Definition, e.answers)
	c, why := leader.VolumeLost(view, k.silence(sp.Now()), e.answers)
	sp.say(why, wrongWith(view.Definition, e.answers))
	if c == nil {
		return
	}
	k.busy = true
	sp.Go(func(context.Context) {
		res, err := sp.Commit(e.led.Context, &state.Command{Term: e.led.Number, By: "the cluster", ReplaceVolume: c})
		sp.OnLoop(func() { sp.gotVolumeReplaced(volumeReplaced{e.led, c, res, err}) })
	})
}

func (sp *Spares) gotVolumeReplaced(e volumeReplaced) {
	e.led.spares.busy = false
	switch {
	case e.err != nil:
		sp.Log().Warn("cannot commit that a backup replaces the repository volume; trying again", "error", e.err)
		sp.say("a backup should take its place, but this could not be decided: "+phrase.OneLine(e.err.Error()), nil)
	case e.res.Refused != "":
		sp.Log().Warn("the cluster refused to replace the repository volume by a backup", "why", e.res.Refused)
		sp.say(e.res.Refused, nil)
	default:
		sp.Log().Warn(e.c.Sentence, "event", state.EventRepositoryReplaced)
		sp.say("", nil)
	}
}

// wrongWith returns each backup's fault according to the first node that reports one, or "" for none. A backup that
// some node did not check is omitted, because its state is unknown.
func wrongWith(d *cluster.Definition, answers map[string]leader.VolumeAnswer) map[string]string {
	out := map[string]string{}
	for _, b := range d.SpareRepositories() {
		text, known := "", len(answers) > 0
		for _, node := range slices.Sorted(maps.Keys(answers)) {
			switch what, looked := answers[node].Spares[b.UUID]; {
			case !looked:
				known = false
			case what != "" && text == "":
				text = fmt.Sprintf("node %s cannot use it: %s", node, what)
			}
		}
		if known || text != "" {
			out[b.UUID] = text
		}
	}
	return out
}

// reportSpares records in the history when a backup becomes unusable, and when it returns.
func (sp *Spares) reportSpares(led *Lead, d *cluster.Definition, answers map[string]leader.VolumeAnswer) {
	wrong := wrongWith(d, answers)
	k := &led.spares
	if k.told == nil {
		k.told = map[string]string{}
	}
	for _, b := range d.SpareRepositories() {
		text, known := wrong[b.UUID]
		if !known || (text == "") == (k.told[b.UUID] == "") {
			continue
		}
		k.told[b.UUID] = text
		note := &state.Note{Event: "repository_backup_down", Sentence: fmt.Sprintf("the backup repository %s (%s) could not take the place of the one in use: %s",
			b.Name, b.Device, text)}
		if text == "" {
			note = &state.Note{Event: "repository_backup_up", Sentence: fmt.Sprintf("the backup repository %s (%s) can be used by all nodes again", b.Name, b.Device)}
		}
		sp.Log().Warn(note.Sentence, "event", note.Event)
		sp.Submit(&state.Command{Note: note})
	}
}

// say stores the leader's message about a replacement. If answers is nil, the known state of the spares is kept.
func (sp *Spares) say(why string, answers map[string]string) {
	sp.mu.Lock()
	defer sp.mu.Unlock()
	sp.why = why
	if answers != nil {
		sp.answers = answers
	}
}

// Replacement describes what will happen to a volume in use that does not answer, as far as this node knows.
func (sp *Spares) Replacement(d *cluster.Definition, have bool) string {
	spares := d.SpareRepositories()
	switch {
	case len(spares) == 0:
		return ""
	case !have:
		return fmt.Sprintf("its backup %s cannot take its place, because this node knows of no majority that could decide it", spares[0].Name)
	case sp.Term() != nil:
		sp.mu.Lock()
		defer sp.mu.Unlock()
		return sp.why
	case d.Settings.NoRepositoryReplacement:
		return "it is not replaced automatically, because REPOSITORY_AUTO_REPLACE is false"
	}
	return fmt.Sprintf("a backup takes its place when no node could use it for %v", d.Settings.RepositoryPatience())
}

// Status lists the volumes that are not in use: the spares in their order, then those that were lost.
func (sp *Spares) Status(d *cluster.Definition) []api.Backup {
	if d == nil || len(d.Repositories) < 2 {
		return nil
	}
	leads := sp.Term() != nil
	sp.mu.Lock()
	defer sp.mu.Unlock()
	var out []api.Backup
	for _, b := range d.SpareRepositories() {
		s := api.Backup{Name: b.Name, Device: b.Device, UUID: b.UUID, State: api.BackupUnknown, Sentence: "it has not been checked yet"}
		text, looked := sp.looks[b.UUID]
		who := "this node can use it"
		if text != "" {
			text = "this node cannot use it: " + text
		}
		if all, known := sp.answers[b.UUID]; known && leads {
			text, looked, who = all, true, "all nodes can use it"
		}
		switch {
		case looked && text == "":
			s.State, s.Sentence = api.BackupUsable, who
		case looked:
			s.State, s.Sentence = api.BackupUnusable, text
		}
		out = append(out, s)
	}
	for i := range d.Repositories {
		if r := &d.Repositories[i]; d.RepositoryState(r) == cluster.RepositoryLost {
			out = append(out, api.Backup{Name: r.Name, Device: r.Device, UUID: r.UUID, State: api.BackupLost, Sentence: "another volume has taken its place, and nothing " +
				"uses it: format it again (clmgr format repository " + r.Name + "), use it again (clmgr replace repository " + r.Name + "), or delete it"})
		}
	}
	return out
}
