package manual

import (
	"cmp"
	"fmt"
	"reflect"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/simulate"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/check"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/clutils"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/cspoc"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/discover"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/testtool"
	"github.com/holdfast-ha/holdfast/pkg/tools/importer"
)

// outputs describes the output of each command with -o json, form 1.
var outputs = []struct {
	command string
	value   any // a value of the output type, or a string that describes it
	list    bool
}{
	{"query CLASS, query snapshot, query user, query group, query agent, query fence_agent, view log without a name", "for each object an object: its attributes by their names, all values as text", true},
	{"query status; clstat -o json", api.Status{}, false},
	{"query event", api.Event{}, true},
	{"query event FOLLOW=yes: one object a line, without end", api.Event{}, false},
	{"query timeline", api.Timeline{}, false},
	{"query takeover", api.Takeover{}, true},
	{"query audit", api.AuditRecord{}, true},
	{"query notification", api.NotificationList{}, false},
	{"query backup", api.BackupList{}, false},
	{"query update", api.Update{}, false},
	{"start backup", api.BackupRun{}, false},
	{"query image", api.ImageList{}, false},
	{"restore image, test image, view image", api.ImageRestored{}, false},
	{"manage logs collect", cspoc.Collected{}, false},
	{"query client", api.Client{}, true},
	{"add client", api.ClientAccess{}, false},
	{"add login", api.LoginLink{}, false},
	{"view log NAME", session.LogText{}, false},
	{"view snapshot", api.SnapshotText{}, false},
	{"view subsystem", clutils.Subsystem{}, false},
	{"export", api.Definition{}, false},
	{"diff, compare, apply --plan", api.Diff{}, false},
	{"verify cluster, verify method", api.VerifyReport{}, false},
	{"sync file_collection, verify file_collection, sync differences, restore file; add, modify and delete of user and group", api.RemoteOperation{}, false},
	{"verify cluster FILE=..., with DAEMON=no or where no cluster can be asked", api.CheckReport{}, false},
	{"describe agent, describe fence_agent", discover.Description{}, false},
	{"import pacemaker, import keepalived", importer.Result{}, false},
	{"explain", api.Explanation{}, false},
	{"explain outage", api.Outage{}, false},
	{"view report availability", api.Availability{}, false},
	{"explain with a problem code", problem.Entry{}, false},
	{"check", check.Checked{}, false},
	{"simulate", simulate.Report{}, false},
	{"test cluster", testtool.DrillReport{}, false},
	{"test cluster PLAN=..., test deadman RESET=yes", testtool.TestReport{}, false},
	{"qualify cluster", testtool.Qualification{}, false},
	{"test deadman", api.DeadmanReport{}, true},
	{"add cluster", api.CreateClusterReply{}, false},
	{"add token; add node, after its result", api.JoinToken{}, false},
	{"every other command", session.Result{}, false},
	{"a command that fails, on the standard error", session.ErrorOutput{}, false},
}

