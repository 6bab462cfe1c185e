package cluster

import (
	"reflect"
	"strings"
	"testing"
)

// The list names types and fields by text, so the compiler does not notice when one is renamed.
func TestHarmlessFieldsExist(t *testing.T) {
	types := map[string]reflect.Type{}
	var walk func(reflect.Type)
	walk = func(typ reflect.Type) {
		switch typ.Kind() {
		case reflect.Pointer, reflect.Slice:
			walk(typ.Elem())
		case reflect.Struct:
			if types[typ.Name()] != typ {
				types[typ.Name()] = typ
				for f := range typ.Fields() {
					walk(f.Type)
				}
			}
		}
	}
	walk(reflect.TypeFor[Definition]())
	for name, fields := range harmless {
		if types[name] == nil {
			t.Errorf("the definition has no type %s", name)
			continue
		}
		for field := range strings.FieldsSeq(fields) {
			if _, ok := types[name].FieldByName(field); !ok {
				t.Errorf("%s has no field %s", name, field)
			}
		}
	}
}
