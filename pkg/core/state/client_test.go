package state

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"
)

var clientKey = strings.Repeat("ab", 32)

// A name has one valid certificate, which ends on deletion or expiry. A later certificate for the name has a different
// number.
func TestClients(t *testing.T) {
	apply := founded(t, "a")
	add := Command{By: "root", ClientAdd: &ClientAdd{Name: "alice", Role: "operate", Key: clientKey, Expires: t0.Add(time.Hour)}}
	s := apply(add) // entry 2
	before := s
	c := s.Client("alice")
	if c == nil || c.Number != 2 || c.Role != "operate" || c.Key != clientKey || c.By != "root" || s.Client("bob") != nil {
		t.Fatalf("%+v", c)
	}
	b, err := s.Encode()
	if err != nil {
		t.Fatalf("%v %.40s", err, b)
	}
	back, err := Decode(b)
	if err != nil || !reflect.DeepEqual(back.Client("alice"), c) {
		t.Fatalf("%v: %+v", err, back)
	}
	if _, r := Apply(s, Entry{Index: 3, Term: 1, Command: &add}); r.Refused == "" {
		t.Error("a second certificate of the name is taken")
	}
	s = apply(Command{ClientDelete: &ClientDelete{Names: []string{"alice"}}}) // entry 3
	if s.Client("alice") != nil || before.Client("alice") == nil {
		t.Fatal("the deleted certificate is good still, or an older state was changed")
	}
	if s = apply(add); s.Client("alice").Number != 4 {
		t.Fatalf("%+v", s.Client("alice"))
	}
	late := add
	late.At = t0.Add(2 * time.Hour)
	late.ClientAdd = &ClientAdd{Name: "alice", Role: "view", Key: clientKey, Expires: t0.Add(3 * time.Hour)}
	if next, r := Apply(s, Entry{Index: 5, Term: 1, Command: &late}); r.Refused != "" || next.Client("alice").Role != "view" {
		t.Errorf("after its expiry the name is not free: %+v", r)
	}
}

// The list is bounded, and only expired clients are dropped to make room.
func TestClientsAreBounded(t *testing.T) {
	apply := founded(t, "a")
	var s *State
	for i := range MaxClients {
		s = apply(Command{ClientAdd: &ClientAdd{Name: fmt.Sprintf("c%d", i), Role: "view", Key: clientKey, Expires: t0.Add(time.Duration(i+1) * time.Minute)}})
	}
	one := &Command{At: t0, ClientAdd: &ClientAdd{Name: "one", Role: "view", Key: clientKey, Expires: t0.Add(time.Hour)}}
	if _, r := Apply(s, Entry{Index: s.Index + 1, Term: 1, Command: one}); r.Refused == "" {
		t.Error("one too many was taken")
	}
	one.At = t0.Add(time.Minute)
	if next, r := Apply(s, Entry{Index: s.Index + 1, Term: 1, Command: one}); r.Refused != "" || len(next.Clients) != MaxClients || next.Client("c0") != nil {
		t.Errorf("%+v, %d clients", r, len(next.Clients))
	}
}

func TestMalformedClientsAreRefused(t *testing.T) {
	for _, text := range []string{`{"a":null}`, `{"a":{"name":"b","role":"view"}}`, `{"a":{"name":"a","role":"root"}}`} {
		if _, err := Decode([]byte(`{"format":6,"state":{"format":5,"clients":` + text + `}}`)); err == nil || !strings.Contains(err.Error(), "client") {
			t.Errorf("%s: %v", text, err)
		}
	}
}