// OutputReference generates docs/reference/output.md.
func OutputReference() string {
	m := &markdown{}
	m.title("Output for programs", "", "-o json and -o yaml")
	m.text("This page is made from the types that are written (`make docs`); a test compares them.")
	m.text("Every action of `clmgr` takes `-o json` and `-o yaml`. YAML is the same in another notation: the same keys in the same order. " +
		"There is one document for each answer; `clmgr -M` and commands with two answers write several (in YAML with `---` between them). " +
		"Warnings and what a command waits for go to the standard error, as text. The exit status is the same in every form (`clmgr help status`).")
	m.text("**The form has a number.** This is form 1. Keys may be added to it; none is taken away, renamed, or given another type without a new number. " +
		"A program that is to outlive upgrades writes `-o json/1` or `-o yaml/1`: a clmgr that no longer writes form 1 refuses it with exit status 4 instead of " +
		"answering in another. `-o json` is the newest.")
	m.text("A key marked with ? is left out when it is empty, zero or not known. Times are RFC 3339, with fractions of a second. What is not known is UNKNOWN, or null " +
		"where a number would stand. Attributes of `query CLASS` are those of `clmgr.md`; `-a` chooses some. `-c`, `-d X` and `-x` are PowerHA's forms: in `-c` a colon " +
		"within a value is marked by a backslash. `-o csv` has the fields of `-c`; a text that begins with =, +, - or @ gets an apostrophe, so that no spreadsheet runs it.")
	m.heading("Output of each command")
	var rows [][]string
	var order []reflect.Type
	for _, o := range outputs {
		text, isText := o.value.(string)
		if !isText {
			t := reflect.TypeOf(o.value)
			order = append(order, t)
			text = "[" + objectName(t) + "](#" + strings.ToLower(objectName(t)) + ")"
		}
		if o.list {
			text = "list: " + text
		}
		rows = append(rows, []string{o.command, text})
	}
	m.table([]string{"command", "document"}, rows)
	m.heading("Codes of errors")
	m.text("Each error has a `code`. Decide by it, and never by the sentence, which may change.")
	rows = nil
	for _, c := range exit.Codes {
		rows = append(rows, []string{"`" + string(c.Code) + "`", c.Meaning})
	}
	m.table([]string{"code", "meaning"}, rows)
	m.heading("Objects")
	done := map[reflect.Type]bool{}
	for len(order) > 0 {
		t := order[0]
		order = order[1:]
		if done[t] {
			continue
		}
		done[t] = true
		m.sub(objectName(t))
		var keys [][]string
		for _, f := range jsonFields(t) {
			kind, inner := jsonKind(f.kind)
			if inner != nil {
				order = append(order, inner)
			}
			keys = append(keys, []string{f.key, kind})
		}
		m.table([]string{"key", "value"}, keys)
	}
	return m.String()
}

// objectNames holds the headings of objects whose Go names differ. Programs and pages refer to them.
var objectNames = map[string]string{"Checked": "checked", "Collected": "collected", "ErrorOutput": "errorOutput", "LogText": "logText", "Result": "result",
	"Subsystem": "subsystem"}

func objectName(t reflect.Type) string {
	if t.PkgPath() == reflect.TypeFor[importer.Result]().PkgPath() { // other objects have the same names
		return "Import" + t.Name()
	}
	return cmp.Or(objectNames[t.Name()], t.Name())
}

type jsonField struct {
	key  string
	kind reflect.Type
}

// jsonFields lists the keys of a struct as encoding/json writes them.
func jsonFields(t reflect.Type) []jsonField {
	var out []jsonField
	for f := range t.Fields() {
		tag := f.Tag.Get("json")
		if f.Anonymous && tag == "" {
			out = append(out, jsonFields(f.Type)...)
			continue
		}
		key, more, _ := strings.Cut(tag, ",")
		if key == "-" || !f.IsExported() {
			continue
		}
		if key == "" {
			key = f.Name
		}
		if strings.Contains(more, "omitempty") || strings.Contains(more, "omitzero") {
			key += " ?"
		}
		out = append(out, jsonField{key, f.Type})
	}
	return out
}

// jsonKind returns a type's name in JSON terms, and any struct in it that has its own table.
func jsonKind(t reflect.Type) (string, reflect.Type) {
	switch {
	case t == reflect.TypeFor[time.Time]():
		return "time", nil
	case t.Kind() == reflect.Pointer:
		k, inner := jsonKind(t.Elem())
		return k + " or null", inner
	case t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Uint8:
		return "base64 text", nil
	case t.Kind() == reflect.Slice:
		k, inner := jsonKind(t.Elem())
		return "list of " + k, inner
	case t.Kind() == reflect.Map:
		k, inner := jsonKind(t.Elem())
		return "object by name: " + k, inner
	case t.Kind() == reflect.Struct:
		return fmt.Sprintf("[%s](#%s)", objectName(t), strings.ToLower(objectName(t))), t
	case t.Kind() == reflect.String:
		return "text", nil
	case t.Kind() == reflect.Bool:
		return "true or false", nil
	case t.Kind() == reflect.Float64:
		return "number", nil
	}
	return "whole number", nil
}
