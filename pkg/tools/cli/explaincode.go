package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// groupLookupLimit keeps a daemon that hangs from holding up the manual, which is needed most then.
const groupLookupLimit = 3 * time.Second

// explainGroupOrCode lets a group win over a problem code of the same name, as scripts expect.
func explainGroupOrCode(ctx context.Context, s *session.Session, t *grammar.Target) error {
	entries, code := problem.Entries(), strings.ReplaceAll(strings.ToLower(t.Name()), "-", "_")
	var codes []string
	for _, e := range entries {
		codes = append(codes, e.Code)
	}
	at := slices.Index(codes, code)
	if at < 0 || len(t.Names) > 1 {
		err := explain(ctx, s, t)
		if near := cluster.DidYouMean(code, codes); err != nil && at < 0 && near != "" {
			s.Warn("there is no problem code %q%s", t.Name(), near)
		}
		return err
	}
	lookup, cancel := context.WithTimeout(ctx, groupLookupLimit)
	defer cancel()
	if st, err := s.Client.Status(lookup); err == nil && st.Group(t.Name()) != nil {
		return explain(ctx, s, t)
	}
	e := entries[at]
	if s.Form == session.FormJSON {
		return console.WriteJSON(s.Out, e)
	}
	fmt.Fprintf(s.Out, "%s (%s)\n%s\n%s\n", e.Code, e.SeverityText(), e.Meaning, e.Remedy)
	if e.Command != "" {
		fmt.Fprintln(s.Out, "    "+e.Command)
	}
	return nil
}
