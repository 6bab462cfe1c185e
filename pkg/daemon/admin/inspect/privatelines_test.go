package inspect

import "testing"

func TestArchiveHasNoLineOfAPrivateFile(t *testing.T) {
	var b bundle
	b.hideLines([]string{`carol "sesame"`, `"node": "n1",`, "12345678"})
	for _, c := range [][3]string{
		{"logs/output/shop", `bad line carol "sesame", pin 12345678`, "bad line ***, pin ***"},
		{"state/events.json", `{"node": "n1", "id": 12345678, "text": "bad line carol \"sesame\""}`, `{"node": "n1", "id": 12345678, "text": "bad line ***"}`},
	} {
		if got := string(b.withoutPrivateLines(c[0], []byte(c[1]))); got != c[2] {
			t.Errorf("%s: %s", c[0], got)
		}
	}
}
