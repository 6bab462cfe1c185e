package repodisk

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/detector"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/quorum/repository"
)

// Lease requests, grants, reports and poison by the mailbox of the repository volume, for a node that the networks do
// not reach (attack B2). The mailbox is a slower way for the same messages and changes none of their rules;
// pkg/daemon/membership/repodisk/doc.go says why that cannot give a group two owners. What is special to it:
//
//   - mail stays where it is until it is replaced, so each letter names its subject, and its reader must be able to do without its
//     being new: a request by its nonce, a grant by the nonce that it answers, a report by incarnation, group and generation;
//   - a grant by mail gives nothing new, and is given only to a node that the log calls silent and the detector isolated. It renews
//     the lease while the node tolerates the cut (cut.go), and makes it stop its groups after that.

// askedByMail is the deadman's newest request that was also sent by mail.
type askedByMail struct {
	nonce lease.Nonce
	take  func(*lease.Grant) // gives the deadman the grant
}

// mailReport carries a report. ID matches an answer to it.
type mailReport struct {
	ID      string          `json:"id"`
	Command json.RawMessage `json:"command"`
	Meaning string          `json:"meaning,omitempty"` // of an account (account.go)
}

// A mailAnswer is the outcome of a report.
type mailAnswer struct {
	ID    string             `json:"id"`
	Reply member.ReportReply `json:"reply"`
}

// A poisonLetter tells a node that the cluster has proven its incarnation dead.
type poisonLetter struct {
	Node        string `json:"node"`
	Incarnation uint64 `json:"incarnation"`
	Boot        string `json:"boot"` // boot and life
	Why         string `json:"why"`
}

// poisoned is a poison letter, on its way to the loop.
type poisoned struct {
	from string
	poisonLetter
}

// The subjects of letters.
const (
	subjectRequest = "1 request"
	subjectGrant   = "1 grant"
	subjectPoison  = "0 poison"
	subjectReport  = "2 report "
	subjectAnswer  = "2 answer"
)

// cutOff reports whether no grant has come over the networks for longer than a healthy cluster ever takes. A leader
// grants its own lease, so a leader that is cut off counts too, as soon as no majority confirms its term. It is safe
// for concurrent use.
func (vo *Volume) cutOff() bool {
	p := vo.Params()
	return vo.Now().Sub(lease.Instant(vo.disk.lastNet.Load())) > p.Renew+p.Silence/2
}

// mailLeader returns the node that claims leadership on the volume in the highest term, or "" if none does. This is
// only a hint: that node's grants rely on the round that confirms its term.
func (vo *Volume) mailLeader() string {
	now, limit := vo.Now(), 2*vo.Params().Silence
	vo.disk.mu.Lock()
	defer vo.disk.mu.Unlock()
	best := ""
	for _, node := range slices.Sorted(maps.Keys(vo.disk.beats)) {
		b := vo.disk.beats[node]
		if b.beat.Leads > 0 && now.Sub(b.at) < limit && (best == "" || b.beat.Leads > vo.disk.beats[best].beat.Leads) {
			best = node
		}
	}
	return best
}

// The cut-off node's side.

// mayLead reports whether this node leads, and the volume shows no later term. A deposed leader can wait long for the
// networks to tell it, if lost packets have made them look slow.
func (vo *Volume) mayLead() bool {
	own := vo.Term()
	if own == nil {
		return false
	}
	other, seen := vo.disk.beatOf(vo.mailLeader())
	return !seen || other.beat.Leads <= own.Number
}

// AskByMail also sends the request by mail if this node is cut off, and reports whether it did. The request continues
// over the networks, and the first grant counts.
func (vo *Volume) AskByMail(req lease.Request, take func(*lease.Grant)) bool {
	if !vo.cutOff() || vo.mayLead() {
		return false
	}
	to := vo.mailLeader()
	if to == "" {
		return false
	}
	body, err := json.Marshal(req)
	if err != nil {
		return false
	}
	vo.disk.mu.Lock()
	vo.disk.asked = &askedByMail{req.Nonce, take}
	vo.disk.mu.Unlock()
	vo.disk.out.put(to, subjectRequest, repository.Letter{Kind: repository.LetterRequest, Body: body})
	return true
}

