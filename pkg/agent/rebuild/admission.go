package rebuild

import (
	"fmt"
	"io"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/rebuild/protocol"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// An admission is also the node's join token, and ends with it: after a day, with clmgr add token for the node, and
// with a new CA.

// current is the newest rebuild of a node; nil if there is none. One whose admission has ended has failed.
func current(view *state.State, node string, now time.Time) *state.Rebuild {
	r := view.Rebuilds[node]
	if r == nil || r.Step == state.RebuildJoined || r.Step == state.RebuildFailed {
		return r
	}
	token, ended := view.Tokens[r.Key], *r
	switch {
	case token == nil:
		ended.Sentence = "its admission was withdrawn by a new token or a new CA"
	case token.UsedBy == "" && now.After(token.Expires):
		ended.Sentence = "its admission has expired"
	default:
		return r
	}
	ended.Step = state.RebuildFailed
	if r.Step == state.RebuildRestored {
		ended.Sentence += ". To let the restored node join, run clmgr add token " + node
	} else {
		ended.Sentence += ". To begin again, boot the node from its rescue ISO"
	}
	return &ended
}

// mayFetch returns the rebuild for which a rescue system may have the image now.
func (r *Rebuilds) mayFetch(q question) (*state.Rebuild, error) {
	now := current(r.View(), q.Node, r.Wall())
	switch {
	case now == nil || now.Key != q.Rescue || protocol.KeyOf(q.Secret) != now.Key:
		return nil, fmt.Errorf("this member knows no such rebuild of node %s", q.Node)
	case now.Step == state.RebuildFailed:
		return nil, fmt.Errorf("the rebuild of node %s has failed: %s", q.Node, now.Sentence)
	case now.Step != state.RebuildRestoring:
		return nil, fmt.Errorf("the rebuild of node %s is %s", q.Node, now.Step)
	}
	return now, nil
}

// whileAdmitted breaks off an image that is on its way when the admission ends.
type whileAdmitted struct {
	rebuilds *Rebuilds
	asked    question
	to       io.Writer
}

func (w whileAdmitted) Write(b []byte) (int, error) {
	if _, err := w.rebuilds.mayFetch(w.asked); err != nil {
		return 0, err
	}
	return w.to.Write(b)
}
