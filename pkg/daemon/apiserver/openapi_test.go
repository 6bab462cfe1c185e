package apiserver

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/getkin/kin-openapi/routers"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

var update = flag.Bool("update", false, "write the description of the API anew (make docs)")

const (
	tableBegin = "<!-- the calls: made by make docs -->\n"
	tableEnd   = "<!-- end of the calls -->\n"
)

func TestDescriptionIsUpToDate(t *testing.T) {
	doc := describe31(t)
	page, err := os.ReadFile("../../../docs/reference/api.md")
	if err != nil {
		t.Fatal(err)
	}
	head, rest, ok := strings.Cut(string(page), tableBegin)
	_, tail, ok2 := strings.Cut(rest, tableEnd)
	if !ok || !ok2 {
		t.Fatal("docs/reference/api.md has no place for the table of calls")
	}
	for path, want := range map[string][]byte{
		"openapi.json":                   indented(t, doc),
		"../../../docs/reference/api.md": []byte(head + tableBegin + table() + tableEnd + tail),
	} {
		if *update {
			if err := os.WriteFile(path, want, 0o644); err != nil {
				t.Fatal(err)
			}
			continue
		}
		if got, err := os.ReadFile(path); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s is not what the routes and types say (make docs writes it anew): %v", path, err)
		}
	}
}

// load returns the current API description. Another test checks that the file is up to date.
func load(t *testing.T) *openapi3.T {
	t.Helper()
	doc, err := openapi3.NewLoader().LoadFromData(indented(t, describe31(t)))
	if err != nil {
		t.Fatal(err)
	}
	return doc
}

func TestDescriptionIsSound(t *testing.T) {
	doc := load(t)
	if err := doc.Validate(t.Context()); err != nil {
		t.Fatal(err)
	}
	if !doc.IsOpenAPI31OrLater() || doc.Paths.Len() < 20 || len(doc.Components.Schemas) < 40 {
		t.Errorf("version %s, %d paths, %d schemas", doc.OpenAPI, doc.Paths.Len(), len(doc.Components.Schemas))
	}
	for name, s := range doc.Components.Schemas {
		if s.Value.Description == "" {
			t.Errorf("%s has no description", name)
		}
	}
}

// TestCallsMatchDescription sends every call, with everything set that can be, to a running server whose backend answers
// with everything set, and then with nothing set, and holds requests and answers to the description. The schemas of
// answers are closed for this: a field that is not described fails.
func TestCallsMatchDescription(t *testing.T) {
	doc := load(t)
	closeSchemas(doc)
	f := filler{words: readWords(t)}
	b := &fullBackend{fill: func(v any) { f.fill(reflect.ValueOf(v).Elem()) }}
	base := testServer(t, b)
	for _, c := range api.Calls() {
		if got := exchange(t, doc, base, f, c, "", true); got != nil {
			t.Errorf("%v: %v", c, got)
		}
	}
	b.fill = func(any) {} // zero values: what is empty and what is null
	for _, c := range api.Calls() {
		if c == api.CallStatus.Call || c.Role == api.RoleNone {
			continue
		}
		if got := exchange(t, doc, base, f, c, "", false); got != nil {
			t.Errorf("%v, nothing set: %v", c, got)
		}
	}
	if err := exchange(t, doc, base, f, api.CallDefinition.Call, "staged=no", true); err != nil {
		t.Error(err)
	}
	if answer := answerOf(t, base, "GET", api.PathExplain, nil); answer.StatusCode != http.StatusUnprocessableEntity {
		t.Errorf("a call without what it needs: %d", answer.StatusCode)
	} else if err := hold(t, doc, answer, api.PathExplain); err != nil {
		t.Errorf("an error: %v", err)
	}
}

// The comparison detects mismatches. Otherwise the test above might pass whatever is served.
func TestDescriptionNoticesDifferences(t *testing.T) {
	f := filler{words: readWords(t)}
	base := testServer(t, &fullBackend{fill: func(v any) { f.fill(reflect.ValueOf(v).Elem()) }})
	for what, spoil := range map[string]func(*openapi3.T){
		"a field more in the answer": func(d *openapi3.T) { delete(d.Components.Schemas["Cluster"].Value.Properties, "leader") },
		"a field less in the answer": func(d *openapi3.T) {
			s := d.Components.Schemas["Cluster"].Value
			s.Required = append(s.Required, "nothing")
		},
		"another type": func(d *openapi3.T) {
			d.Components.Schemas["Node"].Value.Properties["name"].Value.Type = &openapi3.Types{"integer"}
		},
	} {
		doc := load(t)
		closeSchemas(doc)
		spoil(doc)
		if err := exchange(t, doc, base, f, api.CallStatus.Call, "", true); err == nil {
			t.Errorf("%s is not noticed", what)
		}
	}
}

