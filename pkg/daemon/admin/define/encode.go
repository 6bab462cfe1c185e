package define

import (
	"sync/atomic"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
)

// lastEncoded keeps the newest text, because one change shows the active definition, saves it, and checks that it was saved.
type lastEncoded struct{ last atomic.Pointer[encodedText] }

type encodedText struct {
	of   *cluster.Definition
	text []byte
	err  error
}

// of is like config.EncodeCluster, for a definition that nobody changes. The caller must not change the result.
func (l *lastEncoded) of(d *cluster.Definition) ([]byte, error) {
	last := l.last.Load()
	if last == nil || last.of != d {
		last = &encodedText{of: d}
		last.text, last.err = config.EncodeCluster(d)
		l.last.Store(last)
	}
	return last.text, last.err
}
