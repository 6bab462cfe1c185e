package rebuild

import (
	"fmt"
	"io"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/rebuild"
)

// An admission doubles as the node's join token, and expires with it: after a day, on clmgr add token for the node, or
// with a new CA.

// current returns a node's newest rebuild, or nil if there is none. A rebuild whose admission has expired counts as
// failed.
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

// mayFetch returns the rebuild that currently entitles a rescue system to the image.
func (r *Rebuilds) mayFetch(q question) (*state.Rebuild, error) {
	now := current(r.View(), q.Node, r.Wall())
	switch {
	case now == nil || now.Key != q.Rescue || rebuild.KeyOf(q.Secret) != now.Key:
		return nil, fmt.Errorf("this member knows no such rebuild of node %s", q.Node)
	case now.Step == state.RebuildFailed:
		return nil, fmt.Errorf("the rebuild of node %s has failed: %s", q.Node, now.Sentence)
	case now.Step != state.RebuildRestoring:
		return nil, fmt.Errorf("the rebuild of node %s is %s", q.Node, now.Step)
	}
	return now, nil
}

// whileAdmitted aborts an image transfer when the admission expires.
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
