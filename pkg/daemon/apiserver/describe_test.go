package apiserver

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// The API description is generated from the table of calls and from the types and comments of package api.

// confirmed is a parameter of all reads of the replicated state.
const confirmed = "yes: the answer includes every change that was acknowledged to anyone before the call; without a quorum it is the error unavailable"

type object = map[string]any

// words holds the comments on the types, fields and constants of package api.
type words struct {
	types  map[string]string
	fields map[string]string                  // Type.Field
	enums  map[string][]struct{ v, d string } // by the type's name, in their order
}

func readWords(t *testing.T) words {
	t.Helper()
	w := words{map[string]string{}, map[string]string{}, map[string][]struct{ v, d string }{}}
	w.read(t, "../../api/", "")
	w.read(t, "../../lvm/", lvmPrefix)
	return w
}

// lvmPrefix keeps the types of package lvm apart from those of api with the same names.
const lvmPrefix = "LVM"

func nameOf(t reflect.Type) string {
	if strings.HasSuffix(t.PkgPath(), "/pkg/lvm") {
		return lvmPrefix + t.Name()
	}
	return t.Name()
}

func (w words) read(t *testing.T, dir, prefix string) {
	t.Helper()
	files, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		if !strings.HasSuffix(file.Name(), ".go") || strings.HasSuffix(file.Name(), "_test.go") {
			continue
		}
		f, err := parser.ParseFile(token.NewFileSet(), dir+file.Name(), nil, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range f.Decls {
			g, ok := d.(*ast.GenDecl)
			if !ok {
				continue
			}
			for _, s := range g.Specs {
				switch s := s.(type) {
				case *ast.TypeSpec:
					w.types[prefix+s.Name.Name] = plain(g.Doc, s.Doc)
					if st, ok := s.Type.(*ast.StructType); ok {
						for _, field := range st.Fields.List {
							for _, n := range field.Names {
								w.fields[prefix+s.Name.Name+"."+n.Name] = plain(field.Doc, field.Comment)
							}
						}
					}
				case *ast.ValueSpec:
					if kind, ok := s.Type.(*ast.Ident); ok && g.Tok == token.CONST {
						if lit, ok := s.Values[0].(*ast.BasicLit); ok && lit.Kind == token.STRING {
							v, _ := strconv.Unquote(lit.Value)
							w.enums[prefix+kind.Name] = append(w.enums[prefix+kind.Name], struct{ v, d string }{v, plain(s.Doc, s.Comment)})
						}
					}
				}
			}
		}
	}
}

func plain(groups ...*ast.CommentGroup) string {
	var out []string
	for _, g := range groups {
		if g != nil {
			out = append(out, strings.Fields(g.Text())...)
		}
	}
	return strings.Join(out, " ")
}

// A describer generates schemas for Go types, as encoding/json encodes them.
type describer struct {
	words   words
	schemas object
	// asked holds the request types, in which the server rejects unknown fields. Answers may gain fields.
	asked map[string]bool
}

func (d *describer) ref(name string) object { return object{"$ref": "#/components/schemas/" + name} }

