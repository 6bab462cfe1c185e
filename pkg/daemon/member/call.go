package member

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/quorum/peer"
)

// A handler answers one method.
type handler struct {
	serve  peer.Handler
	inline bool
}

func (h handler) register(links Links, method string) {
	if h.inline {
		links.HandleInline(method, h.serve)
		return
	}
	links.Handle(method, h.serve)
}

// Serve answers other nodes' calls with f, as soon as the log is open. The request and the answer are JSON, except that
// a []byte is passed unchanged. Method names and their JSON must stay compatible with older and newer daemons.
func Serve[Q, A any](m *Member, method string, f func(ctx context.Context, from string, q Q) (A, error)) {
	m.Serve(method, false, handlerOf(method, f))
}

// ServeInline is like Serve, for a function that never blocks. It runs in the goroutine that read the call, before the
// next call is read.
func ServeInline[Q, A any](m *Member, method string, f func(ctx context.Context, from string, q Q) (A, error)) {
	m.Serve(method, true, handlerOf(method, f))
}

// Serve registers a handler that reads and writes bytes.
func (m *Member) Serve(method string, inline bool, f peer.Handler) {
	m.mu.Lock()
	defer m.mu.Unlock()
	h := handler{f, inline}
	if m.guard != nil {
		h = handler{serve: func(ctx context.Context, from string, body []byte) ([]byte, error) {
			body = bytes.Clone(body) // f may outlive the call
			return Guard(ctx, m, func(ctx context.Context) ([]byte, error) { return f(ctx, from, body) })
		}}
	}
	m.handlers[method] = h
	if o := m.open.Load(); o != nil {
		h.register(o.links, method)
	}
}

func handlerOf[Q, A any](method string, f func(ctx context.Context, from string, q Q) (A, error)) peer.Handler {
	return func(ctx context.Context, from string, body []byte) ([]byte, error) {
		var q Q
		if err := decode(body, &q); err != nil {
			return nil, fmt.Errorf("the call %s of node %s cannot be read; the nodes may run different versions: %w", method, from, err)
		}
		a, err := f(ctx, from, q)
		if err != nil {
			return nil, err
		}
		return encode(a)
	}
}

// Ask calls a node, or this node itself, and reads its answer.
func Ask[A any](ctx context.Context, m *Member, node, method string, q any) (A, error) {
	var a A
	body, err := encode(q)
	if err != nil {
		return a, err
	}
	answer, err := m.call(ctx, node, method, body)
	if err != nil {
		return a, err // the error names the node and the method
	}
	if err := decode(answer, &a); err != nil {
		return a, fmt.Errorf("read the answer of node %s: %w", node, err)
	}
	return a, nil
}

// AskAll calls several nodes concurrently, including this node if it is listed, and waits until all have answered or
// ctx is done. silent holds the reason for each node that did not answer.
func AskAll[A any](ctx context.Context, m *Member, nodes []string, method string, q any) (answers map[string]A, silent map[string]string) {
	answers, silent = map[string]A{}, map[string]string{}
	var mu sync.Mutex
	var all sync.WaitGroup
	for _, node := range nodes {
		all.Go(func() {
			defer m.Recover()
			a, err := Ask[A](ctx, m, node, method, q)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				silent[node] = PlainCause(err)
				return
			}
			answers[node] = a
		})
	}
	all.Wait()
	return answers, silent
}

// PlainCause returns the cause of a failed call in a form for users.
func PlainCause(err error) string {
	if errors.Is(err, context.DeadlineExceeded) {
		return "no answer in time"
	}
	return err.Error()
}

func (m *Member) call(ctx context.Context, node, method string, body []byte) ([]byte, error) {
	if err := m.Stopped(); err != nil {
		return nil, err
	}
	m.mu.Lock()
	h, known := m.handlers[method]
	m.mu.Unlock()
	if node == m.cfg.Name && known {
		answer, err := h.serve(ctx, node, body)
		if err != nil { // as another node would answer
			return nil, &peer.RemoteError{Node: node, Method: method, Text: err.Error(), Cause: problem.CodeOf(err)}
		}
		return answer, nil
	}
	o := m.open.Load()
	if o == nil {
		return nil, fmt.Errorf("call %s of node %s: %w", method, node, peer.ErrUnreachable)
	}
	return o.links.Call(ctx, node, method, body)
}

// encode encodes a request or an answer as JSON. Bytes are passed unchanged, and nil becomes an empty message.
func encode(v any) ([]byte, error) {
	switch v := v.(type) {
	case nil:
		return nil, nil
	case []byte:
		return v, nil
	}
	body, err := json.Marshal(v)
	if err != nil || len(body) <= maxPlain {
		return body, err
	}
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err = w.Write(body)
	err = errors.Join(err, w.Close())
	return packed.Bytes(), err
}

// JSON that would not fit into a frame is compressed. That is enough for the largest definition.
const (
	maxPlain    = peer.MaxFrame - 256 // leaves room for the frame's head and the method's name
	maxUnpacked = 16 << 20
	gzipMagic   = "\x1f\x8b" // no JSON begins with it
)

// decode is the inverse of encode. An empty message leaves the value as it is.
func decode(body []byte, v any) error {
	if raw, ok := v.(*[]byte); ok {
		*raw = body
		return nil
	}
	if len(body) == 0 {
		return nil
	}
	if !bytes.HasPrefix(body, []byte(gzipMagic)) {
		return json.Unmarshal(body, v)
	}
	r, err := gzip.NewReader(bytes.NewReader(body))
	if err != nil {
		return err
	}
	return json.NewDecoder(io.LimitReader(r, maxUnpacked)).Decode(v)
}
