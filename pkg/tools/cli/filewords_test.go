package cli

import (
	"reflect"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// Every key that a cluster file has for an object is accepted on the command line too.
func TestFileKeysAreAttributes(t *testing.T) {
	classes := map[string]string{"sites": "site", "settings": "cluster", "events": "event_command"} // by the file's word, where it is not the plural
	for _, c := range attribute.Classes() {
		classes[c.Name+"s"], classes[strings.TrimSuffix(c.Name, "y")+"ies"] = c.Name, c.Name
	}
	elsewhere := map[string]string{
		"repository lost":                   "set by clmgr confirm quorum_lost alone",
		"cluster timings":                   "each timing is an attribute: L_HARD, L_SOFT, ...",
		"dependency different_nodes":        "an object in the file: SEPARATE=NODE HIGH= INTERMEDIATE= LOW=",
		"dependency same_site":              "see below",
		"dependency same_node":              "see below",
		"application_controller start_args": "see below", "application_controller stop_args": "see below",
		"application_monitor monitor_args":      "see below",
		"application_controller reload_args":    "see below",
		"application_controller assistant_args": "see below", "application_controller standby_assistant_args": "see below",
	}
	key := func(f reflect.StructField) string { k, _, _ := strings.Cut(f.Tag.Get("json"), ","); return k }
	seen := 0
	for f := range fieldsOf(reflect.TypeFor[cluster.Definition]()) {
		object := f.Type
		if object.Kind() == reflect.Slice {
			object = object.Elem()
		}
		if object.Kind() != reflect.Struct {
			continue
		}
		c := grammar.ClassNamed(classes[key(f)])
		if c == nil {
			t.Errorf("no class for %s", key(f))
			continue
		}
		for k := range fieldsOf(object) {
			name := strings.ToUpper(key(k))
			if _, known := elsewhere[c.Name+" "+key(k)]; known || name == "" || name == "-" {
				continue
			}
			seen++
			if a := grammar.InTable(c, attribute.Assignment{Attribute: name}); name != "NAME" && c.Attribute(a.Attribute) == nil {
				t.Errorf("%s: %s is a key of the file and no attribute", c.Name, name)
			}
		}
	}
	if seen < 150 {
		t.Errorf("only %d keys", seen)
	}
}

func fieldsOf(t reflect.Type) func(func(reflect.StructField) bool) {
	return func(yield func(reflect.StructField) bool) {
		for field := range t.Fields() {
			if field.IsExported() && !yield(field) {
				return
			}
		}
	}
}

func TestClusterFileSpellingIsAccepted(t *testing.T) {
	for _, c := range []struct{ line, want string }{
		{"add application_controller app START_SCRIPT=/a/start STOP_SCRIPT=/a/stop ASSISTANT=/a/check assistant_args=x", "STARTSCRIPT=/a/start|STOPSCRIPT=/a/stop|ASSISTANT=/a/check x"},
		{"add application_controller app START_SCRIPT=/a/start start_args='x y' STOP_SCRIPT=/a/stop", "STARTSCRIPT=/a/start x y|STOPSCRIPT=/a/stop"},
		{"add dependency SAME_NODE=rg1,rg2", "SAME=NODE|GROUPS=rg1,rg2"},
		{"add dependency SAME_SITE=rg1,rg2", "SAME=SITE|GROUPS=rg1,rg2"},
		{"modify network lan PRIVATE=yes", "PUBLIC=no"},
		{"add rg rg1 NODES=a,b service_ips=x ALL_FILE_SYSTEMS=yes", "NODES=a,b|SERVICE_LABEL=x|FILESYSTEM=ALL"},
		{"query ac START_SCRIPT=/a", "STARTSCRIPT=/a"},
		{"add am m MONITOR_METHOD=/m", "MONITORMETHOD=/m"},
	} {
		words, err := cluster.SplitCommand(c.line)
		if err != nil {
			t.Fatal(err)
		}
		cmd, err := session.Parse(words)
		if err != nil {
			t.Fatal(err)
		}
		a, err := grammar.FindAction(cmd.Words[0])
		if err != nil {
			t.Fatal(err)
		}
		target, err := a.Target(cmd.Words[1:])
		if err != nil {
			t.Fatal(err)
		}
		s := &session.Session{Command: cmd}
		grammar.FileSpelling(s, target)
		var got []string
		for _, x := range s.Set {
			got = append(got, strings.ToUpper(x.Attribute)+"="+x.Value)
		}
		if strings.Join(got, "|") != c.want {
			t.Errorf("%s: %q, want %q", c.line, got, c.want)
		}
	}
}
