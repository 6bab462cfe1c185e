package define

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/verify"
	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// VerifyAttrs are the arguments of clmgr verify cluster.
var VerifyAttrs = []grammar.Argument{
	{"FIX", "yes|no", "repair problems that can be repaired safely, then check again (default no)"},
	{"FILE", "path", "verify this cluster file instead of the definition"},
	{"DAEMON", "yes|no", "no: check only what FILE alone can tell, as for a new cluster. This needs no daemon (default yes)"},
	{"ACTIVE", "yes|no", "verify the active definition even if changes are staged (default no)"},
	{"DEFAULT_TESTS", "yes|no", "no: run only your own verification methods (default yes)"},
	{"METHODS", "name[,name]", "run only these of your own verification methods (default: all)"},
	{"QUICK", "yes|no", "leave out fence devices and your own methods (default no)"},
	{"LOGGING", "standard|verbose", "verbose: also show remarks, as -v does"},
	{"LOGFILE", "path", "also append the output to this file"},
	{"MAX_ERRORS", "n", "show at most n errors. All errors are counted"},
}

// VerifyCluster verifies all nodes. A file is also checked on the nodes, if there is a cluster and the caller is
// permitted.
func VerifyCluster(ctx context.Context, s *session.Session, t *grammar.Target) error {
	ask, show, err := verification(s)
	if err != nil {
		return err
	}
	if v, given := s.Take("DAEMON"); given {
		if daemon, err := cluster.ParseBool(v); err != nil {
			return exit.Fail(exit.Incorrect, "DAEMON=%s: use yes or no", v)
		} else if !daemon {
			return checkAlone(s, ask)
		}
	}
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	if ask.YAML == "" {
		st, err := s.Look(ctx, nil, nil)
		if err != nil {
			return err
		}
		if err := t.ClusterName(st); err != nil {
			return err
		}
	}
	r, err := s.Client.Verify(ctx, ask)
	if ask.YAML != "" && (api.CodeOf(err) == api.CodeNotConfigured || api.CodeOf(err) == api.CodeForbidden) {
		return checkText(ctx, s, api.DefinitionText{YAML: ask.YAML, File: ask.File})
	}
	if away, ok := errors.AsType[*client.UnreachableError](err); ok && ask.YAML != "" && away.NeverSent() {
		s.Warn("%s is a valid cluster file, but only a daemon can verify it against the nodes. To check the file alone, add DAEMON=no", ask.File)
	}
	if err != nil {
		return s.WithConcerns(ctx, err)
	}
	return s.WithConcerns(ctx, s.Verdict(r, show))
}

// VerifyMethod runs single methods.
func VerifyMethod(ctx context.Context, s *session.Session, t *grammar.Target) error {
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	d, _, err := s.Definition(ctx)
	if err != nil {
		return err
	}
	c := grammar.ClassNamed("method")
	for _, n := range t.Names {
		if !c.Has(d, n) {
			return exit.Fail(exit.NotFound, "there is no method %q%s", n, cluster.DidYouMean(n, c.Names(d)))
		}
		if d.Method(n).Type == cluster.MethodNotify {
			return exit.Fail(exit.Incorrect, "the method %s sends notifications and cannot verify anything. To test it, run clmgr test method %s", n, n)
		}
	}
	r, err := s.Client.Verify(ctx, api.VerifyRequest{NoDefaultChecks: true, Methods: t.Names})
	if err != nil {
		return err
	}
	return s.Verdict(r, session.Shown{All: true})
}

// verification reads the attributes.
func verification(s *session.Session) (ask api.VerifyRequest, show session.Shown, err error) {
	show.All = s.Verbose
	flag := func(attr string, to *bool, wanted bool) {
		if v, ok := s.Take(attr); ok && err == nil {
			b, e := cluster.ParseBool(v)
			if e != nil {
				err = exit.Fail(exit.Incorrect, "%s=%s: use yes or no", attr, v)
			}
			*to = b == wanted
		}
	}
	flag("FIX", &ask.Fix, true)
	flag("ACTIVE", &ask.Active, true)
	flag("QUICK", &ask.Quick, true)
	flag("DEFAULT_TESTS", &ask.NoDefaultChecks, false)
	if err != nil {
		return ask, show, err
	}
	if v, ok := s.Take("METHODS"); ok {
		ask.Methods = cluster.SplitList(v)
	}
	if v, ok := s.Take("LOGGING"); ok {
		switch strings.ToLower(v) {
		case "standard":
		case "verbose":
			show.All = true
		default:
			return ask, show, exit.Fail(exit.Incorrect, "LOGGING=%s: use standard or verbose", v)
		}
	}
	if v, ok := s.Take("MAX_ERRORS"); ok {
		if show.Errors, err = strconv.Atoi(v); err != nil || show.Errors < 1 {
			return ask, show, exit.Fail(exit.Incorrect, "MAX_ERRORS=%s: use a number from 1", v)
		}
	}
	show.CopyTo, _ = s.Take("LOGFILE")
	if name, ok := s.Take("FILE"); ok {
		text, err := s.CheckedFile(name)
		if err != nil {
			return ask, show, err
		}
		ask.YAML, ask.File = text.YAML, text.File
	}
	return ask, show, nil
}

// checkText runs the checks of a file that need no nodes.
func checkText(ctx context.Context, s *session.Session, text api.DefinitionText) error {
	r, err := s.Client.Check(ctx, text)
	if err != nil {
		return err
	}
	return endWithCheck(s, r)
}

// checkAlone is like checkText, but needs no daemon.
func checkAlone(s *session.Session, ask api.VerifyRequest) error {
	if ask.YAML == "" {
		return exit.Fail(exit.Missing, "DAEMON=no needs FILE=path, because only a daemon knows the active definition")
	}
	if ask.Fix || len(ask.Methods) > 0 {
		return exit.Fail(exit.Incorrect, "FIX and METHODS work on the nodes, so they cannot be used with DAEMON=no")
	}
	d, faults := session.Decode(ask.File, []byte(ask.YAML))
	if len(faults) > 0 {
		return session.Unusable(faults)
	}
	return endWithCheck(s, verify.Alone(ask.File, d))
}

func endWithCheck(s *session.Session, r api.CheckReport) error {
	if s.Form == session.FormJSON {
		if err := console.WriteJSON(s.Out, r); err != nil {
			return err
		}
	} else {
		printCheck(s, r)
	}
	if len(r.Faults) > 0 {
		return exit.FailAs(api.CodeInvalid, "Check: FAILED")
	}
	return nil
}

func printCheck(s *session.Session, r api.CheckReport) {
	for _, f := range r.Faults {
		fmt.Fprintln(s.Out, console.Printable("ERROR: "+f.String()))
	}
	for _, w := range r.Warnings {
		fmt.Fprintln(s.Out, console.Printable("WARNING: "+w))
	}
	for _, c := range r.Checked {
		fmt.Fprintln(s.Out, console.Printable("checked: "+c))
	}
	for _, n := range r.NotChecked {
		fmt.Fprintln(s.Out, console.Printable("not checked: "+n))
	}
	if len(r.Faults) == 0 {
		fmt.Fprintln(s.Out, "Check: PASSED")
	}
}
