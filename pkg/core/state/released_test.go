package state

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// Every later version must read the data stored by released versions without loss. testdata/released was written by the
// first release in the formats up to 8, by the fourth in format 11, by the fifth in format 12, and by the sixth in format
// 13. Lines are only ever added.

// lines gives the stored values of one file.
func lines(t *testing.T, name string) []string {
	t.Helper()
	f, err := os.Open(filepath.Join("testdata", "released", name))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var out []string
	s := bufio.NewScanner(f)
	s.Buffer(nil, 1<<20)
	for s.Scan() {
		out = append(out, s.Text())
	}
	if err := s.Err(); err != nil || len(out) == 0 {
		t.Fatalf("%s has %d lines: %v", name, len(out), err)
	}
	return out
}

// lost names the first value of old that is missing or different in now. The format number may grow.
func lost(path string, old, now any) string {
	switch old := old.(type) {
	case map[string]any:
		n, ok := now.(map[string]any)
		if !ok {
			return path
		}
		for k, v := range old {
			if at := path + "." + k; k != "format" {
				if found := lost(at, v, n[k]); found != "" {
					return found
				}
			}
		}
	case []any:
		n, ok := now.([]any)
		if !ok || len(n) != len(old) {
			return path
		}
		for i := range old {
			if found := lost(fmt.Sprintf("%s[%d]", path, i), old[i], n[i]); found != "" {
				return found
			}
		}
	default:
		if !reflect.DeepEqual(old, now) {
			return fmt.Sprintf("%s was %v, is %v", path, old, now)
		}
	}
	return ""
}

func sameAfter(t *testing.T, old string, now []byte) {
	t.Helper()
	var a, b any
	if err := json.Unmarshal([]byte(old), &a); err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(now, &b); err != nil {
		t.Fatal(err)
	}
	if what := lost("", a, b); what != "" {
		t.Errorf("lost: %s\nof: %.300s", what, old)
	}
}

func storedFormat(t *testing.T, line string) int {
	var head struct{ Format int }
	if err := json.Unmarshal([]byte(line), &head); err != nil {
		t.Fatal(err)
	}
	return head.Format
}

func TestReleasedCommandsAreRead(t *testing.T) {
	formats := map[int]bool{}
	for _, line := range lines(t, "commands.jsonl") {
		c, err := DecodeCommand([]byte(line))
		if err != nil {
			t.Errorf("%v: %.300s", err, line)
			continue
		}
		formats[storedFormat(t, line)] = true
		again, err := c.Encode()
		if err != nil {
			t.Errorf("%v: %.300s", err, line)
			continue
		}
		sameAfter(t, line, again)
	}
	for f := 1; f <= 8; f++ {
		if !formats[f] {
			t.Errorf("no command of format %d is stored", f)
		}
	}
}

func TestReleasedStatesAreRead(t *testing.T) {
	formats := map[int]bool{}
	for _, line := range lines(t, "states.jsonl") {
		formats[storedFormat(t, line)] = true
		s, err := Decode([]byte(line))
		if err != nil {
			t.Errorf("%v: %.300s", err, line)
			continue
		}
		again, err := s.Encode()
		if err != nil {
			t.Errorf("%v: %.300s", err, line)
			continue
		}
		sameAfter(t, line, again)
		// The log can continue from that state.
		if _, r := Apply(s, Entry{Index: s.Index + 1, Term: s.Term + 1, Command: &Command{At: time.Unix(1, 0), Noop: &Noop{}}}); r.Refused != "" {
			t.Errorf("the next entry was refused: %s", r.Refused)
		}
	}
	for f := 1; f <= 8; f++ {
		if !formats[f] {
			t.Errorf("no state of format %d is stored", f)
		}
	}
}

// Some keys of format 11 need AIX or a faulty fence device, so the upgrade in the lab cannot write them.
func TestReleasedSamplesHaveAllKeysOfFormat11(t *testing.T) { samplesHaveAllKeys(t, 11) }

// Some keys of format 12 need a restored snapshot or a fenced node, which the upgrade in the lab does not have.
func TestReleasedSamplesHaveAllKeysOfFormat12(t *testing.T) { samplesHaveAllKeys(t, 12) }

func samplesHaveAllKeys(t *testing.T, format int) {
	text, err := os.ReadFile(filepath.Join("testdata", "keys.txt"))
	if err != nil {
		t.Fatal(err)
	}
	samples := slices.DeleteFunc(slices.Concat(lines(t, "commands.jsonl"), lines(t, "states.jsonl")),
		func(line string) bool { return !strings.HasPrefix(line, fmt.Sprintf(`{"format":%d,`, format)) })
	for line := range strings.Lines(string(text)) {
		if key, ok := strings.CutPrefix(strings.TrimSpace(line), fmt.Sprintf("%d ", format)); ok {
			names := strings.Split(key, ".")
			if !slices.ContainsFunc(samples, regexp.MustCompile(`"`+strings.Join(names, `":.*"`)+`":`).MatchString) {
				t.Errorf("no sample has the key %s", key)
			}
		}
	}
}

// keysOf lists the JSON keys of a type and of the types that it contains. A map's keys are data.
func keysOf(t reflect.Type, path string, above []reflect.Type, out map[string]bool) {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice || t.Kind() == reflect.Map {
		t = t.Elem()
	}
	if t.Kind() != reflect.Struct || !strings.Contains(t.PkgPath(), "/holdfast/") || slices.Contains(above, t) {
		return
	}
	above = append(slices.Clone(above), t)
	for f := range t.Fields() {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		switch {
		case name == "-" || !f.IsExported() && !f.Anonymous:
		case f.Anonymous && name == "":
			keysOf(f.Type, path, above, out)
		default:
			if name == "" {
				name = f.Name
			}
			out[path+"."+name] = true
			keysOf(f.Type, path+"."+name, above, out)
		}
	}
}

// A key that was ever stored must not be renamed or removed, because the decoder refuses unknown keys. Older daemons
// refuse a new key in the same way, so it needs its own format, which isNew must report, or a half-upgraded
// cluster stops. When you add a key, add it to testdata/keys.txt too, with the format that introduced it.
func TestStoredKeys(t *testing.T) {
	now := map[string]bool{}
	keysOf(reflect.TypeFor[cluster.Definition](), "definition", nil, now)
	keysOf(reflect.TypeFor[Command](), "command", []reflect.Type{reflect.TypeFor[cluster.Definition]()}, now)
	keysOf(reflect.TypeFor[snapshot](), "state", []reflect.Type{reflect.TypeFor[cluster.Definition]()}, now)
	text, err := os.ReadFile(filepath.Join("testdata", "keys.txt"))
	if err != nil {
		t.Fatal(err)
	}
	stored := map[string]bool{}
	for line := range strings.Lines(string(text)) {
		var key string
		var format int
		if _, err := fmt.Sscanf(line, "%d %s", &format, &key); err != nil || format < 1 || format > Format {
			t.Fatalf("keys.txt: %q is not a format up to %d and a key", line, Format)
		}
		stored[key] = true
		if !now[key] {
			t.Errorf("the key %s is gone: what was stored with it cannot be read any more", key)
		}
	}
	for key := range now {
		if !stored[key] {
			t.Errorf("the key %s is new: daemons before it refuse an entry that has it. Let isNew report it, and add the key "+
				"to testdata/keys.txt with format %d", key, Format)
		}
	}
}