func TestDescriptionIsServed(t *testing.T) {
	base := testServer(t, &fullBackend{fill: func(any) {}})
	answer := answerOf(t, base, "GET", api.PathOpenAPI, nil)
	var served, file any
	if err := json.Unmarshal(answer.body, &served); err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(description, &file); err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(served, file) {
		t.Error("another description is served")
	}
}

func testServer(t *testing.T, b Backend) string {
	t.Helper()
	s, err := New(Config{Backend: b, Log: slog.New(slog.DiscardHandler), Metrics: aPage("up 1\n")})
	if err != nil {
		t.Fatal(err)
	}
	h := httptest.NewServer(s.handler(func(r *http.Request) (api.Caller, error) {
		if r.URL.Path == api.PathLoginOpen || r.URL.Path == api.PathLoginClose {
			return api.Caller{User: "client:web", Role: api.RoleConsole}, nil
		}
		return api.Caller{User: "root", Role: api.RoleAdmin}, nil
	}))
	t.Cleanup(func() { s.Close(); h.Close() })
	return h.URL
}

func closeSchemas(doc *openapi3.T) {
	no := false
	for _, s := range doc.Components.Schemas {
		if len(s.Value.Properties) > 0 {
			s.Value.AdditionalProperties = openapi3.BoolSchema{Has: &no}
		}
	}
}

type answer struct {
	*http.Response
	body, sent []byte
}

func answerOf(t *testing.T, base, method, path string, body []byte) answer {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, base+path, bytes.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	if body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	res, err := http.DefaultTransport.RoundTrip(req)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = res.Body.Close() }()
	text, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(http.DefaultTransport.(*http.Transport).CloseIdleConnections)
	return answer{res, text, body}
}

// exchange makes one call, and returns an error if it was refused or does not match the description. An empty query is
// generated from the description.
func exchange(t *testing.T, doc *openapi3.T, base string, f filler, c *api.Call, query string, full bool) error {
	t.Helper()
	item := doc.Paths.Value(c.Path)
	if item == nil {
		t.Fatalf("%s is not described", c.Path)
	}
	for _, p := range item.GetOperation(c.Method).Parameters {
		if query != "" && !strings.HasPrefix(query, "&") || p.Value.In != "query" || p.Value.Name == "follow" || p.Value.Name == "name" && c.Method == "GET" && !full {
			continue
		}
		v := "x"
		switch {
		case p.Value.Schema.Value.Type.Is("number"):
			v = "0.01"
		case p.Value.Schema.Value.Type.Is("integer"):
			v = "0"
		case p.Value.Schema.Value.Format == "date-time":
			v = "2027-01-31T14:30:00Z"
		case p.Value.Name == "id":
			v = strings.Repeat("a", 16)
		case p.Value.Name == "lines":
			v = string(api.LinesAll)
		case p.Value.Name == "confirmed":
			v = "yes"
		}
		query += "&" + p.Value.Name + "=" + v
	}
	path := c.Path
	if query != "" {
		path += "?" + strings.TrimPrefix(query, "&")
	}
	var body []byte
	if !c.InURL() {
		v := reflect.New(c.Question())
		f.fill(v.Elem())
		askable(v.Interface())
		body, _ = json.Marshal(v.Interface())
	}
	got := answerOf(t, base, c.Method, path, body)
	if got.StatusCode != http.StatusOK {
		t.Errorf("%v: %d %s", c, got.StatusCode, got.body)
	}
	return hold(t, doc, got, c.Path)
}

