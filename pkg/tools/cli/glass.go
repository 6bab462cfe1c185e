package cli

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/term"

	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// breakGlass handles --break-glass; done is false if the option was not given.
func breakGlass(ctx context.Context, s *session.Session, t *grammar.Target, action string) (done bool, err error) {
	confirm, confirmed := s.Take("CONFIRM")
	file, fromFile := s.Options["f"]
	if _, given := s.Options[session.BreakGlass]; !given {
		if confirmed || fromFile {
			return false, exit.Fail(exit.Incorrect, "%s: CONFIRM and -f FILE work only with --break-glass", t.What())
		}
		return false, nil
	}
	switch _, node := s.Take("NODE"); {
	case node:
		return true, exit.Fail(exit.Incorrect, "%s --break-glass works only on this node; leave out NODE", t.What())
	case !s.At.IsZero() || !s.Until.IsZero():
		return true, exit.Fail(exit.Incorrect, "%s --break-glass works without the cluster, which keeps the times; leave out AT and UNTIL", t.What())
	case len(t.Names) != 1:
		return true, exit.Fail(exit.Incorrect, "%s --break-glass works with one group at a time", t.What())
	case confirmed && strings.TrimSpace(confirm) == "":
		return true, exit.Fail(exit.Missing, "%s: CONFIRM is empty; it must name the group and every other node of the cluster", t.What())
	}
	args := []string{"break-glass", action, "--group=" + t.Names[0]}
	if fromFile {
		if file, err = filepath.Abs(file); err != nil {
			return true, exit.Fail(exit.NotFound, "%s: %w", t.What(), err)
		}
		args = append(args, "--file="+file)
	}
	if confirmed {
		args = append(args, "--confirm="+confirm)
	}
	if f, ok := s.Env.Stdin.(*os.File); ok && term.IsTerminal(int(f.Fd())) {
		args = append(args, "--terminal")
	}
	status, complaint := s.Env.Glass(ctx, s.Env, args)
	if status == 0 {
		return true, nil
	}
	code := exit.Failed
	if status == 2 { // the node file or the call cannot be used
		code = exit.NotFound
	}
	if complaint == "" {
		complaint = fmt.Sprintf("%s --break-glass ended with status %d", t.What(), status)
	}
	return true, exit.Fail(code, "%s", complaint)
}
