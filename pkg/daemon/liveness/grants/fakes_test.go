package grants

import (
	"context"
	"sync/atomic"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// fakeLoop is alive unless it is stuck.
type fakeLoop struct{ stuck bool }

func (l *fakeLoop) Alive() bool { return !l.stuck }

type fakeAddresses []string

func (a fakeAddresses) Members() []string { return a }

// fakeVolume marks grants for delivery by mail unless it refuses them, and answers requests if it delivers.
type fakeVolume struct{ refuses, delivers bool }

func (v fakeVolume) ForMail(_ *state.State, g *lease.Grant) bool {
	g.Isolated = true
	return !v.refuses
}

func (v fakeVolume) AskByMail(req lease.Request, take func(*lease.Grant)) bool {
	if v.delivers {
		go take(&lease.Grant{Nonce: req.Nonce, Node: req.Node})
	}
	return v.delivers
}

type granterFunc func(lease.Request) Answer

func (f granterFunc) Grant(_ context.Context, _ string, req lease.Request) Answer { return f(req) }

// outcomes counts the outcomes of requests.
type outcomes struct{ taken, refused, dead, unknown atomic.Int64 }

func (o *outcomes) Taken(*lease.Grant, lease.Instant, lease.Instant) { o.taken.Add(1) }
func (o *outcomes) Refused()                                         { o.refused.Add(1) }
func (o *outcomes) Dead(uint64, string)                              { o.dead.Add(1) }
func (o *outcomes) Unknown()                                         { o.unknown.Add(1) }
