package session

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
)

// Concerns prints the cluster's verdict for a person: one line if all is well, and otherwise each problem, its cause
// and the next command. Use it below a table or at the end of a command, and only on a terminal, because scripts read
// the lines above it.
func Concerns(w io.Writer, st *api.Status, place *time.Location) {
	v := health.Judge(st)
	for _, l := range v.Lines(0, place, time.Now()) { // the terminal breaks them
		fmt.Fprintln(w, l.Text)
	}
}

// WithConcerns finishes a command that changed the cluster's behaviour. On a terminal it shows the cluster's current
// state, even if the command failed. It returns the command's error.
func (s *Session) WithConcerns(ctx context.Context, err error) error {
	if s.Env.Columns == 0 || s.Form != FormText {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second) // this is optional
	defer cancel()
	if st, serr := s.Client.Status(ctx); serr == nil && st.Cluster.State != api.ClusterNotConfigured {
		Concerns(s.Out, &st, s.Env.Location)
	}
	return err
}

// Sentence prepares a sentence of the daemon for printing. On a terminal its times get the form of the verdict below
// it; scripts keep RFC 3339.
func (e *Env) Sentence(text string) string {
	if e.Columns > 0 {
		text = health.LocalTimes(text, e.Location, time.Now())
	}
	return console.Printable(text)
}