// Detour sends a report by mail if no network can carry it to the leader.
func (vo *Volume) Detour(ctx context.Context, c *state.Command) (r state.Result, taken bool, err error) {
	switch {
	case c.Account != nil && c.Account.Era != vo.View().Era && !vo.sendsByMail():
		return r, true, errOtherEra
	case c.Report == nil && c.Account == nil, !vo.sendsByMail():
		return r, false, nil
	case c.Account != nil:
		r, err = vo.reportByMail(ctx, c, "", member.NewID())
	default:
		r, err = vo.reportByMail(ctx, vo.cut.withEvidence(c), c.Report.Group, fmt.Sprintf("%s/%d/%s", c.Report.Group, c.Report.Generation, c.Report.Outcome))
	}
	return r, true, err
}

// reportByMail sends a report by mail and waits for the leader's answer until ctx is done. The tombstone that backs a
// report of a release is on this node's disk before the report is made. group is empty for an account.
func (vo *Volume) reportByMail(ctx context.Context, c *state.Command, group, id string) (state.Result, error) {
	to := vo.mailLeader()
	if to == "" {
		return state.Result{}, member.ErrNoLeader
	}
	b, err := c.Encode()
	if err != nil {
		return state.Result{}, err
	}
	r := mailReport{ID: id, Command: b}
	if c.Account != nil {
		r.Meaning = meaningOf(vo.View().Definition, c.Account)
	}
	body, err := json.Marshal(r)
	if err != nil {
		return state.Result{}, err
	}
	answer := make(chan mailAnswer, 1)
	vo.disk.mu.Lock()
	vo.disk.waiting[id] = answer
	vo.disk.mu.Unlock()
	vo.disk.out.put(to, subjectReport+group, repository.Letter{Kind: repository.LetterReport, Body: body})
	defer func() {
		vo.disk.mu.Lock()
		if vo.disk.waiting[id] == answer {
			delete(vo.disk.waiting, id)
		}
		vo.disk.mu.Unlock()
		vo.disk.out.drop(to, subjectReport+group)
	}()
	select {
	case a := <-answer:
		if a.Reply.Error != "" {
			return state.Result{}, errors.New(a.Reply.Error)
		}
		return a.Reply.Result, nil
	case <-ctx.Done():
		return state.Result{}, fmt.Errorf("node %s has not answered by the repository volume: %w", to, context.Cause(ctx))
	}
}

// gotLetter handles a letter. It is called from the disk goroutine, so work that may block runs in another.
func (vo *Volume) gotLetter(ctx context.Context, from string, l repository.Letter) {
	switch l.Kind {
	case repository.LetterRequest:
		vo.Go(func(context.Context) { vo.serveMailRequest(ctx, from, l.Body) })
	case repository.LetterReport:
		vo.Go(func(context.Context) { vo.serveMailReport(ctx, from, l.Body) })
	case repository.LetterGrant:
		vo.takeMailGrant(from, l.Body)
	case repository.LetterAnswer:
		vo.takeMailAnswer(l.Body)
	case repository.LetterPoison:
		var p poisonLetter
		if json.Unmarshal(l.Body, &p) == nil {
			vo.OnLoop(func() { vo.gotPoison(poisoned{from, p}) })
		}
	}
}

// takeMailGrant passes a grant to the deadman that drew its nonce. The deadman discards it if it is older than A.
func (vo *Volume) takeMailGrant(from string, body []byte) {
	var g lease.Grant
	if json.Unmarshal(body, &g) != nil {
		return
	}
	vo.disk.mu.Lock()
	a := vo.disk.asked
	if a != nil && a.nonce == g.Nonce {
		vo.disk.asked = nil
	}
	vo.disk.mu.Unlock()
	if a == nil || a.nonce != g.Nonce || g.Leader != from || !g.Isolated {
		return // it answers an older request, or is the wrong kind of grant
	}
	g.RenewsOnly = vo.cut.tolerates
	vo.Go(func(context.Context) { a.take(&g) })
}

