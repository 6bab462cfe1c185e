package cluster

import (
	"reflect"
	"slices"
	"strings"
)

// A field is one of a struct's that can have text in it.
type field struct {
	index    int
	name     string
	key      string // in a cluster file
	harmless bool   // see harmless
}

// structFields has the fields of each struct in a definition, without numbers, switches and what is not exported.
var structFields = addFields(map[reflect.Type][]field{}, reflect.TypeFor[Definition]())

func addFields(to map[reflect.Type][]field, t reflect.Type) map[reflect.Type][]field {
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Map:
		addFields(to, t.Elem())
	case reflect.Struct:
		var list []field
		listed := strings.Fields(harmless[t.Name()])
		for f := range t.Fields() {
			if key, _, _ := strings.Cut(f.Tag.Get("json"), ","); f.IsExported() && f.Type.Kind() > reflect.Complex128 {
				list = append(list, field{f.Index[0], f.Name, key, slices.Contains(listed, f.Name)})
				addFields(to, f.Type)
			}
		}
		to[t] = list
	}
	return to
}
