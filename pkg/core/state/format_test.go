package state

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// The last release stops at a key that it does not know. So each key of this release, all by itself, must make its command
// or state one of the new format.
func TestEachNewKeyIsKeptFromTheLastRelease(t *testing.T) {
	text, err := os.ReadFile(filepath.Join("testdata", "keys.txt"))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		key, isOfThisRelease := strings.CutPrefix(strings.TrimSpace(line), fmt.Sprint(Format, " "))
		if !isOfThisRelease {
			continue
		}
		paths := []string{key}
		if rest, ok := strings.CutPrefix(key, "definition."); ok {
			paths = nil
			for _, holder := range []string{"command.create.definition", "command.set_definition.definition", "command.stage.definition",
				"state.definition", "state.staged.definition", "state.formers"} {
				paths = append(paths, holder+"."+rest)
			}
		}
		for _, path := range paths {
			names := strings.Split(path, ".")
			value := map[string]any{"command": &Command{}, "state": New()}[names[0]]
			setKey(reflect.ValueOf(value), names[1:])
			if stored, _ := json.Marshal(value); !strings.Contains(string(stored), `"`+names[len(names)-1]+`":`) {
				t.Fatalf("the test could not set %s", path)
			}
			if formatOf(value) != Format {
				t.Errorf("isNew does not report %s", path)
			}
		}
	}
}

// setKey gives the field with that path of JSON keys a value that is not empty.
func setKey(v reflect.Value, path []string) {
	switch t := v.Type(); t.Kind() {
	case reflect.Pointer:
		if v.IsNil() {
			v.Set(reflect.New(t.Elem()))
		}
		setKey(v.Elem(), path)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(t, 1, 1))
		setKey(v.Index(0), path)
	case reflect.Map:
		element := reflect.New(t.Elem()).Elem()
		setKey(element, path)
		v.Set(reflect.MakeMap(t))
		v.SetMapIndex(reflect.Zero(t.Key()), element)
	case reflect.Struct:
		if t == reflect.TypeFor[time.Time]() {
			v.Set(reflect.ValueOf(t0))
		}
		for f, field := range v.Fields() {
			if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); len(path) > 0 && name == path[0] {
				setKey(field, path[1:])
			}
		}
	case reflect.String:
		v.SetString("x")
	case reflect.Bool:
		v.SetBool(true)
	default:
		v.Set(reflect.ValueOf(1).Convert(t))
	}
}

func TestOnlyWhatIsNewWaitsForTheLastUpgrade(t *testing.T) {
	l := newLog(t, three())
	l.ok(Command{NodeBoot: &NodeBoot{Node: "n1", BootID: "1", Format: Format}})
	l.ok(Command{NodeBoot: &NodeBoot{Node: "n2", BootID: "2", Format: OldestPeer}})
	old, added := &Command{Noop: &Noop{}}, &Command{AcceptData: &AcceptData{}}
	if got := l.s.CannotRead(added); !slices.Equal(got, []string{"n2"}) || l.s.Upgraded() || l.s.CannotRead(old) != nil {
		t.Errorf("%q cannot read the new command, and %q the old one", got, l.s.CannotRead(old))
	}
	command, _ := old.Encode()
	if storedFormat(t, string(command)) != OldestPeer || storedFormat(t, string(mustEncode(t, l.s))) != OldestPeer {
		t.Errorf("the last release cannot read %s, or the state", command)
	}
	l.ok(Command{NodeBoot: &NodeBoot{Node: "n2", BootID: "2", Format: Format}})
	if got := l.s.CannotRead(added); len(got) > 0 || !l.s.Upgraded() {
		t.Errorf("after the last upgrade, %q cannot read it", got)
	}
}

// After an upgrade of all nodes at once, the log names their old formats until they have booted. A new era must begin anyway,
// or a restored log could give a running group to a second node.
func TestOldFormatsInTheLogDoNotSkipTheStartOfAnEra(t *testing.T) {
	l := newLog(t, three())
	l.ok(Command{NodeBoot: &NodeBoot{Node: "n1", BootID: "1", Format: 8}})
	if !l.s.NeedsCold(1<<40) || l.s.CannotRead(&Command{Cold: &Cold{}}) != nil {
		t.Error("a new era does not begin with Cold")
	}
}

func TestFalseOffFromBeforeTheCodesIsStillDistrusted(t *testing.T) {
	d := three()
	d.FenceDevices = []cluster.FenceDevice{{Name: "sw", Agent: "/sw", Nodes: []string{"n1"}}}
	l := newLog(t, d)
	c, err := DecodeCommand([]byte(`{"format":7,"command":{"fence_check":{"device":"sw","failed":"it reports node n1 as off, but that node answers"}}}`))
	if err != nil {
		t.Fatal(err)
	}
	l.ok(*c)
	l.ok(Command{FenceCheck: &FenceCheck{Device: "sw", Failed: "denied", Cause: problem.OffFailed.Code}})
	restored, err := Decode(mustEncode(t, l.s))
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range []*State{l.s, restored} {
		if f := s.FenceChecks["sw"]; !f.FalseOff() || f.Cause != "" || s.DoubtsOff("sw", "n1") == "" {
			t.Errorf("%+v", f)
		}
	}
}
