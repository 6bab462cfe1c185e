package apiserver

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

// Programs written for a release keep working: every call that it described still exists, accepts the same
// input and returns the same fields. Requests and answers may grow. testdata/released.json is the openapi.json of the
// newest release, without its prose, and without knows_turns, whose removal the changelog names.
func TestReleasedCallsRemainCompatible(t *testing.T) {
	read := func(path string) any {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		var v any
		if err := json.Unmarshal(text, &v); err != nil {
			t.Fatal(err)
		}
		return v
	}
	old, now := read(filepath.Join("testdata", "released.json")), read("openapi.json")
	for _, part := range []string{"paths", "components"} {
		for _, lost := range missing(part, old.(map[string]any)[part], now.(map[string]any)[part]) {
			t.Errorf("a program that uses this does not work any more: %s", lost)
		}
	}
}

// missing lists the parts of the old description that the new one lacks or changes.
func missing(path string, old, now any) []string {
	var out []string
	switch old := old.(type) {
	case map[string]any:
		n, ok := now.(map[string]any)
		if !ok {
			return []string{path}
		}
		for k, v := range old {
			out = append(out, missing(path+"/"+k, v, n[k])...)
		}
	case []any:
		n, ok := now.([]any)
		if !ok {
			return []string{path}
		}
		if strings.HasSuffix(path, "/required") || strings.HasSuffix(path, "/enum") || strings.HasSuffix(path, "/type") {
			has := names(n)
			for k := range names(old) {
				if !has[k] {
					out = append(out, path+" lacks "+k)
				}
			}
			return out
		}
		for i := range old {
			if i >= len(n) {
				return append(out, fmt.Sprintf("%s[%d]", path, i))
			}
			out = append(out, missing(fmt.Sprintf("%s[%d]", path, i), old[i], n[i])...)
		}
	default:
		if !reflect.DeepEqual(old, now) {
			out = append(out, fmt.Sprintf("%s was %v, is %v", path, old, now))
		}
	}
	return out
}

func names(v any) map[string]bool {
	out := map[string]bool{}
	list, _ := v.([]any)
	for _, x := range list {
		out[fmt.Sprint(x)] = true
	}
	return out
}
