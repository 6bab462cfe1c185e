package cli

import (
	"context"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/goal"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
	"github.com/holdfast-ha/holdfast/pkg/tools/webconsole"
)

// consoleAction returns the clmgr console action.
func consoleAction() grammar.Action {
	return grammar.Action{Name: "console", Doc: "show the cluster in a browser", Bare: &grammar.Operation{
		Usage: "[ACCESS_FILE ...] [PORT=port] [LISTEN=:port CERTIFICATE=path KEY=path]",
		Names: grammar.NamesAll, Run: runConsole,
		Doc: "show in a browser whether the services run, what is wrong, why, and the next command. Operations can be started there, and an administrator can change the definition; each page first " +
			"shows what will happen. clmgr serves the pages on this machine until you press Ctrl-C, and prints their address. Each address works once, and only you can open it. With " +
			"access files, show all their clusters on one page. With LISTEN, serve a shared console for people " +
			"who have a login (clmgr add login). See docs/tasks/console.md",
		Attrs: []grammar.Argument{{"PORT", "port", "the port of the pages on 127.0.0.1 (default: a free one)"},
			{"LISTEN", "[address]:port", "serve a shared console here. It needs an access file with the role console"},
			{"CERTIFICATE", "path", "with LISTEN: the certificate of your site (PEM), which browsers trust"},
			{"KEY", "path", "with LISTEN: the key of that certificate (PEM)"}}}}
}

func runConsole(ctx context.Context, s *session.Session, t *grammar.Target) error {
	listen, hasListen := s.Take("LISTEN")
	certificate, hasCertificate := s.Take("CERTIFICATE")
	key, hasKey := s.Take("KEY")
	if hasListen || hasCertificate || hasKey {
		return runSharedConsole(ctx, s, t, listen, certificate, key)
	}
	cfg := webconsole.Config{Location: s.Env.Location, Track: tracker(s), Env: &s.Env}
	if v, ok := s.Take("PORT"); ok {
		port, err := strconv.ParseUint(v, 10, 16)
		if err != nil {
			return exit.Fail(exit.Incorrect, "%s: PORT=%s is not a port; use a number from 1 to 65535", t.What(), v)
		}
		cfg.Port = int(port)
	}
	for _, file := range t.Names {
		access, err := client.ReadAccess(file)
		if err != nil {
			return exit.Fail(exit.StatusOf(err), "%s: %w", t.What(), err)
		}
		if access.Role == api.RoleConsole {
			return exit.Fail(exit.Missing, "console: %s is for a shared console; set LISTEN, CERTIFICATE and KEY", file)
		}
		c := openAccess(s, file, "")
		defer c.Close()
		cfg.Clusters = append(cfg.Clusters, webconsole.Cluster{Name: strings.TrimSuffix(strings.TrimSuffix(filepath.Base(file), ".json"), ".access"), Client: c})
	}
	if len(t.Names) == 0 {
		cfg.Clusters = []webconsole.Cluster{{Client: s.Client}}
	}
	cfg.Address = func(url string, next bool) {
		if next {
			fmt.Fprintf(s.Out, "The console is open in a browser. To open it in another one: %s\n", url)
			return
		}
		fmt.Fprintf(s.Out, "Open this address in a browser on this machine: %s\nPress Ctrl-C to end the console.\n", url)
	}
	if err := webconsole.Run(ctx, cfg); err != nil {
		return exit.Fail(exit.Failed, "%s: %w", t.What(), err)
	}
	return nil
}

// tracker evaluates the pages' operations with the same goals that clmgr uses.
func tracker(s *session.Session) func(api.Request, *api.Status, api.Reply) func(*api.Status) webconsole.Progress {
	return func(r api.Request, before *api.Status, reply api.Reply) func(*api.Status) webconsole.Progress {
		w := &goal.Waiting{Goal: goal.Of(r, before), Reply: reply, Hopeless: s.Env.Hopeless, Calmness: s.Env.Calmness}
		return func(st *api.Status) webconsole.Progress {
			w.Look(st, time.Now())
			p := webconsole.Progress{Failed: w.Verdict, Waits: w.Lacks}
			if w.Reached {
				p.Done = w.Goal.Done(st)
			}
			return p
		}
	}
}

// openAccess ignores the environment, because that may refer to a different cluster than the file.
func openAccess(s *session.Session, file, login string) *client.Client {
	return client.Open(client.Where{Access: file, Login: login, Getenv: func(string) string { return "" },
		Tell: func(text string) { s.Warn("%s", text) }})
}
