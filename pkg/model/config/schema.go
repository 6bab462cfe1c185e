package config

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A schema is one node of a JSON Schema, in draft 7, which editors know best.
type schema struct {
	Draft       string             `json:"$schema,omitempty"`
	Title       string             `json:"title,omitempty"`
	Description string             `json:"description,omitempty"`
	Type        []string           `json:"type,omitempty"`
	Enum        []string           `json:"enum,omitempty"`
	Pattern     string             `json:"pattern,omitempty"`
	AnyOf       []*schema          `json:"anyOf,omitempty"`
	Items       *schema            `json:"items,omitempty"`
	Required    []string           `json:"required,omitempty"`
	Properties  map[string]*schema `json:"properties,omitempty"`
	// Others is false for a struct, and the schema of the values for a map.
	Others json.RawMessage `json:"additionalProperties,omitempty"`
}

// ClusterSchema returns the JSON Schema of the cluster file. It follows the decoder, so it accepts every file that
// DecodeCluster accepts. It knows nothing of the rules between values, such as references.
func ClusterSchema() ([]byte, error) {
	root := schemaOf(reflect.TypeFor[cluster.Definition](), nil)
	root.Draft, root.Title = "http://json-schema.org/draft-07/schema#", "Holdfast cluster file"
	root.Required = []string{"name", "nodes"}
	text, err := json.MarshalIndent(root, "", " ")
	return append(text, '\n'), err
}

// schemaOf describes a type. class has the attributes of the objects in it, and may be nil.
func schemaOf(t reflect.Type, class *attribute.Class) *schema {
	switch {
	case t == durationType:
		return &schema{Type: []string{"string", "number"}}
	case t == timeType:
		return &schema{Type: []string{"string"}}
	}
	switch t.Kind() {
	case reflect.Pointer:
		return schemaOf(t.Elem(), class)
	case reflect.Struct:
		return structSchema(t, class)
	case reflect.Slice: // null is a list whose entries are all commented out
		return &schema{Type: []string{"array", "null"}, Items: schemaOf(t.Elem(), class)}
	case reflect.Map:
		values := schemaOf(t.Elem(), class)
		if t.Elem().Kind() == reflect.String {
			values.Type = append(values.Type, "boolean")
		}
		others, _ := json.Marshal(values) // a schema always encodes
		return &schema{Type: []string{"object", "null"}, Others: others}
	case reflect.Bool:
		return &schema{Type: []string{"boolean", "string"}, Pattern: inAnyCase(cluster.BoolWords())}
	case reflect.Int:
		return &schema{Type: []string{"integer", "string"}, Pattern: "^[-+]?[0-9]+$"}
	}
	return &schema{Type: []string{"string", "number"}}
}

func structSchema(t reflect.Type, class *attribute.Class) *schema {
	s := &schema{Type: []string{"object"}, Properties: map[string]*schema{}, Others: json.RawMessage("false")}
	if shortForm[t] {
		s.Type = append(s.Type, "string", "number")
	}
	for key, i := range keysOf(t).index {
		field := t.Field(i).Type
		if t == reflect.TypeFor[cluster.Definition]() {
			class := attribute.OfList(key)
			if s.Properties[key] = schemaOf(field, class); class != nil {
				s.Properties[key].Description = class.Doc
			}
			continue
		}
		s.Properties[key] = schemaOf(field, class)
		a := attributeFor(class, key, field)
		if a == nil {
			continue
		}
		if words := storedWords(class, a, t, i); len(words) > 0 {
			// The list is for completion. A file may spell these words in other ways, and the decoder judges those.
			s.Properties[key] = &schema{AnyOf: []*schema{{Enum: words}, {Type: []string{"string"}}}}
		}
		s.Properties[key].Description = a.Doc
	}
	for other, own := range otherNames[t] {
		s.Properties[other] = s.Properties[own]
	}
	if _, named := s.Properties["name"]; named {
		s.Required = []string{"name"}
	}
	return s
}

// attributeFor returns the attribute whose text also fits a key of the file, or nil. A key such as no_port_probes says
// the opposite of its attribute.
func attributeFor(class *attribute.Class, key string, field reflect.Type) *attribute.Attribute {
	if class == nil || strings.HasPrefix(key, "no_") || field.Kind() == reflect.Struct && field != timeType {
		return nil
	}
	return class.Spelled(key)
}

// storedWords returns the values of an enumeration as a file has them, in a field of the objects of type t. clmgr takes
// other words for some, and has words for "not set".
func storedWords(class *attribute.Class, a *attribute.Attribute, t reflect.Type, field int) (words []string) {
	if a.Kind != attribute.KindEnum || t.Field(field).Type.Kind() != reflect.String {
		return nil
	}
	for _, typed := range a.Values {
		d := class.Sample(a, typed)
		if d == nil {
			continue
		}
		for _, object := range reflect.ValueOf(*d).Fields() {
			if object.Kind() == reflect.Slice && object.Len() > 0 {
				object = object.Index(0)
			}
			if object.Type() == t && object.Field(field).String() != "" {
				words = append(words, object.Field(field).String())
			}
		}
	}
	return words
}

// inAnyCase returns a pattern for words of small letters. The patterns of JSON Schema have no flag for that.
func inAnyCase(words []string) string {
	words = slices.Clone(words)
	for i, word := range words {
		var b strings.Builder
		for _, r := range word {
			b.WriteString("[" + strings.ToUpper(string(r)) + string(r) + "]")
		}
		words[i] = b.String()
	}
	return "^(" + strings.Join(words, "|") + ")$"
}
