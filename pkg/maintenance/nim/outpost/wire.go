package outpost

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/nim"
)

// A connection carries one request, followed by answers up to the first one without Progress. All are JSON.
type request struct {
	Peer      string          `json:"peer"`
	Secret    string          `json:"secret,omitempty"` // the token's secret, in a peer's first request
	Operation string          `json:"operation"`
	Arguments json.RawMessage `json:"arguments"`
}

type answer struct {
	Progress string          `json:"progress,omitempty"`
	Result   json.RawMessage `json:"result,omitempty"`
	Failure  *failure        `json:"failure,omitempty"`
}

const (
	maxRequest = 64 << 10
	maxAnswers = 32 << 20
	talkLimit  = 10 * time.Second // to connect, and to send a request or an answer
)

// A failure is an error that keeps its kind across the connection, so that clmgr exits with the same status as on the
// master.
type failure struct {
	Kind string `json:"kind,omitempty"`
	Text string `json:"text"`
}

const (
	kindInput    = "input"
	kindNotFound = "not_found"
	kindInUse    = "in_use"
)

var kinds = map[string]error{kindInput: nim.ErrInput, kindNotFound: nim.ErrNotFound, kindInUse: nim.ErrInUse}

func (f *failure) Error() string { return f.Text }
func (f *failure) Unwrap() error { return kinds[f.Kind] }

func failureOf(err error) *failure {
	for _, kind := range []string{kindNotFound, kindInput, kindInUse} {
		if errors.Is(err, kinds[kind]) {
			return &failure{kind, err.Error()}
		}
	}
	return &failure{Text: err.Error()}
}

func bad(format string, args ...any) error { return &failure{kindInput, fmt.Sprintf(format, args...)} }
