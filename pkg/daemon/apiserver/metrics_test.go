package apiserver

import (
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// aPage is a handler that answers with a text.
type aPage string

func (p aPage) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
	_, _ = io.WriteString(w, string(p))
}

// Metrics are served as text. A caller without a role gets none, and errors look like those of any other call.
func TestMetrics(t *testing.T) {
	failing := func(status int) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "two series of one name", status) }
	}
	for _, w := range []struct {
		role    api.Role
		handler http.Handler
		status  int
		want    string
	}{
		{api.RoleView, aPage("up 1\n"), 200, "up 1\n"},
		{api.RoleNone, aPage("up 1\n"), 403, `"code":"forbidden"`},
		{api.RoleView, nil, 404, "has no metrics"},
		{api.RoleView, failing(503), 429, "try again"},
		{api.RoleView, failing(500), 500, "two series of one name"},
	} {
		s, err := New(Config{Backend: &fullBackend{fill: func(any) {}}, Log: slog.New(slog.DiscardHandler), Metrics: w.handler})
		if err != nil {
			t.Fatal(err)
		}
		got := httptest.NewRecorder()
		s.handler(func(*http.Request) (api.Caller, error) { return api.Caller{User: "vera", Role: w.role}, nil }).ServeHTTP(got, httptest.NewRequest(http.MethodGet, api.PathMetrics, nil))
		s.Close()
		if text := got.Body.String(); got.Code != w.status || !strings.Contains(text, w.want) {
			t.Errorf("the role %q gets %d %s, want %d %s", w.role, got.Code, text, w.status, w.want)
		}
		if kind := got.Header().Get("Content-Type"); strings.HasPrefix(kind, "text/plain") != (w.status == 200) {
			t.Errorf("%d comes as %s", w.status, kind)
		}
	}
}
