package importer

import (
	"cmp"
	"iter"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// Dependency returns the Object of a dependency.
func Dependency(x cluster.Dependency) Object { return Object{"dependency", x.Name()} }

// lists yields the lists of a definition or a group, with their keys in the file.
func lists[T any](of *T) iter.Seq2[string, reflect.Value] {
	return func(yield func(string, reflect.Value) bool) {
		for field, value := range reflect.ValueOf(of).Elem().Fields() {
			key, _, _ := strings.Cut(field.Tag.Get("json"), ",")
			if value.Kind() == reflect.Slice && !yield(key, value) {
				return
			}
		}
	}
}

// classOf returns the class of the objects that a list holds or names.
func classOf(key string) string {
	switch key {
	case "repositories":
		return "repository"
	case "applications":
		return "application_controller"
	}
	return strings.TrimSuffix(key, "s")
}

// objectOf returns the Object of an entry in one of the definition's lists.
func objectOf(key string, entry reflect.Value) Object {
	if x, ok := reflect.TypeAssert[cluster.Dependency](entry); ok {
		return Dependency(x)
	}
	return Object{classOf(key), entry.FieldByName("Name").String()}
}

// objectAt returns the entry at an index of a list, or the cluster if key names no list.
func objectAt(d *cluster.Definition, key string, index int) Object {
	for k, list := range lists(d) {
		if k == key && index >= 0 && index < list.Len() {
			return objectOf(key, list.Index(index))
		}
	}
	return Object{"cluster", d.Name}
}

func objectsOf(d *cluster.Definition) map[Object]bool {
	all := map[Object]bool{}
	for key, list := range lists(d) {
		for i := range list.Len() {
			all[objectOf(key, list.Index(i))] = true
		}
	}
	return all
}

// partsOf lists the resources, monitors and conditions of a group.
func partsOf(d *cluster.Definition, g *cluster.ResourceGroup) []Object {
	var parts []Object
	for key, list := range lists(g) {
		names, ok := reflect.TypeAssert[[]string](list)
		if !ok || key == "nodes" || key == "serial" || key == "parallel" {
			continue
		}
		for _, name := range names {
			parts = append(parts, Object{classOf(key), name})
		}
	}
	for _, name := range g.Applications {
		if a := d.ApplicationController(name); a != nil {
			for _, monitor := range a.Monitors {
				parts = append(parts, Object{"application_monitor", monitor})
			}
		}
	}
	return parts
}

func sorted(objects map[Object]string) []Object {
	return slices.SortedFunc(maps.Keys(objects), func(a, b Object) int {
		return cmp.Or(cmp.Compare(a.Class, b.Class), cmp.Compare(a.Name, b.Name))
	})
}
