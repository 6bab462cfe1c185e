package nim

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/test/fake/aix"
)

// A replay answers every command with one recorded output.
type replay string

func (r replay) Run(context.Context, executor.Command) executor.Outcome {
	return executor.Outcome{Output: string(r)}
}

// This package's parsers accept the output that the self-test recorded on AIX or on the emulators.
func TestCaptures(t *testing.T) {
	captures, err := aix.ReadCaptures("../../resource/aix/testdata")
	if err != nil {
		t.Fatal(err)
	}
	ctx, dir := t.Context(), t.TempDir()
	for _, name := range []string{"nim", "lsnim", "lspv", "df", "host", "emgr"} { // they only need to exist
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	objects := func(m *Machine, _ string) error { _, err := m.Objects(ctx); return err }
	images := func(_ *Machine, text string) error {
		if strings.Contains(text, ":bos.rte:") && !baseLevel(text).Known() {
			return fmt.Errorf("the level of bos.rte was not found")
		}
		return nil
	}
	readers := map[string]func(m *Machine, text string) error{
		"lsnim -l": objects, "nimclient -l -l": objects, "nim -o showres": images, "installp -L": images,
		"lsnim -q dkls_init": func(_ *Machine, text string) error {
			valid := strings.FieldsFunc(text, func(r rune) bool { return r != '_' && !unicode.IsLetter(r) })
			for _, a := range append([]string{TypeSPOT, "size", "resolv_conf"}, DisklessTypes...) {
				if !slices.Contains(valid, a) {
					return fmt.Errorf("NIM does not know the attribute %s", a)
				}
			}
			return nil
		},
		"lsnim -c resources": func(_ *Machine, text string) error {
			if i := slices.IndexFunc(firstWords(text), func(n string) bool { return !objectName.MatchString(n) }); i >= 0 {
				return fmt.Errorf("%q is not a name", firstWords(text)[i])
			}
			return nil
		},
		"oslevel -s": func(_ *Machine, text string) error { _, err := ParseLevel(text); return err },
		"lspv -u":    func(m *Machine, _ string) error { _, err := System{m}.Disks(ctx); return err },
		"emgr -l":    func(m *Machine, _ string) error { _, err := System{m}.InterimFixes(ctx); return err },
		"df -P -k":   func(m *Machine, _ string) error { _, err := m.free(ctx, "/"); return err },
		"host":       func(m *Machine, _ string) error { return m.resolve(ctx, "name").Err },
	}
	read := map[string]bool{}
	for path, records := range captures {
		for _, r := range records {
			line := strings.Join(append([]string{r.Command}, r.Args...), " ")
			for start, reader := range readers {
				if !r.C || r.Status != 0 || !strings.HasPrefix(line+" ", start+" ") {
					continue
				}
				read[start] = true
				if err := reader(New(Options{Runner: replay(r.Out), CommandDir: dir}), r.Out); err != nil {
					t.Errorf("%s: %s: %v\n%s", path, line, err, r.Out)
				}
			}
		}
	}
	for start := range readers {
		if !read[start] && start != "nimclient -l -l" { // the emulator's capture comes from a master
			t.Errorf("no capture has %s", start)
		}
	}
}
