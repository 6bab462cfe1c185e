package webconsole

import (
	"context"
	"errors"
	"hash/maphash"
	"net"
	"net/http"
	"time"
)

const (
	laneWait    = 15 * time.Second // for a turn and the cluster's answer
	lanePenalty = 500 * time.Millisecond
)

var errCrowded = errors.New("too many browsers are trying to log in")

// lanes bound the calls that strangers can cause at the nodes. Each address always waits in the same lane, so that one
// machine cannot block them all.
type lanes struct {
	seed  maphash.Seed
	turns [8]chan struct{}
}

func newLanes() *lanes {
	l := &lanes{seed: maphash.MakeSeed()}
	for i := range l.turns {
		l.turns[i] = make(chan struct{}, 1)
	}
	return l
}

// ask makes a call when it is the request's turn. After a failure the lane stays closed for a moment.
func (l *lanes) ask(r *http.Request, call func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(r.Context(), laneWait)
	defer cancel()
	host, _, _ := net.SplitHostPort(r.RemoteAddr)
	turn := l.turns[maphash.String(l.seed, host)%uint64(len(l.turns))]
	select {
	case turn <- struct{}{}:
	case <-ctx.Done():
		return errCrowded
	}
	if err := call(ctx); err != nil {
		time.AfterFunc(lanePenalty, func() { <-turn })
		return err
	}
	<-turn
	return nil
}
