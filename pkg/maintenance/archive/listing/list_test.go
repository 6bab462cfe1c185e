package listing

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// An entry survives a round trip through one line of a list, whatever bytes its name contains.
func TestEntriesRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		name := func(label string) string { return string(rapid.SliceOfN(rapid.Byte(), 0, 20).Draw(t, label)) }
		want := Entry{
			Kind: rapid.SampledFrom([]Kind{File, Sparse, Directory, Symlink, Hardlink, Character, Block, FIFO, Stream}).Draw(t, "kind"),
			Mode: rapid.Int64Range(0, 0o7777).Draw(t, "mode"), UID: rapid.IntRange(0, 1<<32-1).Draw(t, "uid"), GID: rapid.IntRange(0, 1<<32-1).Draw(t, "gid"),
			Size: rapid.Int64Range(0, 1<<62).Draw(t, "size"), Modified: time.Unix(rapid.Int64Range(-1e9, 1e11).Draw(t, "time"), rapid.Int64Range(0, 1e9-1).Draw(t, "ns")).UTC(),
			Digest: "ab12", Name: "n" + name("name"), Link: name("link"), Attributes: AttributeText(map[string][]byte{"user." + name("attribute"): []byte(name("value"))}),
		}
		text := appendLine([]byte(Head), &want)
		if n := bytes.Count(text, []byte("\n")); n != 2 {
			t.Fatalf("%d lines: %q", n, text)
		}
		for have, err := range Entries(bytes.NewReader(text)) {
			if err != nil || have != want {
				t.Fatalf("%v\nwant %+v\nhave %+v", err, want, have)
			}
		}
	})
}

func TestNewerListVersionsAreRefused(t *testing.T) {
	for _, text := range []string{"# holdfast list 2: fields\nx\n", "file\t0644\n", strings.Replace(Head, "list 1", "lisp 1", 1)} {
		for _, err := range Entries(strings.NewReader(text)) {
			if err == nil {
				t.Errorf("%q was read", text)
			}
		}
	}
}

// The number of changes is exact for a small list and close for a large one, regardless of the order of the files.
func TestChanges(t *testing.T) {
	list := func(files, changed, gone int, reverse bool) *bytes.Buffer {
		b := []byte(Head)
		for i := range files - gone {
			if reverse {
				i = files - gone - 1 - i
			}
			e := Entry{Kind: File, Name: fmt.Sprintf("./directory/file%d", i), Digest: strings.Repeat("a1", 32)}
			if i < changed {
				e.Digest = strings.Repeat("b2", 32)
			}
			b = appendLine(b, &e)
		}
		return bytes.NewBuffer(b)
	}
	for _, c := range []struct{ files, changed, gone, slack int }{{10, 0, 0, 0}, {100, 7, 5, 0}, {100, 0, 100, 0}, {0, 0, 0, 0}, {120_000, 45_000, 15_000, 3_000}} {
		if testing.Short() && c.files > 1000 {
			continue
		}
		have, err := Changes(list(c.files, 0, 0, false), list(c.files, c.changed, c.gone, true), int64(c.files))
		if want := int64(c.changed + c.gone); err != nil || have < want-int64(c.slack) || have > want+int64(c.slack) {
			t.Errorf("%+v: %d changes, %v", c, have, err)
		}
	}
}

func must(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func TestRotatedLogsDoNotCountAsChanged(t *testing.T) {
	list := func(first int) *bytes.Buffer {
		b := []byte(Head)
		for i := range 30 {
			b = appendLine(b, &Entry{Kind: File, Name: fmt.Sprintf("./log.%d", i), Digest: strings.Repeat(fmt.Sprintf("%02x", first+i), 32)})
		}
		return bytes.NewBuffer(b)
	}
	if have, err := Changes(list(2), list(1), 30); have != 1 || err != nil {
		t.Errorf("%d changes, %v", have, err)
	}
}
