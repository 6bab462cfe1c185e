package apiserver

import (
	"fmt"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/util/redact"
)

// watched caches the newest encoded status for long polls. All watchers wake at once and would otherwise each build and
// encode the whole status, which with hundreds of them is most of the cost of a change. Plain requests never use the
// cache, because they may follow a write whose effect they must show.
type watched struct {
	mu       sync.Mutex
	instance string
	version  uint64
	made     time.Time
	text     encoded
}

// watchedAge limits how long a cached status is reused, because the ages in it grow while its version stays the same.
// Its time field shows when it was built.
const watchedAge = 200 * time.Millisecond

func (w *watched) status(b Backend, screen *redact.Screen) (encoded, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	instance, version := b.Version()
	if w.text != nil && w.instance == instance && w.version == version && time.Since(w.made) < watchedAge {
		return w.text, nil
	}
	made, st := time.Now(), b.Status()
	text, err := marshal(st, screen)
	if err != nil {
		return nil, fmt.Errorf("encode the status: %w", err)
	}
	w.instance, w.version, w.made, w.text = st.Instance, st.Version, made, append(text, '\n')
	return w.text, nil
}
