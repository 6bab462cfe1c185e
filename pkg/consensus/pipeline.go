package consensus

import (
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/hashicorp/raft"
)

// A pipeline wraps raft's so that we can close it while raft is using it. Raft stops reading answers at the first that
// fails or deposes it, while its sender may be blocked on the full pipeline. Raft v1.8.0 never unblocks that sender: the
// follower gets no more entries in this term, and the shutdown waits for ever.
type pipeline struct {
	raft.AppendPipeline
	of      *transport
	to      raft.ServerID
	answers chan raft.AppendFuture
	closed  chan struct{}
	once    sync.Once
}

// AppendEntriesPipeline opens a pipeline to a follower.
func (t *transport) AppendEntriesPipeline(id raft.ServerID, to raft.ServerAddress) (raft.AppendPipeline, error) {
	if t.byCall(id) {
		return nil, raft.ErrPipelineReplicationNotSupported
	}
	inner, err := t.large.AppendEntriesPipeline(id, to)
	if err != nil {
		return nil, err
	}
	p := &pipeline{AppendPipeline: inner, of: t, to: id, answers: make(chan raft.AppendFuture), closed: make(chan struct{})}
	go p.relay()
	t.mu.Lock()
	over := t.over
	t.pipes[p] = struct{}{}
	t.mu.Unlock()
	if over {
		return nil, errors.Join(raft.ErrTransportShutdown, p.Close())
	}
	return p, nil
}

func (p *pipeline) Consumer() <-chan raft.AppendFuture { return p.answers }

// relay passes the answers on to raft, and shuts the pipeline after the last one that raft will read.
func (p *pipeline) relay() {
	for {
		var answer raft.AppendFuture
		select {
		case answer = <-p.AppendPipeline.Consumer():
		case <-p.closed:
			return
		}
		last := !answer.Response().Success || answer.Response().Term > answer.Request().Term
		select {
		case p.answers <- answer:
		case <-p.closed:
			return
		}
		if last {
			_ = p.shut() // its user will see that it is closed
			return
		}
	}
}

// shut releases the sender and the relay.
func (p *pipeline) shut() error {
	p.once.Do(func() { close(p.closed) })
	return p.AppendPipeline.Close()
}

func (p *pipeline) Close() error {
	p.of.mu.Lock()
	delete(p.of.pipes, p)
	p.of.mu.Unlock()
	if p.of.broken != nil {
		p.of.broken()
	}
	return p.shut()
}

// closePipelines makes raft send its entries to the follower one message at a time.
func (t *transport) closePipelines(to raft.ServerID) {
	t.mu.Lock()
	pipes := slices.DeleteFunc(slices.Collect(maps.Keys(t.pipes)), func(p *pipeline) bool { return p.to != to })
	t.mu.Unlock()
	for _, p := range pipes {
		_ = p.Close() // its user will see that it is closed
	}
}