// askable adjusts a fully populated request so that it is not refused.
func askable(v any) {
	switch r := v.(type) {
	case *api.Request:
		r.ID, r.Op, r.Manage = strings.Repeat("a", 16), api.OpStop, api.ManageMove
		if r.Update != nil {
			r.Until, r.Update.DryRun = r.At.Add(time.Hour), false
		}
	case *api.PreviewRequest:
		r.Op, r.Manage = api.OpStart, api.ManageAuto
	case *api.DefinitionChange:
		r.ID = strings.Repeat("a", 16)
	case *api.StagedRequest:
		r.ID = strings.Repeat("a", 16)
	case *api.VerifyRequest:
		r.YAML = ""
	case *api.LogsRequest:
		r.ID = strings.Repeat("a", 16)
	case *api.NewClient:
		r.ID, r.Role, r.URL, r.Groups = strings.Repeat("a", 16), api.RoleConsole, "https://x", ""
	case *api.NewLogin:
		r.ID, r.Role, r.Digest = strings.Repeat("a", 16), api.RoleOperate, api.LoginDigest("x")
	case *api.RestoreImage:
		r.Identity = "/root/key"
	case *api.OpenLogin:
		r.Digest = api.LoginDigest("x")
	case *api.Recover:
		r.ID, r.Lost = strings.Repeat("a", 16), []string{"y"}
		r.Confirm = slices.Concat(r.Dead, r.Lost)
	case *api.RemoteRequest:
		r.ID, r.Command, r.Account, r.Storage, r.Make, r.Destroy, r.Test, r.Disks = strings.Repeat("a", 16), nil, nil, nil, nil, nil, nil, nil
		r.Volumes, r.Volume, r.Restore = nil, nil, nil
		if r.Collection != nil {
			r.Collection.Group = ""
		}
	}
}

// hold validates a call against its description.
func hold(t *testing.T, doc *openapi3.T, a answer, path string) error {
	t.Helper()
	item := doc.Paths.Value(path)
	if item == nil {
		t.Fatalf("%s is not described", path)
	}
	req := a.Request.Clone(context.Background())
	req.Body = io.NopCloser(bytes.NewReader(a.sent))
	in := &openapi3filter.RequestValidationInput{Request: req, QueryParams: req.URL.Query(),
		Route: &routers.Route{Spec: doc, Path: path, PathItem: item, Method: req.Method, Operation: item.GetOperation(req.Method)}}
	if a.StatusCode == http.StatusOK {
		if err := openapi3filter.ValidateRequest(context.Background(), in); err != nil {
			return err
		}
	}
	return openapi3filter.ValidateResponse(context.Background(), &openapi3filter.ResponseValidationInput{RequestValidationInput: in,
		Status: a.StatusCode, Header: a.Header, Body: io.NopCloser(bytes.NewReader(a.body))})
}

// A filler sets every field of a value, with one element in each collection.
type filler struct{ words words }

func (f filler) fill(v reflect.Value) {
	if v.Type() == reflect.TypeFor[time.Time]() {
		v.Set(reflect.ValueOf(time.Unix(1e9, 5e8).UTC()))
		return
	}
	switch v.Kind() {
	case reflect.Struct:
		for _, field := range v.Fields() {
			f.fill(field)
		}
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		f.fill(v.Elem())
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		f.fill(v.Index(0))
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		e := reflect.New(v.Type().Elem()).Elem()
		f.fill(e)
		v.SetMapIndex(reflect.ValueOf("k").Convert(v.Type().Key()), e)
	case reflect.String:
		v.SetString("x")
		if values := f.words.enums[nameOf(v.Type())]; v.Type().PkgPath() != "" && len(values) > 0 {
			v.SetString(values[len(values)-1].v)
		}
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Float64:
		v.SetFloat(1.5)
	case reflect.Int, reflect.Int64:
		v.SetInt(1)
	case reflect.Uint64, reflect.Uint8:
		v.SetUint(1)
	}
}

// fullBackend answers every call with a zero value that fill has populated.
type fullBackend struct{ fill func(any) }

func (b *fullBackend) Answers() []api.Answer {
	var out []api.Answer
	for _, c := range api.Calls() {
		out = append(out, api.Answer{Call: c, Do: func(_ context.Context, _ api.Caller, question any) (any, error) {
			kind := c.Answers()[0]
			if q, ok := question.(*api.SnapshotsQuery); ok && q.Name != "" {
				kind = c.Answers()[1]
			}
			v := reflect.New(kind)
			b.fill(v.Interface())
			return v.Elem().Interface(), nil
		}})
	}
	return out
}

func made[T any](b *fullBackend) T {
	var v T
	b.fill(&v)
	return v
}

func (b *fullBackend) Status() api.Status                        { return made[api.Status](b) }
func (b *fullBackend) Definitions() []*cluster.Definition        { return nil }
func (b *fullBackend) Confirm(context.Context) error             { return nil }
func (b *fullBackend) Version() (string, uint64)                 { return "x", 7 }
func (b *fullBackend) Wait(context.Context, uint64) uint64       { return 8 }
func (b *fullBackend) Events(uint64, int) (api.EventList, error) { return made[api.EventList](b), nil }
func (b *fullBackend) AccessNews() (api.AccessNews, string, error) {
	return made[api.AccessNews](b), "1", nil
}
