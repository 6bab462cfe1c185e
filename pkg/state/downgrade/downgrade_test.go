package downgrade

import (
	"bytes"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// mapKey is the key of every map in the filled state. It is also a key of format 9, because a group may have such a
// name.
const mapKey = "retry"

// fill sets every field, so that every key is written.
func fill(v reflect.Value, above []reflect.Type) {
	switch t := v.Type(); t.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(t.Elem()))
		fill(v.Elem(), above)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(t, 1, 1))
		fill(v.Index(0), above)
	case reflect.Map:
		key, value := reflect.New(t.Key()).Elem(), reflect.New(t.Elem()).Elem()
		fill(key, above)
		fill(value, above)
		v.Set(reflect.MakeMap(t))
		v.SetMapIndex(key, value)
	case reflect.Struct:
		if slices.Contains(above, t) {
			return
		}
		if u, ok := v.Addr().Interface().(interface{ UnmarshalText([]byte) error }); ok {
			for _, text := range []string{"2030-01-01T00:00:00Z", "10.0.0.1", "10.0.0.1/24"} {
				if u.UnmarshalText([]byte(text)) == nil {
					return
				}
			}
		}
		for f, field := range v.Fields() {
			if f.IsExported() {
				fill(field, append(above, t))
			}
		}
	case reflect.String:
		v.SetString(mapKey)
	case reflect.Bool:
		v.SetBool(true)
	default:
		v.Set(reflect.ValueOf(1).Convert(t))
	}
}

// keysIn lists the keys of a filled state as keys.txt names them. It uses no types, unlike prune.
func keysIn(value any, path string, out map[string]bool) {
	if slices.Contains([]string{"state.definition", "state.staged.definition", "state.formers"}, path) {
		path = "definition"
	}
	switch value := value.(type) {
	case []any:
		for _, v := range value {
			keysIn(v, path, out)
		}
	case map[string]any:
		for key, v := range value {
			if len(value) == 1 && (key == mapKey || key == "1") {
				keysIn(v, path, out)
				continue
			}
			out[path+"."+key] = true
			keysIn(v, path+"."+key, out)
		}
	}
}

func encodedKeys(t *testing.T, s *state.State, format int) (int, map[string]bool) {
	t.Helper()
	b, err := Encode(s, format)
	if err != nil {
		t.Fatal(err)
	}
	var envelope struct {
		Format int
		State  any
	}
	if err := json.Unmarshal(b, &envelope); err != nil {
		t.Fatal(err)
	}
	keys := map[string]bool{}
	keysIn(envelope.State, "state", keys)
	return envelope.Format, keys
}

func TestReaderGetsExactlyKeysOfItsFormat(t *testing.T) {
	s := state.New()
	fill(reflect.ValueOf(s).Elem(), nil)
	_, all := encodedKeys(t, s, state.Format)
	for key, format := range formatOfKey() {
		// The histories are not exported, so they are not filled.
		if history := strings.HasPrefix(key, "state.events") || strings.HasPrefix(key, "state.applied."); format > Oldest &&
			!history && !strings.HasPrefix(key, "command.") && !all[key] {
			t.Errorf("the filled state lacks %s, so its removal is not tested", key)
		}
	}
	for format := Oldest; format < state.Format; format++ {
		written, got := encodedKeys(t, s, format)
		if written != format {
			t.Errorf("asked for format %d, got %d", format, written)
		}
		for _, key := range slices.Sorted(maps.Keys(all)) {
			since := formatOfKey()[key]
			if want := since <= format; since == 0 || got[key] != want {
				t.Errorf("format %d: %s is of format %d, and present is %v", format, key, since, got[key])
			}
		}
	}
}

func TestDowngradePreservesRemainingData(t *testing.T) {
	s := state.New()
	s.Index = 1<<63 + 1 // a float would round it
	s.Definition = &cluster.Definition{Name: "c", ResourceGroups: []cluster.ResourceGroup{{Name: "retry"}},
		ServiceIPs: []cluster.ServiceIP{{Name: "svc", NoConnectionReset: true}}}
	s.Groups = map[string]*state.Group{"retry": {Name: "retry", Retry: &state.Retry{Tries: 1}}}
	b, err := Encode(s, Oldest)
	if err != nil {
		t.Fatal(err)
	}
	got, err := state.Decode(b)
	if err != nil {
		t.Fatal(err)
	}
	if s.Groups["retry"].Retry == nil {
		t.Fatal("the daemon's own state was changed")
	}
	s.Groups["retry"].Retry, s.Definition.ServiceIPs[0].NoConnectionReset = nil, false
	want, _ := s.Encode()
	if again, err := got.Encode(); err != nil || !bytes.Equal(again, want) {
		t.Errorf("got  %s (%v)\nwant %s", again, err, want)
	}
	if _, err := Encode(s, Oldest-1); err == nil {
		t.Error("a format before the first release was accepted")
	}
}

func TestDependencyOfNewerKindIsLeftOut(t *testing.T) {
	s := state.New()
	known := cluster.Dependency{Parent: "db", Child: "ascs"}
	s.Definition = &cluster.Definition{Name: "c", Dependencies: []cluster.Dependency{{Apart: []string{"ascs", "ers"}}, known}}
	b, err := Encode(s, Oldest)
	if err != nil {
		t.Fatal(err)
	}
	got, err := state.Decode(b)
	if err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(got.Definition.Dependencies, []cluster.Dependency{known}) {
		t.Errorf("an old reader gets %+v", got.Definition.Dependencies)
	}
}
