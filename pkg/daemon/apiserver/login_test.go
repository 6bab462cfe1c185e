package apiserver_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
)

// logins accepts secrets of the form "secret-ROLE".
func logins(secret, _ string) (string, api.Role, []string, bool) {
	role, ok := strings.CutPrefix(secret, "secret-")
	return "carol", api.Role(role), nil, ok
}

func TestConsoleWithoutLoginHasNoRights(t *testing.T) {
	d := startDoor(t)
	web := d.ca.issue("holdfast-client://u/web")
	for _, c := range api.Calls() {
		status, text := d.call(&web, c.Method, c.Path, "{}")
		if status != http.StatusForbidden && c != api.CallOpenLogin.Call && c != api.CallCloseLogin.Call {
			t.Errorf("%v: %d %s", c, status, text)
		}
	}
}

func TestLoginIsLimitedToConsoleCalls(t *testing.T) {
	d := startDoor(t)
	web := d.ca.issue("holdfast-client://u/web")
	d.login = "unknown"
	if status, text := d.call(&web, "GET", api.PathStatus, ""); status != http.StatusServiceUnavailable {
		t.Errorf("a node without a leader judges a login that it does not know: %d %s", status, text)
	}
	d.backend.Change(func(st *api.Status) { st.Cluster.AgeSeconds = new(float64) })
	request := func(rest string) string { return `{"id":"` + client.NewID() + `",` + rest + `}` }
	open := `{"link":"secret-link","digest":"` + api.LoginDigest("x") + `"}`
	for _, tc := range []struct {
		who, login, method, path, body string
		status                         int
	}{
		{"web", "unknown", "GET", api.PathStatus, "", 403},
		{"vera", "secret-admin", "GET", api.PathStatus, "", 403},
		{"web", "secret-view", "GET", api.PathWhatIf, "", 200},
		{"web", "secret-view", "GET", api.PathSettings + "?group=g", "", 200},
		{"web", "secret-view", "GET", api.PathVerify, "", 200},
		{"web", "secret-admin", "POST", api.PathVerify, "{}", 403},
		{"web", "secret-view", "POST", api.PathRequests, request(`"op":"restart","groups":["g"]`), 403},
		{"web", "secret-view", "POST", api.PathRequests, request(`"op":"start"`), 403},
		{"web", "secret-operate", "POST", api.PathRequests, request(`"op":"start"`), 200},
		{"web", "secret-admin", "POST", api.PathRequests, request(`"op":"start","force":true`), 403},
		{"web", "secret-admin", "POST", api.PathRequests, request(`"op":"delete-client","clients":["a"]`), 403},
		{"web", "secret-admin", "GET", api.PathDefinition, "", 403},
		{"web", "secret-admin", "GET", api.PathEvents + "?follow=yes", "", 403},
		{"web", "secret-admin", "POST", api.PathLogins, "{}", 403},
		{"web", "", "POST", api.PathLoginOpen, open, 200},
		{"alice", "", "POST", api.PathLoginOpen, open, 403},
		{"web", "", "POST", api.PathLoginClose, `{"secret":"secret-view"}`, 200},
		{"alice", "", "POST", api.PathLoginClose, `{"secret":"secret-view"}`, 403},
	} {
		cert := d.ca.issue("holdfast-client://u/" + tc.who)
		d.login = tc.login
		if status, text := d.call(&cert, tc.method, tc.path, tc.body); status != tc.status {
			t.Errorf("%+v: %d %s", tc, status, text)
		}
	}
	if log := d.log.String(); !strings.Contains(log, "user=login:carol") || strings.Contains(log, "secret-") {
		t.Errorf("the audit log must have the person and no secret:\n%s", log)
	}
}