func (d *describer) schema(t reflect.Type, asked bool) object {
	switch t {
	case reflect.TypeFor[time.Time]():
		return object{"type": "string", "format": "date-time"}
	case reflect.TypeFor[[]byte]():
		return object{"type": []string{"string", "null"}, "contentEncoding": "base64"}
	}
	switch t.Kind() {
	case reflect.Struct:
		return d.named(t, asked)
	case reflect.Pointer:
		inner := d.schema(t.Elem(), asked)
		if kind, ok := inner["type"].(string); ok {
			inner["type"] = []string{kind, "null"}
			return inner
		}
		return object{"anyOf": []any{inner, object{"type": "null"}}}
	case reflect.Slice:
		return object{"type": []string{"array", "null"}, "items": d.schema(t.Elem(), asked)}
	case reflect.Map:
		if t.Elem().Kind() == reflect.Interface {
			return object{"type": "object"}
		}
		return object{"type": []string{"object", "null"}, "additionalProperties": d.schema(t.Elem(), asked)}
	case reflect.String:
		values := d.words.enums[nameOf(t)]
		if t.PkgPath() == "" || len(values) == 0 {
			return object{"type": "string"}
		}
		if _, ok := d.schemas[nameOf(t)]; !ok {
			list, text := []string{}, d.words.types[nameOf(t)]
			for _, v := range values {
				list = append(list, v.v)
				if v.d != "" {
					text += fmt.Sprintf("\n- %q: %s", v.v, v.d)
				}
			}
			d.schemas[nameOf(t)] = object{"type": "string", "enum": list, "description": text}
		}
		return d.ref(nameOf(t))
	case reflect.Bool:
		return object{"type": "boolean"}
	case reflect.Float64:
		return object{"type": "number", "format": "double"}
	case reflect.Int, reflect.Int64:
		return object{"type": "integer", "format": "int64"}
	case reflect.Uint64:
		return object{"type": "integer", "minimum": 0}
	}
	panic(fmt.Sprintf("no schema for %v", t))
}

func (d *describer) named(t reflect.Type, asked bool) object {
	if known, ok := d.schemas[nameOf(t)]; ok {
		if d.asked[nameOf(t)] != asked && known != nil {
			panic(nameOf(t) + " is both asked with and answered: an answer may grow, a request may not")
		}
		return d.ref(nameOf(t))
	}
	d.asked[nameOf(t)] = asked
	d.schemas[nameOf(t)] = nil // being made: types may hold themselves
	s := object{"type": "object", "description": d.words.types[nameOf(t)]}
	props, required := object{}, []string{}
	var add func(t reflect.Type)
	add = func(t reflect.Type) {
		for f := range t.Fields() {
			tag, opts, _ := strings.Cut(f.Tag.Get("json"), ",")
			if f.Anonymous && tag == "" {
				add(f.Type)
				continue
			}
			p := d.schema(f.Type, asked)
			if text := d.words.fields[nameOf(t)+"."+f.Name]; text != "" {
				p["description"] = text
			}
			props[tag] = p
			if !strings.Contains(opts, "omit") {
				required = append(required, tag)
			}
		}
	}
	add(t)
	s["properties"], s["required"] = props, required
	if asked {
		s["additionalProperties"] = false
	}
	d.schemas[nameOf(t)] = s
	return d.ref(nameOf(t))
}

