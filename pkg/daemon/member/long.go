package member

import (
	"context"
	"encoding/json"
	"errors"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/quorum/peer"
)

// A call ends with its connection, which is dropped after a second of silence. Work that takes minutes must survive
// that, so it runs independently and the caller polls for its result.

const (
	longPoll  = 2 * time.Second // how long one poll waits for the result
	longGrace = time.Minute     // how long each side continues without the other
)

type longQuestion struct {
	ID    string          `json:"id"`
	Begin json.RawMessage `json:"begin,omitempty"` // the request itself, until the node has confirmed it
	Stop  bool            `json:"stop,omitempty"`
}

type longAnswer[A any] struct {
	Done   bool `json:"done,omitempty"`
	Result A    `json:"result,omitzero"`
}

// longWork is the work for one request. Its result may be read once done is closed.
type longWork[A any] struct {
	stop      context.CancelFunc
	abandoned *time.Timer
	done      chan struct{}
	result    A
	err       error
}

// A longServer holds the work of one method, by the callers' ids.
type longServer[Q, A any] struct {
	*Member
	do   func(ctx context.Context, from string, q Q) (A, error)
	lock sync.Mutex
	all  map[string]*longWork[A]
}

// ServeLong is the counterpart of Serve for AskLong. The context of f is cancelled when the caller gives up, or has not
// polled for a minute.
func ServeLong[Q, A any](m *Member, method string, f func(ctx context.Context, from string, q Q) (A, error)) {
	s := &longServer[Q, A]{Member: m, do: f, all: map[string]*longWork[A]{}}
	Serve(m, method, s.answer)
}

func (s *longServer[Q, A]) answer(ctx context.Context, from string, q longQuestion) (longAnswer[A], error) {
	w, err := s.workFor(from, q)
	if err != nil {
		return longAnswer[A]{}, err
	}
	if q.Stop {
		w.stop()
	}
	select {
	case <-w.done:
		return longAnswer[A]{true, w.result}, w.err
	case <-ctx.Done():
	case <-time.After(longPoll):
	}
	return longAnswer[A]{}, nil
}

// workFor finds the work for a request, or starts it.
func (s *longServer[Q, A]) workFor(from string, q longQuestion) (*longWork[A], error) {
	s.lock.Lock()
	defer s.lock.Unlock()
	if w := s.all[q.ID]; w != nil {
		w.abandoned.Reset(longGrace)
		return w, nil
	}
	if q.Begin == nil || s.Context().Err() != nil {
		return nil, errors.New("the work was broken off, because the daemon ended or was not reached; try again")
	}
	var asked Q
	if err := json.Unmarshal(q.Begin, &asked); err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(s.Context())
	w := &longWork[A]{stop: stop, done: make(chan struct{})}
	w.abandoned = time.AfterFunc(longGrace, func() {
		stop()
		s.lock.Lock()
		defer s.lock.Unlock()
		delete(s.all, q.ID)
	})
	s.all[q.ID] = w
	s.Go(func(context.Context) {
		defer close(w.done)
		defer s.Recover() // before done is closed, so that no caller mistakes the empty result for success
		w.result, w.err = s.do(ctx, from, asked)
	})
	return w, nil
}

// AskLong is like Ask, for long-running work. A lost connection neither cancels nor restarts the work.
func AskLong[A any](ctx context.Context, m *Member, node, method string, question any) (result A, err error) {
	q := longQuestion{ID: NewID()}
	if q.Begin, err = json.Marshal(question); err != nil {
		return result, err
	}
	ask := func(ctx context.Context, q longQuestion) (longAnswer[A], error) {
		ctx, cancel := context.WithTimeout(ctx, 3*longPoll)
		defer cancel()
		return Ask[longAnswer[A]](ctx, m, node, method, q)
	}
	for heard, first := time.Now(), true; ctx.Err() == nil; first = false {
		a, err := ask(ctx, q)
		var refusal *peer.RemoteError
		switch {
		case a.Done:
			return a.Result, nil
		case err == nil:
			q.Begin, heard = nil, time.Now()
		case errors.As(err, &refusal), errors.Is(err, peer.ErrUnknownMethod), first && errors.Is(err, peer.ErrUnreachable),
			time.Since(heard) > longGrace-4*longPoll: // give up before the node forgets the work
			return result, err
		default:
			time.Sleep(longPoll / 10)
		}
	}
	_, _ = ask(context.WithoutCancel(ctx), longQuestion{ID: q.ID, Stop: true}) // otherwise it stops after longGrace
	return result, context.Cause(ctx)
}
