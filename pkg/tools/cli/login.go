package cli

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/define"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

const addConsole = "clmgr add client NAME ROLE=console URL=https://HOST:8443"

// loginAddition returns the clmgr add login operation.
func loginAddition() grammar.Operation {
	return grammar.Operation{Class: "login", Usage: "NAME ROLE=view|operate|admin [TTL=12h] [CONSOLE=name]",
		Names: grammar.NamesOne, Run: addLogin,
		Doc: "let a person use the shared console. The command prints a link, on a terminal also as a QR code. The " +
			"link works once, within an hour. clmgr query client lists logins, and clmgr delete client ends them",
		Attrs: []grammar.Argument{
			{"ROLE", "view|operate|admin", "what the person may do; admin can also confirm that a node is off"},
			groupsAttr,
			{"TTL", "SECONDS", "how long the login is valid, for example 8h or 7d (default 12h, at most 365d)"},
			{"CONSOLE", "name", "the console to which the link leads, if there are several"}}}
}

// addLogin generates the secret locally, so that the cluster gets only its digest.
func addLogin(ctx context.Context, s *session.Session, t *grammar.Target) error {
	role, ok := s.Take("ROLE")
	if !ok {
		return exit.Fail(exit.Missing, "add login needs ROLE=view, ROLE=operate or ROLE=admin")
	}
	ttl, err := define.TTL(s)
	if err != nil {
		return err
	}
	ttl = cmp.Or(ttl, api.DefaultLoginTTL)
	secret := rand.Text()
	n := api.NewLogin{ID: client.NewID(), Name: t.Name(), Role: api.Role(strings.ToLower(role)), TTL: ttl.Seconds(),
		Digest: api.LoginDigest(secret)}
	if n.Groups, err = takeGroups(s); err != nil {
		return err
	}
	if err := n.Check(); err != nil {
		return err
	}
	url, err := consoleURL(ctx, s)
	if err != nil {
		return err
	}
	reply, err := session.Send(ctx, s, "add login "+n.Name, func(ctx context.Context) (api.Reply, error) {
		return s.Client.AddLogin(ctx, n)
	})
	if err != nil {
		return err
	}
	if reply.Refused != "" {
		return exit.FailAs(api.CodeRefused, "add login %s: refused: %s", n.Name, reply.Refused)
	}
	out := api.LoginLink{Name: n.Name, Role: n.Role, Expires: time.Now().Add(ttl).UTC().Truncate(time.Second),
		Link: url + api.LoginPage + secret}
	if s.Form == session.FormJSON {
		return console.WriteJSON(s.Out, out)
	}
	s.Verbatim() // a link must not be broken into lines
	fmt.Fprintf(s.Out, "%s has the role %s until %s.\nThis link works once, within an hour:\n%s\n",
		console.Printable(out.Name), roleFor(out.Role, n.Groups), clientTime(s, out.Expires), console.Printable(out.Link))
	fmt.Fprint(s.Out, console.QRCode(out.Link, s.Env.Columns, s.Env.Getenv))
	return nil
}

// consoleURL finds the console to which a link leads.
func consoleURL(ctx context.Context, s *session.Session) (string, error) {
	wanted, _ := s.Take("CONSOLE")
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	list, err := s.Client.Clients(ctx)
	if err != nil {
		return "", err
	}
	var names []string
	url, several := "", false
	for _, c := range list.Clients {
		if c.Role != api.RoleConsole || c.Expired {
			continue
		}
		if c.Name == wanted {
			return c.URL, nil
		}
		several = several || url != "" && url != c.URL
		names, url = append(names, c.Name), c.URL
	}
	switch {
	case url == "":
		return "", exit.Fail(exit.Failed, "add login: the cluster has no shared console. Add one first: %s", addConsole)
	case several || wanted != "":
		return "", exit.Fail(exit.Incorrect, "add login: set CONSOLE to one of these: %s", strings.Join(names, ", "))
	}
	return url, nil
}
