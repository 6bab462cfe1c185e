package state

import (
	"strings"
	"testing"
	"time"
)

var (
	linkKey    = strings.Repeat("1", 64)
	consoleAdd = &ClientAdd{Name: "web", Role: "console", URL: "https://ha", Key: clientKey, Expires: t0.Add(time.Hour)}
	loginAdd   = &ClientAdd{Name: "alice", Role: "operate", Login: true, Key: linkKey, Expires: t0.Add(12 * time.Hour)}
	loginOpen  = &LoginOpen{Link: linkKey, Key: strings.Repeat("2", 64)}
)

func TestLoginLinkIsSingleUseAndExpiresAfterAnHour(t *testing.T) {
	apply := founded(t, "a")
	unused := apply(Command{ClientAdd: loginAdd})
	used := apply(Command{LoginOpen: loginOpen})
	if unused.Client("alice").Key != linkKey || used.Client("alice").Key != loginOpen.Key {
		t.Fatalf("before: %+v, after: %+v", unused.Client("alice"), used.Client("alice"))
	}
	for what, tc := range map[string]struct {
		s    *State
		link string
		at   time.Time
	}{
		"a used link":          {used, linkKey, t0},
		"the browser's secret": {used, loginOpen.Key, t0},
		"an old link":          {unused, linkKey, t0.Add(61 * time.Minute)},
	} {
		c := &Command{At: tc.at, LoginOpen: &LoginOpen{Link: tc.link, Key: clientKey}}
		if _, r := Apply(tc.s, Entry{Index: tc.s.Index + 1, Term: 1, Command: c}); r.Refused == "" {
			t.Errorf("%s opens the login", what)
		}
	}
}
