package consensus

import (
	"errors"
	"time"
)

// When the repository voter's host dies, the survivor may stand for election a moment before the voter runs on it. Raft
// asks each voter once, and a candidate ignores the order to stand, so a whole election timeout would pass. Therefore the question to
// that voter stays open, and that order repeats it. To the voter that is a message which the network has delayed or
// duplicated, which raft tolerates. No rule of the election changes.

// canvass asks a server for its vote or pre-vote.
func canvass[R any](t *transport, server string, resp *R, ask func(*R) error) error {
	n := t.node
	if n == nil || !n.cfg.Costly(server) {
		return askPastDeadStreams(resp, ask)
	}
	type answer struct {
		resp R
		err  error
	}
	answers, done := make(chan answer), make(chan struct{})
	defer close(done)
	over := time.NewTimer(2 * n.cfg.allow(n.cfg.Params.RaftElection, 1, server)) // raft's longest wait
	defer over.Stop()
	var hurried <-chan struct{}
	open := 0
	begin := func() {
		hurried, open = t.nextHurry(), open+1
		go func() { // like raft's own requests, it ends with the transport or with its timeout
			var a answer
			a.err = askPastDeadStreams(&a.resp, ask)
			select {
			case answers <- a:
			case <-done:
			}
		}()
	}
	var failed error
	for late := false; !late || open > 0; {
		if hurried == nil && !late {
			begin()
		}
		select {
		case a := <-answers:
			if open, failed = open-1, a.err; failed == nil {
				*resp = a.resp
				return nil
			}
		case <-hurried:
			hurried = nil
		case <-over.C:
			late, hurried = true, nil
		case <-n.ctx.Done():
			return ErrClosed
		}
	}
	return failed
}

// askPastDeadStreams repeats a question that fails at once. Raft keeps idle streams, and learns only by using one that
// its server has moved or restarted. Each would cost a whole election.
func askPastDeadStreams[R any](resp *R, ask func(*R) error) error {
	began := time.Now()
	for kept := transportPool; ; kept-- {
		if err := ask(resp); err == nil || kept == 0 || errors.Is(err, errDial) || time.Since(began) > transportTimeout/2 {
			return err
		}
	}
}

// nextHurry returns a channel that the next hurry closes.
func (t *transport) nextHurry() <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.hurried == nil {
		t.hurried = make(chan struct{})
	}
	return t.hurried
}

func (t *transport) askAgain() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.hurried != nil {
		close(t.hurried)
		t.hurried = nil
	}
}
