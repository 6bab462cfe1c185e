// Package downgrade encodes the state for a reader that knows only an older format, such as the clmgr of an earlier
// release, which refuses every unknown key. The result lacks the newer data, so it is suitable for simulations but must
// never be stored.
package downgrade

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// Oldest is the format of the first release. A reader that does not name its format gets this one.
const Oldest = 8

// keyList has each stored key with the format that brought it. TestStoredKeys in package state keeps it complete.
//
//go:embed keys.txt
var keyList string

var formatOfKey = sync.OnceValue(func() map[string]int {
	out := map[string]int{}
	for line := range strings.Lines(keyList) {
		format, key, _ := strings.Cut(strings.TrimSpace(line), " ")
		out[key], _ = strconv.Atoi(format) // TestStoredKeys validates each line
	}
	return out
})

// encoded mirrors the output of state.Encode.
type encoded struct {
	state.State
	Events []state.Event `json:"events"`
}

// Encode is like s.Encode, but omits the keys added after format, which must be at least Oldest.
func Encode(s *state.State, format int) ([]byte, error) {
	if format < Oldest {
		return nil, fmt.Errorf("cannot write the state in format %d: the oldest is %d", format, Oldest)
	}
	whole, err := s.Encode()
	if err != nil || format >= state.Format {
		return whole, err
	}
	var envelope struct {
		Format int             `json:"format"`
		State  json.RawMessage `json:"state"`
	}
	if err = json.Unmarshal(whole, &envelope); err == nil {
		envelope.State, err = prune(envelope.State, reflect.TypeFor[encoded](), "state", format)
	}
	if err != nil {
		return nil, fmt.Errorf("write the state in format %d: %w", format, err)
	}
	envelope.Format = min(envelope.Format, format)
	return json.Marshal(envelope)
}

// prune removes the newer keys from a value of type t. It needs the type to tell a struct from a map, whose keys are
// names that users have chosen.
func prune(value json.RawMessage, t reflect.Type, path string, format int) (json.RawMessage, error) {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if t == reflect.TypeFor[cluster.Definition]() {
		path = "definition" // its keys are listed once, wherever it occurs
	}
	var err error
	switch value[0] {
	case '[':
		var list []json.RawMessage
		if err = json.Unmarshal(value, &list); err != nil {
			return nil, err
		}
		for i := range list {
			if list[i], err = prune(list[i], t.Elem(), path, format); err != nil {
				return nil, err
			}
		}
		if t.Elem() == reflect.TypeFor[cluster.Dependency]() { // one of a newer kind is empty now, and so invalid
			list = slices.DeleteFunc(list, func(x json.RawMessage) bool { return string(x) == "{}" })
		}
		return json.Marshal(list)
	case '{':
		var object map[string]json.RawMessage
		if err = json.Unmarshal(value, &object); err != nil {
			return nil, err
		}
		for key, v := range object {
			if t.Kind() == reflect.Map {
				object[key], err = prune(v, t.Elem(), path, format)
			} else if formatOfKey()[path+"."+key] > format {
				delete(object, key)
			} else if field := fieldOf(t, key); field != nil {
				object[key], err = prune(v, field, path+"."+key, format)
			}
			if err != nil {
				return nil, err
			}
		}
		return json.Marshal(object)
	}
	return value, nil
}

// fieldOf returns the type of the struct field with this JSON key, or nil.
func fieldOf(t reflect.Type, key string) reflect.Type {
	for _, f := range reflect.VisibleFields(t) {
		if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); f.IsExported() && (name == key || name == "" && f.Name == key) {
			return f.Type
		}
	}
	return nil
}
