package cli

import (
	"context"
	"fmt"
	"net"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
	"github.com/holdfast-ha/holdfast/pkg/tools/webconsole"
)

// runSharedConsole implements clmgr console with LISTEN.
func runSharedConsole(ctx context.Context, s *session.Session, t *grammar.Target, listen, cert, key string) error {
	if _, ok := s.Take("PORT"); ok {
		return exit.Fail(exit.Incorrect, "console: a shared console takes no PORT; use LISTEN=:PORT")
	}
	if len(t.Names) != 1 || listen == "" || cert == "" || key == "" {
		return exit.Fail(exit.Missing, "console: a shared console needs one access file, LISTEN, CERTIFICATE and KEY")
	}
	file := t.Name()
	access, err := client.ReadAccess(file)
	if err != nil {
		return exit.Fail(exit.StatusOf(err), "console: %w", err)
	}
	if access.Role != api.RoleConsole {
		return exit.Fail(exit.Incorrect, "console: %s has the role %s, but a shared console must have no rights "+
			"of its own. Make its file with: %s", file, access.Role, addConsole)
	}
	certificate, err := webconsole.ReadCertificate(cert, key, func(err error) { s.Warn("%v", err) })
	if err != nil {
		return exit.Fail(exit.Failed, "console: %w", err)
	}
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", listen)
	if err != nil {
		return exit.Fail(exit.Failed, "console: LISTEN=%s: %w. Use a free port, for example LISTEN=:8443", listen, err)
	}
	fmt.Fprintf(s.Out, "The shared console listens on %s. To let somebody in: clmgr add login\n", l.Addr())
	shared := &webconsole.Shared{Name: access.Cluster, Certificate: certificate, Location: s.Env.Location,
		Track: tracker(s), Connect: func(secret string) *client.Client { return openAccess(s, file, secret) }}
	return shared.Serve(ctx, l)
}
