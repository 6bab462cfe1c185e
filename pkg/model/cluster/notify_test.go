package cluster

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func notifyDefinition(m Method) *Definition {
	m.Name = "m"
	return &Definition{Name: "c", Nodes: []Node{{Name: "n1", Addresses: map[string]string{"net": "10.1.1.1/24"}}},
		Networks: []Network{{Name: "net"}}, ResourceGroups: []ResourceGroup{{Name: "g", Nodes: []string{"n1"}}}, Methods: []Method{m}}
}

func mailMethod() Method {
	return Method{Type: MethodNotify, Contacts: []string{"a@example.com"}, Server: "mail.example.com", From: "c@example.com"}
}

func TestValidateNotifyMethods(t *testing.T) {
	good := map[string]Method{
		"mail":              mailMethod(),
		"mail with a port":  {Type: MethodNotify, Contacts: []string{"a@b"}, Server: "[fd00::1]:2525", From: "c@b", TLS: TLSNone},
		"webhook":           {Type: MethodNotify, Contacts: []string{"https://x.example.com/hook?a=b@c"}, SecretFile: "/etc/key", Events: []string{"node_dead"}},
		"webhook in a file": {Type: MethodNotify, Contacts: []string{"/etc/holdfast/hook"}, Severity: "error", Groups: []string{"g"}, Nodes: []string{"n1"}},
		"command":           {Type: MethodNotify, File: "/ha/tell", Retry: 3, MaxAge: time.Hour},
	}
	for name, m := range good {
		d := notifyDefinition(m)
		if p := d.Validate(); len(p) > 0 {
			t.Errorf("%s: %v", name, p)
		}
		d.Defaults()
		if !d.Equal(d.Sparse()) {
			t.Errorf("%s: sparse is another", name)
		}
	}
	with := func(change func(*Method)) Method {
		m := mailMethod()
		change(&m)
		return m
	}
	bad := map[string]struct {
		m    Method
		path string
	}{
		"nobody":              {Method{Type: MethodNotify}, "contacts"},
		"no server":           {with(func(m *Method) { m.Server = "" }), "server"},
		"a port":              {with(func(m *Method) { m.Server = "x:99999" }), "server"},
		"no sender":           {with(func(m *Method) { m.From = "" }), "from"},
		"two kinds":           {with(func(m *Method) { m.Contacts = append(m.Contacts, "https://x") }), "contacts[1]"},
		"a name":              {with(func(m *Method) { m.Contacts = []string{"A <a@b>"} }), "contacts[0]"},
		"an option":           {with(func(m *Method) { m.Contacts = []string{"-f@b"} }), "contacts[0]"},
		"a user alone":        {with(func(m *Method) { m.User = "u" }), "user"},
		"a password in clear": {with(func(m *Method) { m.User, m.SecretFile, m.TLS = "u", "/p", TLSNone }), "tls"},
		"a relative path":     {with(func(m *Method) { m.User, m.SecretFile = "u", "p" }), "secret_file"},
		"an event":            {with(func(m *Method) { m.Events = []string{"node_ded"} }), "events[0]"},
		"a severity":          {with(func(m *Method) { m.Severity = "fatal" }), "severity"},
		"a group":             {with(func(m *Method) { m.Groups = []string{"h"} }), "groups[0]"},
		"too old":             {with(func(m *Method) { m.MaxAge = MaxNotifyAge + 1 }), "max_age"},
		"too often":           {with(func(m *Method) { m.Retry = -1 }), "retry"},
		"a password in a URL": {Method{Type: MethodNotify, Contacts: []string{"https://u:p@x/"}}, "contacts[0]"},
		"no host":             {Method{Type: MethodNotify, Contacts: []string{"https:///x"}}, "contacts[0]"},
		"two URLs":            {Method{Type: MethodNotify, Contacts: []string{"https://x", "https://y"}}, "contacts"},
		"a server for a URL":  {Method{Type: MethodNotify, Contacts: []string{"https://x"}, Server: "x"}, "server"},
		"a secret of a file":  {Method{Type: MethodNotify, File: "/x", SecretFile: "/y"}, "secret_file"},
		"a file and contacts": {Method{Type: MethodNotify, File: "/x", Contacts: []string{"a@b"}}, "contacts"},
		"a verifier tells":    {Method{File: "/x", Events: []string{"node_dead"}}, "events"},
		"a verifier's file":   {Method{}, "file"},
	}
	for name, c := range bad {
		p := notifyDefinition(c.m).Validate()
		if !slices.ContainsFunc(p, func(p Problem) bool { return p.Path == "methods[0]."+c.path }) {
			t.Errorf("%s: wanted a problem at %s, got %v", name, c.path, p)
		}
	}
}

func TestNotifyMethodFiltersEvents(t *testing.T) {
	bare := Method{Type: MethodNotify}
	some := Method{Type: MethodNotify, Events: []string{"node_up", "node_dead"}}
	errorsOnly := Method{Type: MethodNotify, Severity: "error", Events: []string{"node_up", "node_dead"}}
	filtered := Method{Type: MethodNotify, Nodes: []string{"n1"}, Groups: []string{"g"}}
	for i, c := range []struct {
		m                  Method
		event, node, group string
		want               bool
	}{
		{bare, "node_up", "n1", "", false}, {bare, "node_lost", "n1", "", true}, {bare, "node_dead", "", "", true}, {bare, "of_tomorrow", "", "", true},
		{some, "node_up", "n1", "", true}, {some, "node_lost", "n1", "", false}, {errorsOnly, "node_up", "", "", false}, {errorsOnly, "node_dead", "", "", true},
		{filtered, "rg_error", "n1", "g", true}, {filtered, "rg_error", "n2", "g", false}, {filtered, "rg_error", "", "g", false}, {filtered, "node_dead", "n1", "", false},
		{Method{Type: MethodVerify}, "node_dead", "", "", false},
	} {
		if got := c.m.Tells(c.event, c.node, c.group, (&Definition{}).SeverityOf(c.event)); got != c.want {
			t.Errorf("%d: %s on %s %s: %v", i, c.event, c.node, c.group, got)
		}
	}
}

func TestMailServers(t *testing.T) {
	for text, want := range map[string]string{"m": "m 587", "m:25": "m 25", "[fd00::1]:99": "fd00::1 99", "fd00::1": "fd00::1 587", "10.1.1.1": "10.1.1.1 587"} {
		host, port := (&Method{Server: text}).MailServer()
		if host+" "+port != want {
			t.Errorf("%s: %s %s", text, host, port)
		}
	}
	if _, port := (&Method{Server: "m", TLS: TLSAlong}).MailServer(); port != "465" {
		t.Errorf("tls: %s", port)
	}
}

func TestAdvice(t *testing.T) {
	seen := map[string]bool{}
	for _, name := range HappeningNames() {
		h := FindHappening(name)
		if seen[h.Name] || !slices.Contains(Severities, string(h.Severity)) || h.Severity == SeverityError && h.Advice == "" {
			t.Errorf("%+v", h)
		}
		seen[h.Name] = true
		if a := h.AdviceFor("n1", ""); strings.Contains(a, "NODE ") || strings.Contains(a, "GROUP") {
			t.Errorf("%s: %s", h.Name, a)
		}
	}
}
