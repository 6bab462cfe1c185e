package outpost

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/nim"
)

const (
	maxRequests = 128            // concurrent requests from peers
	workLimit   = 12 * time.Hour // bounds the wait for a client that never becomes ready
)

// errStranger is the only error that a caller without a valid key or token sees. The reason goes to the log.
var errStranger = errors.New("the outpost does not know this machine: its token was used or has expired, or the " +
	"peer was deleted. On the NIM master, run clmgr add nim_peer. Then run clmgr join nim_outpost here")

type server struct {
	dir   Dir
	nim   nim.Options
	log   *slog.Logger
	alone sync.Mutex

	strangers *strangers
	places    chan struct{}
}

// Serve answers peers until the context is done. It then interrupts running operations and waits for them.
func Serve(ctx context.Context, l net.Listener, dir Dir, o nim.Options, log *slog.Logger) error {
	defer l.Close()
	k, err := dir.ownKey()
	if err != nil {
		return err
	}
	config, _, err := k.config()
	if err != nil {
		return fmt.Errorf("%s: %w", dir.path("key"), err)
	}
	s := &server{dir: dir, nim: o, log: log, strangers: newStrangers(), places: make(chan struct{}, maxRequests)}
	var running sync.WaitGroup
	defer running.Wait()
	defer context.AfterFunc(ctx, func() { l.Close() })()
	log.Info("the outpost listens", "address", l.Addr().String())
	for {
		c, err := l.Accept()
		if err != nil && ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return err
		}
		s.strangers.enter(c)
		running.Go(func() { s.serve(ctx, tls.Server(c, config)) })
	}
}

// serve continues if the peer disconnects, because a broken connection must not leave a machine half updated.
func (s *server) serve(ctx context.Context, c *tls.Conn) {
	defer c.Close()
	defer s.strangers.leave(c.NetConn())
	log := s.log.With("from", c.RemoteAddr().String())
	send := func(a answer) {
		c.SetWriteDeadline(time.Now().Add(talkLimit))
		_ = json.NewEncoder(c).Encode(a) // the log has the result
	}
	c.SetDeadline(time.Now().Add(talkLimit))
	var q request
	if err := json.NewDecoder(io.LimitReader(c, maxRequest)).Decode(&q); err != nil {
		log.Debug("no request", "error", err)
		return
	}
	peer, err := s.dir.admit(&q, pinOf(c.ConnectionState()), time.Now())
	if err != nil {
		s.strangers.refused(log, err)
		send(answer{Failure: failureOf(errStranger)})
		return
	}
	s.strangers.leave(c.NetConn())
	select {
	case s.places <- struct{}{}:
		defer func() { <-s.places }()
	default:
		send(answer{Failure: failureOf(&failure{kindInUse, "the outpost has too many requests at once. Try again later"})})
		return
	}
	log = log.With("peer", peer.Name, "operation", q.Operation)
	log.Info("asked", "arguments", string(q.Arguments))
	o := s.nim
	o.Tell = func(text string) { send(answer{Progress: text}) }
	result, err := s.run(ctx, judge{peer, nim.New(o)}, &q)
	if err != nil {
		log.Warn("failed", "error", err)
		send(answer{Failure: failureOf(err)})
		return
	}
	log.Info("done")
	send(answer{Result: result})
}

func (s *server) run(ctx context.Context, j judge, q *request) ([]byte, error) {
	op, known := operations[q.Operation]
	if !known {
		return nil, bad("the outpost has no operation %.80q. %s", q.Operation, sameVersion)
	}
	if op.alone {
		if !s.alone.TryLock() {
			return nil, &failure{kindInUse, "the outpost is changing another object. Try again when that has ended"}
		}
		defer s.alone.Unlock()
	}
	ctx, cancel := context.WithTimeout(ctx, workLimit)
	defer cancel()
	result, err := op.run(ctx, j, q.Arguments)
	if err != nil {
		return nil, err
	}
	return json.Marshal(result)
}
