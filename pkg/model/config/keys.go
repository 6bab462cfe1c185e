package config

import (
	"iter"
	"reflect"
	"strings"
	"sync"
)

// structKeys are the keys of a struct in a file.
type structKeys struct {
	keys     []string        // in the order of the fields
	index    map[string]int  // of each key's field
	optional map[string]bool // a zero is left out
}

// knownKeys has the *structKeys of each reflect.Type, because reading the tags costs more than reading the values.
var knownKeys sync.Map

func keysOf(t reflect.Type) *structKeys {
	known, _ := knownKeys.Load(t)
	if k, ok := known.(*structKeys); ok {
		return k
	}
	k := &structKeys{index: map[string]int{}, optional: map[string]bool{}}
	for i := range t.NumField() {
		tag := t.Field(i).Tag.Get("json")
		if key, _, _ := strings.Cut(tag, ","); key != "" && key != "-" {
			k.keys, k.index[key], k.optional[key] = append(k.keys, key), i, strings.HasSuffix(tag, ",omitempty")
		}
	}
	knownKeys.Store(t, k)
	return k
}

// saidIn yields the fields of a struct that a file must name, with their keys.
func saidIn(v reflect.Value) iter.Seq2[string, reflect.Value] {
	return func(yield func(string, reflect.Value) bool) {
		k := keysOf(v.Type())
		for _, key := range k.keys {
			if value := v.Field(k.index[key]); !skip(value, k.optional[key]) && !yield(key, value) {
				return
			}
		}
	}
}

// skip reports whether a value carries no information and can be omitted.
func skip(v reflect.Value, optional bool) bool {
	switch v.Kind() {
	case reflect.Slice, reflect.Map:
		return v.Len() == 0
	case reflect.Int, reflect.Int64, reflect.Bool:
		return v.IsZero() && optional
	case reflect.Struct: // an emptied map is not zero, and would leave a key without a value
		for range saidIn(v) {
			return v.IsZero()
		}
		return true
	}
	return v.IsZero()
}
