package drift

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"sync"
)

// maxMessage is large enough for a description with all the files that it may have.
const maxMessage = 8 << 20

// A request is one line to the child. Without a call it cancels the earlier one with its ID, or with no ID asks for a sign of life.
type request struct {
	ID       uint64          `json:"id,omitempty"`
	Call     string          `json:"call,omitempty"`
	Site     Site            `json:"site,omitzero"`
	Question json.RawMessage `json:"question,omitempty"`
}

// A reply is one line from the child.
type reply struct {
	ID     *uint64         `json:"id"`
	Answer json.RawMessage `json:"answer,omitempty"`
	Error  string          `json:"error,omitempty"`
}

func lines(r io.Reader) *bufio.Scanner {
	s := bufio.NewScanner(r)
	s.Buffer(nil, maxMessage)
	return s
}

// Serve answers a daemon's requests until it closes the input. Each has a goroutine, so a disk that hangs holds up only its own.
func Serve(ctx context.Context, l Looker, in io.Reader, out io.Writer) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var mu sync.Mutex
	cancels, replies := map[uint64]context.CancelFunc{}, json.NewEncoder(out)
	send := func(r reply) {
		mu.Lock()
		defer mu.Unlock()
		delete(cancels, *r.ID)
		_ = replies.Encode(r) // if the daemon has gone, the input ends too
	}
	input := lines(in)
	for input.Scan() {
		var q request
		if json.Unmarshal(input.Bytes(), &q) != nil {
			return fmt.Errorf("only clstrmgrd starts this command, with requests on its standard input")
		}
		if q.ID == 0 {
			send(reply{ID: &q.ID})
			continue
		}
		mu.Lock()
		if cancel := cancels[q.ID]; cancel != nil {
			cancel()
		} else if q.Call != "" {
			ctx, cancel := context.WithCancel(ctx)
			cancels[q.ID] = cancel
			go func() {
				defer cancel()
				answer, err := l.Look(ctx, q.Call, q.Site, q.Question)
				if len(answer) >= maxMessage-1024 {
					answer, err = nil, fmt.Errorf("the answer has more than %d MiB", maxMessage>>20)
				}
				r := reply{ID: &q.ID, Answer: answer}
				if err != nil {
					r.Error = err.Error()
				}
				send(r)
			}()
		}
		mu.Unlock()
	}
	return input.Err()
}
