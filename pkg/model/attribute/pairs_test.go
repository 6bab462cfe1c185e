package attribute

import (
	"maps"
	"testing"

	"pgregory.net/rapid"
)

type values = map[string]string

var testPairs = pairs(Attribute{}, func(m *values) *values { return m }, notSecret)

func TestQuotedPairs(t *testing.T) {
	for text, want := range map[string]values{
		`password:"a,b:c",ip:1`:    {"password": "a,b:c", "ip": "1"},
		`a:'x y' b:'z'`:            {"a": "x y", "b": "z"},
		`'a:x,y',b:z`:              {"a": "x,y", "b": "z"},
		`a:"say ""x"", it's",b:""`: {"a": `say "x", it's`, "b": ""},
		`a:"x"`:                    {"a": "x"},
		`a:it's,b:x"y,c:\,d:"z`:    {"a": "it's", "b": `x"y`, "c": `\`, "d": `"z`},
		`a:'x'`:                    {"a": "'x'"},
		`a:"x"y ip:fd00::1`:        {"a": `"x"y`, "ip": "fd00::1"},
		`a:"x y`:                   nil,
		`a:`:                       nil,
		`password:***`:             nil,
	} {
		var got values
		if err := testPairs.write(nil, &got, text); (err != nil) != (want == nil) || !maps.Equal(got, want) {
			t.Errorf("%s: %q, %v; wanted %q", text, got, err, want)
		}
	}
}

func TestPrintedPairsRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := rapid.MapOf(rapid.StringMatching(`[a-c]`), rapid.StringMatching(`[a,: "'*\\]{0,5}`)).Draw(t, "values")
		var got values
		text := testPairs.read(nil, &want)
		if err := testPairs.write(nil, &got, text); err != nil || !maps.Equal(got, want) {
			t.Fatalf("%s: %q, %v", text, got, err)
		}
	})
}
