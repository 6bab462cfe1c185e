package sim

import (
	"fmt"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// Introduction of a boot (pkg/daemon/liveness/boot).

type helloReply struct {
	leader   string
	nonce    string
	replaces uint64
	known    bool
	def      *cluster.Definition
	gens     map[string]uint64
}

type bootRequest struct {
	nonce, bootID, life, reset string
	replaces                   uint64
	allStopped, anew           bool
}

type bootReply struct{ leader, refused string }

func (a *agent) beginIntroduction() {
	now := a.now()
	if a.introducing || now < a.retryAt {
		return
	}
	a.introducing = true
	a.introduce(func(ok bool) {
		a.mail(func() {
			a.introducing = false
			a.retryAt = a.now().Add(100 * time.Millisecond)
			if !ok {
				return
			}
			a.unknown = false
			if a.dm != nil {
				a.urgent = true
				a.dm.renew()
			}
		})
	})
}

func (a *agent) introduce(done func(bool)) {
	to := a.s.leader
	if to == "" {
		a.w.post(a.p, a.w.soon(), "no leader", func() { done(false) })
		return
	}
	boot, life, anew := a.m.bootID, a.life, a.knowsBetter()
	reset := ""
	if a.n.remembers {
		reset = a.n.resetWhy
	}
	call(a, to, "hello", 5*time.Second, func(dst *agent, reply func(helloReply)) { reply(dst.hello(a.name, boot, life)) },
		func(h helloReply, ok bool) {
			switch {
			case !ok || h.leader != "" || h.def == nil:
				done(false)
				return
			case h.known:
				done(true)
				return
			}
			a.stopEverything(h.def, h.gens, func(stopped bool) {
				req := bootRequest{nonce: h.nonce, bootID: boot, life: life, reset: reset, replaces: h.replaces, allStopped: stopped, anew: anew}
				a.w.trap(a.n, "boot")
				call(a, to, "boot", 5*time.Second, func(dst *agent, reply func(bootReply)) { dst.boot(a.name, req, reply) },
					func(b bootReply, ok bool) { done(ok && b.leader == "" && b.refused == "") })
			})
		})
}

func (a *agent) hello(from, boot, life string) helloReply {
	l := a.leading()
	if l == nil || !l.book.Ready() {
		return helloReply{leader: "?"}
	}
	v := a.view()
	h := helloReply{def: v.Definition, gens: map[string]uint64{}}
	for name, g := range v.Groups {
		h.gens[name] = g.Generation
	}
	if n := v.Node(from); n != nil {
		h.replaces = n.Incarnation
		h.known = n.Incarnation > 0 && n.BootID == boot && n.Life == life
	}
	a.w.spawned++
	h.nonce = fmt.Sprint("nonce", a.w.spawned)
	l.nonces[from] = h.nonce
	return h
}

func (a *agent) boot(from string, req bootRequest, reply func(bootReply)) {
	l := a.leading()
	if l == nil {
		reply(bootReply{leader: "?"})
		return
	}
	ok := req.nonce != "" && l.nonces[from] == req.nonce
	delete(l.nonces, from)
	if !ok && !a.w.bug.is(BugStaleNonce) {
		reply(bootReply{refused: "the boot message answers no current question of the leader"})
		return
	}
	a.commit(&state.Command{By: from, NodeBoot: &state.NodeBoot{Node: from, BootID: req.bootID, Life: req.life, Replaces: req.replaces,
		AllStopped: req.allStopped, Anew: req.anew, Reset: req.reset, Format: state.Format, Version: "sim"}}, func(r state.Result, err error) {
		switch {
		case err != nil:
			reply(bootReply{leader: "?"})
		default:
			reply(bootReply{refused: r.Refused})
		}
	})
}

// Facts about the node that no safety decision depends on.