func (vo *Volume) takeMailAnswer(body []byte) {
	var list []mailAnswer
	if json.Unmarshal(body, &list) != nil {
		return
	}
	vo.disk.mu.Lock()
	defer vo.disk.mu.Unlock()
	for _, a := range list {
		if c := vo.disk.waiting[a.ID]; c != nil {
			delete(vo.disk.waiting, a.ID)
			c <- a
		}
	}
}

// gotPoison resets this node if the letter is about the incarnation that runs here. Mail is never removed, so a letter
// to an earlier boot, or to an earlier life of this boot, is read again by its successors.
func (vo *Volume) gotPoison(p poisoned) {
	own := vo.Shared.Incarnation
	if p.Node != vo.Name() || p.Boot != vo.BootKey() || p.Incarnation == 0 || p.Incarnation != own {
		vo.Log().Debug("poison for another incarnation is left alone", "from", p.from, "incarnation", p.Incarnation, "own", own)
		return
	}
	vo.Shared.Poison = fmt.Sprintf("node %s reports on the repository volume that incarnation %d is dead: %s", p.from, p.Incarnation, p.Why)
	vo.ObeyPoison()
}

// ObeyPoison resets this node if it was told to, and repeats that until it happens. It does nothing once it has seen
// that nothing runs here any more: the node then released in time, and the heartbeat that caused the poison was older
// than that.
func (vo *Volume) ObeyPoison() {
	if vo.Shared.Poison != "" && vo.needs.Holder.MayRun() {
		vo.needs.Watchdog.Reset(vo.Shared.Poison)
	}
}

// sendsByMail reports whether this node's reports should go by mail, because neither grants nor the leader's log reach
// it over any network.
func (vo *Volume) sendsByMail() bool {
	if !vo.cutOff() || vo.mayLead() || vo.mailLeader() == "" {
		return false
	}
	ago, ok := vo.LastContact()
	return !ok || vo.Term() != nil || ago > vo.Params().Silence/2
}

// The leader's side.

// serveMailRequest answers a lease request that came by mail. The round starts after the letter was read, and therefore
// after it arrived.
func (vo *Volume) serveMailRequest(ctx context.Context, from string, body []byte) {
	var req lease.Request
	if json.Unmarshal(body, &req) != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, vo.Params().MaxAge)
	defer cancel()
	answer := vo.needs.Granter.GrantByMail(ctx, from, req)
	grant, why := answer.Grant, answer.Wait+answer.Dead+answer.Leader
	if grant == nil {
		vo.Log().Debug("no grant by mail", "node", from, "why", why)
		return
	}
	out, err := json.Marshal(grant)
	if err != nil {
		return
	}
	vo.disk.out.put(from, subjectGrant, repository.Letter{Kind: repository.LetterGrant, Body: out})
}

// mailReportLimit bounds the commit of one report.
const mailReportLimit = 2 * time.Second

// serveMailReport commits a report only if it is a node's report about its own group, or its account.
func (vo *Volume) serveMailReport(ctx context.Context, from string, body []byte) {
	var r mailReport
	if json.Unmarshal(body, &r) != nil || vo.Term() == nil {
		return
	}
	c, err := state.DecodeCommand(r.Command)
	if err != nil || (c.Report == nil || c.Report.Node != from) && (c.Account == nil || c.Account.Node != from) {
		vo.Log().Warn("a report by mail is left alone", "node", from, "error", err)
		return
	}
	reply := member.ReportReply{}
	if view := vo.View(); (c.Account == nil || understood(view, c.Account, r.Meaning)) && isNews(view, c) {
		vo.awaitSilence(ctx, from)
		ctx, cancel := context.WithTimeout(ctx, mailReportLimit)
		defer cancel()
		c.By = from
		if reply.Result, err = vo.Commit(ctx, c); err != nil {
			return // not answered: the node repeats it
		}
	} // otherwise the letter is old, and the log has the report already or never will
	vo.disk.mu.Lock()
	list := append(vo.disk.answers[from], mailAnswer{r.ID, reply})
	vo.disk.answers[from] = list[max(0, len(list)-maxMailAnswers):]
	out, err := json.Marshal(vo.disk.answers[from])
	vo.disk.mu.Unlock()
	if err == nil {
		vo.disk.out.put(from, subjectAnswer, repository.Letter{Kind: repository.LetterAnswer, Body: out})
	}
}

