package apiserver

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/util/redact"
)

// Only administrators see arguments, parameters and the output of programs. All that the server sends passes marshal,
// so no call and no message has to remember that.

// screen returns what hides them from the caller, or nil if the caller may see them. A login never may, because its
// answers pass through a shared console.
func (c *call) screen() *redact.Screen {
	if c.who.Role.Allows(api.RoleAdmin) && !c.login {
		return nil
	}
	screen := c.s.screens.of(c.s.cfg.Backend.Definitions())
	return &screen
}

// screens keeps the screen of the newest definitions.
type screens struct {
	mu     sync.Mutex
	from   []*cluster.Definition
	screen redact.Screen
}

func (s *screens) of(definitions []*cluster.Definition) redact.Screen {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !slices.Equal(s.from, definitions) {
		var values []string
		for _, d := range definitions {
			values = append(values, d.PrivateValues()...)
		}
		s.from, s.screen = definitions, redact.NewScreen(values)
	}
	return s.screen
}

// marshal encodes the answer to the call.
func (c *call) marshal(answer any) ([]byte, error) {
	screen := c.screen()
	switch e, failed := answer.(*api.Error); {
	case screen == nil:
	case c.route == api.CallCheck.Call, failed && e.Code == api.CodeForbidden, !failed && c.route == api.CallAdmit.Call:
		screen = nil // about the caller's own text or role, or for a new member
	case failed && c.question == nil:
		screen.Asked = e.Message // the request could not be read, so nothing else was
	case c.question != nil:
		screen.Asked = fmt.Sprint(c.question)
	}
	return marshal(answer, screen)
}

// marshal encodes a value behind a screen, if there is one. What looks like a password is masked even for
// administrators, whose output often ends up in logs.
func marshal(answer any, screen *redact.Screen) (b []byte, err error) {
	if screen != nil {
		if answer, err = public(answer); err != nil {
			return nil, err
		}
	}
	if b, err = json.Marshal(answer); screen != nil {
		b = screen.JSON(b)
	}
	return redact.JSON(b), err
}

// public hides what answers have outside of quotes.
func public(answer any) (_ any, err error) {
	switch a := answer.(type) {
	case api.Definition:
		a.YAML, err = publicDefinition(a.YAML)
		return a, err
	case api.SnapshotText:
		a.YAML, err = publicDefinition(a.YAML)
		return a, err
	case api.Event:
		return publicEvent(a), nil
	case api.EventList:
		for i, e := range a.Events {
			a.Events[i] = publicEvent(e)
		}
	case api.Outage:
		a.FirstSign = publicEvent(a.FirstSign)
		for i, e := range a.Events {
			a.Events[i] = publicEvent(e)
		}
		for i, r := range a.Commands {
			a.Commands[i].What = withoutArguments(r.What)
		}
		return a, nil
	case api.AuditList:
		for i, r := range a.Records {
			a.Records[i].What = withoutArguments(r.What)
		}
	}
	return answer, nil
}

func publicDefinition(text string) (string, error) {
	d, err := config.DecodeStored("the definition", []byte(text))
	if err != nil {
		return "", fmt.Errorf("hide the arguments and parameters of the definition: %w", err)
	}
	shown := d.Public()
	if shown.Equal(d) {
		return text, nil
	}
	y, err := config.EncodeCluster(shown)
	return string(y) + "# " + cluster.Hidden + " stands for a value that is shown only to administrators.\n", err
}

// publicEvent hides the text of a user's event, which is what its condition has printed.
func publicEvent(e api.Event) api.Event {
	if head, _, found := strings.Cut(e.Sentence, ": "); found && e.Kind == cluster.UserEventName {
		e.Sentence = head + ": " + redact.Masked + redact.ForAdministrators
	}
	return e
}

// freeCommand begins the audit record of a command that clcmd has run.
const freeCommand = "free command "

// withoutArguments hides the arguments of a free command in an audit record.
func withoutArguments(what string) string {
	command, isFree := strings.CutPrefix(what, freeCommand)
	if program, _, more := strings.Cut(command, " "); isFree && more {
		return freeCommand + program + " " + redact.Masked + redact.ForAdministrators
	}
	return what
}

// PublicRecord is the ReplaceAttr of a handler that writes audit records where others than administrators can read them.
func PublicRecord(_ []string, a slog.Attr) slog.Attr {
	if a.Value.Kind() != slog.KindString {
		return a
	}
	return slog.String(a.Key, redact.Screen{}.Message(withoutArguments(a.Value.String())))
}