// describe makes the document.
func describe31(t *testing.T) object {
	t.Helper()
	d := &describer{words: readWords(t), schemas: object{}, asked: map[string]bool{}}
	failed := object{"description": "The error, with a sentence for the operator. The HTTP status depends on its code; see docs/reference/api.md.",
		"content": object{"application/json": object{"schema": d.schema(reflect.TypeFor[api.Error](), false)}}}
	d.schema(reflect.TypeFor[api.Event](), false)
	d.schema(reflect.TypeFor[api.StreamNote](), false)
	d.schema(reflect.TypeFor[api.LogsIndex](), false)
	paths := object{}
	for _, c := range api.Calls() {
		text := c.Notes
		if c.Role != api.RoleNone {
			text = strings.TrimSpace(text + " Needs the role " + string(c.Role) + ".")
		}
		content := object{"application/json": object{"schema": d.answer(c.Answers())}}
		if c.Text != "" {
			content = object{"text/plain": object{"schema": object{"type": "string", "description": c.Text}}}
		}
		if c.Stream != "" {
			content["text/event-stream"] = object{"schema": object{"type": "string", "description": c.Stream}}
		}
		out := object{"summary": c.Summary, "description": text, "operationId": operationID(c.Method, c.Path), "x-holdfast-role": string(c.Role),
			"responses": object{"200": object{"description": "The answer.", "content": content}, "default": failed}}
		if !c.InURL() {
			out["requestBody"] = object{"required": true, "content": object{"application/json": object{"schema": d.schema(c.Question(), true)}}}
		}
		var params []any
		for _, p := range c.Params() {
			params = append(params, object{"name": p.Name, "in": "query", "required": p.Required, "schema": paramSchema(p),
				"description": d.words.fields[c.Question().Name()+"."+p.Field.Name]})
		}
		if c.Confirmable {
			params = append(params, object{"name": "confirmed", "in": "query", "required": false, "schema": object{"type": "string"}, "description": confirmed})
		}
		if c.Stream != "" {
			params = append(params, object{"name": "Last-Event-ID", "in": "header", "required": false, "schema": object{"type": "string"},
				"description": "with follow: the id of the last event received"})
		}
		if params != nil {
			out["parameters"] = params
		}
		item, _ := paths[c.Path].(object)
		if item == nil {
			item = object{}
			paths[c.Path] = item
		}
		item[strings.ToLower(c.Method)] = out
	}
	return object{
		"openapi": "3.1.0",
		"info": object{"title": "Holdfast", "version": "1", "license": object{"name": "Apache-2.0", "identifier": "Apache-2.0"},
			"description": "The API of the daemon on each node. Every node answers reads from its own knowledge and reports how old that is; it forwards writes to the leader. " +
				"Within version 1 answers may get new fields, which clients must ignore. The server refuses unknown fields in requests. " +
				"The unix socket identifies local callers, and certificates identify clients elsewhere, so requests need no credentials."},
		"servers":    []any{object{"url": "http://localhost", "description": "over the unix socket " + api.DefaultSocket}},
		"paths":      paths,
		"components": object{"schemas": d.schemas},
	}
}

func (d *describer) answer(types []reflect.Type) object {
	if len(types) == 1 {
		return d.schema(types[0], false)
	}
	var any []any
	for _, t := range types {
		any = append(any, d.schema(t, false))
	}
	return object{"anyOf": any}
}

func paramSchema(p api.Param) object {
	switch p.Field.Type {
	case reflect.TypeFor[time.Duration]():
		return object{"type": "number", "minimum": 0}
	case reflect.TypeFor[uint64]():
		return object{"type": "integer", "minimum": 0}
	case reflect.TypeFor[time.Time]():
		return object{"type": "string", "format": "date-time"}
	}
	return object{"type": "string"}
}

// operationID returns a name for use by client generators, such as getEvents.
func operationID(method, path string) string {
	id := strings.ToLower(method)
	for part := range strings.SplitSeq(strings.TrimPrefix(strings.TrimSuffix(path, ".json"), "/v1/"), "/") {
		id += strings.ToUpper(part[:1]) + part[1:]
	}
	return id
}

func indented(t *testing.T, v any) []byte {
	t.Helper()
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	if err := e.Encode(v); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// table returns the part of docs/reference/api.md that is made from the calls.
func table() string {
	var b strings.Builder
	b.WriteString("| call | role | what | body | answer |\n|---|---|---|---|---|\n")
	calls := api.Calls()
	slices.SortFunc(calls, func(x, y *api.Call) int {
		return cmp.Or(strings.Compare(x.Path, y.Path), strings.Compare(x.Method, y.Method))
	})
	for _, c := range calls {
		query := ""
		for _, p := range c.Params() {
			query += "&" + p.Name
		}
		if c.Confirmable {
			query += "&confirmed"
		}
		if query != "" {
			query = "?" + query[1:]
		}
		question, answers := "", []string{}
		if !c.InURL() {
			question = c.Question().Name()
		}
		for _, t := range c.Answers() {
			answers = append(answers, cmp.Or(nameOf(t), "object"))
		}
		if c.Text != "" {
			answers = []string{"text"}
		}
		fmt.Fprintf(&b, "| `%v%s` | %s | %s | %s | %s |\n", c, query, cmp.Or(string(c.Role), "none"), c.Summary, question, strings.Join(answers, ", "))
	}
	return b.String()
}