// isNews reports whether a report or an account can still change the log.
func isNews(view *state.State, c *state.Command) bool {
	if c.Account != nil {
		return view.Learns(c.Account)
	}
	i := view.Instance(c.Report.Group, c.Report.Node)
	return i.Held && i.Generation == c.Report.Generation && i.Incarnation == c.Report.Incarnation
}

// awaitSilence waits briefly until the log shows the sender of a report as silent. If only the path towards a node is
// cut, it is still heard for a while, and its lease may run out first. A release that arrived before that fact would
// keep the operator's placement there, and the group would move back when the network heals.
func (vo *Volume) awaitSilence(ctx context.Context, node string) {
	ctx, cancel := context.WithTimeout(ctx, 2*vo.Params().Silence)
	defer cancel()
	for {
		news := vo.News()
		if n := vo.View().Node(node); n == nil || n.Lost != nil || n.Dead != nil {
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-news:
		}
	}
}

// maxMailAnswers is how many answers to one node are kept in its mail. Older ones have been read, or their reports are
// repeated.
const maxMailAnswers = 8

// isolated reports whether the node may get grants by mail: the log shows it silent, so it is given nothing new, and
// its heartbeat on the volume is its only sign of life.
func (vo *Volume) isolated(view *state.State, node string) bool {
	n := view.Node(node)
	if n == nil || n.Lost == nil || n.Dead != nil {
		return false
	}
	alone := false
	vo.Detector(func(d *detector.Detector) { alone = d.Verdict(node, vo.Now()) == detector.Isolated })
	return alone
}

// poison tells a node to reset itself if its incarnation is proven dead but still claims, on the volume, to hold
// something that the proof has freed. Safety does not depend on the letter being read.
func (vo *Volume) poison(node string, n *state.Node, b repository.Beat) {
	if vo.Term() == nil || n.Dead == nil || n.Incarnation != b.Incarnation {
		return
	}
	freed := b.HeldMore > 0
	for _, h := range b.Held { // groups that the log still gives it (UNMANAGED, if the proof does not end that) may keep running
		i := vo.View().Instance(h.Group, node)
		freed = freed || !i.Held || i.Incarnation != n.Incarnation
	}
	if !freed {
		return
	}
	body, err := json.Marshal(poisonLetter{Node: node, Incarnation: n.Incarnation, Boot: b.Boot, Why: n.Dead.Sentence})
	if err != nil {
		return
	}
	key := lease.Subject{Node: node, Incarnation: n.Incarnation}
	if vo.disk.poisoned[key] {
		return
	}
	vo.disk.poisoned[key] = true
	vo.Log().Warn("a node that was declared dead still reports on the volume that it holds groups; telling it to reset", "node", node, "incarnation", n.Incarnation)
	vo.disk.out.put(node, subjectPoison, repository.Letter{Kind: repository.LetterPoison, Body: body})
}

// ForMail restricts a grant for delivery by mail: everything that it lists may only be stopped. It returns false if the
// node must not get one.
func (vo *Volume) ForMail(view *state.State, g *lease.Grant) bool {
	if !vo.isolated(view, g.Node) {
		return false
	}
	g.Isolated, g.Next = true, 0
	if view.Node(g.Node).Unaccounted != nil {
		g.Account = view.Era
	}
	for i := range g.Hold {
		g.Hold[i].Releasing = true
	}
	return true
}
