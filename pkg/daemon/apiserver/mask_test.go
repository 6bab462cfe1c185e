package apiserver

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

func TestPublicDefinition(t *testing.T) {
	const head = "name: c\nnodes: [a, b, c]\n"
	text := head + "fence_devices:\n  - {name: f, agent: /usr/sbin/fence_x, nodes: [a], params: {ip: 10.0.0.1, login: hunter2}}\n"
	got, err := publicDefinition(text)
	if err != nil || strings.Contains(got, "hunter2") || strings.Contains(got, "10.0.0.1") || !strings.Contains(got, "login") || !strings.Contains(got, "fence_x") {
		t.Errorf("%v %s", err, got)
	}
	if got, err := publicDefinition(head); err != nil || got != head {
		t.Errorf("without secrets it is left as it is: %v %q", err, got)
	}
	if got, err := publicDefinition("password: hunter2"); err == nil || strings.Contains(err.Error(), "hunter2") || got != "" {
		t.Errorf("what cannot be read is not shown: %v %q", err, got)
	}
}

// Whichever field of whichever answer quotes a program, only an administrator sees that, and not through a shared console.
func TestOnlyAdministratorsSeeOutput(t *testing.T) {
	s := &Server{cfg: Config{Backend: &fullBackend{}}}
	for _, route := range api.Calls() {
		for _, kind := range route.Answers() {
			answer := reflect.New(kind)
			filler{}.fill(answer.Elem())
			text, err := json.Marshal(answer.Interface())
			text = bytes.ReplaceAll(text, []byte(`"x"`), []byte(`"it said \"zebra\""`))
			if err != nil || !bytes.Contains(text, []byte("zebra")) || route.Text != "" || route == api.CallCheck.Call ||
				route.Role == api.RoleNone || json.Unmarshal(text, answer.Interface()) != nil {
				continue
			}
			for _, c := range []call{{who: api.Caller{Role: api.RoleView}}, {who: api.Caller{Role: api.RoleOperate}},
				{who: api.Caller{Role: api.RoleAdmin}, login: true}, {who: api.Caller{Role: api.RoleAdmin}}} {
				c.s, c.route = s, route
				got, _ := c.marshal(answer.Elem().Interface()) // an answer whose definition cannot be read is not sent
				if bytes.Contains(got, []byte("zebra")) != (c.who.Role == api.RoleAdmin && !c.login) {
					t.Errorf("%v for the role %s, login %t: %s", route, c.who.Role, c.login, got)
				}
			}
		}
	}
}

func TestSystemLogGetsNoArguments(t *testing.T) {
	var out bytes.Buffer
	slog.New(slog.NewJSONHandler(&out, &slog.HandlerOptions{ReplaceAttr: PublicRecord})).
		Info("audit", "what", "free command sqlplus scott/zebra", "detail", `it said "zebra"`)
	if text := out.String(); strings.Contains(text, "zebra") || !strings.Contains(text, "free command sqlplus") {
		t.Error(text)
	}
}

func TestMessagesNeverLeakSecrets(t *testing.T) {
	const said = "exit status 1: cannot connect as app/MARK@db password=MARK"
	for _, answer := range []any{api.Event{Sentence: said}, api.Errorf(api.CodeRefused, said),
		api.ImageList{Images: []api.BackupImage{{Reason: said}}}, api.Problem{Why: said}} {
		w := httptest.NewRecorder()
		(&call{s: &Server{}, w: w, who: api.Caller{Role: api.RoleAdmin}}).answer(http.StatusOK, answer)
		if text := w.Body.String(); strings.Contains(text, "MARK") || !strings.Contains(text, "exit status 1") {
			t.Errorf("%T: %s", answer, text)
		}
	}
}
