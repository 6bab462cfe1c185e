// Package docs tests the documentation: links resolve, the README is short, and each key of the cluster file has a row.
package docs

import (
	"flag"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/verify"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

const root = "../.."

// pages maps each page's path to its text.
func pages(t *testing.T) map[string]string {
	t.Helper()
	all := map[string]string{}
	add := func(path string) {
		b, err := os.ReadFile(filepath.Join(root, path))
		if err != nil {
			t.Fatal(err)
		}
		all[path] = string(b)
	}
	for _, path := range []string{"README.md", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md", "pkg/README.md"} {
		add(path)
	}
	err := fs.WalkDir(os.DirFS(root), "docs", func(path string, _ fs.DirEntry, err error) error {
		if err == nil && strings.HasSuffix(path, ".md") {
			add(path)
		}
		return err
	})
	if err != nil || len(all) < 20 {
		t.Fatal(len(all), err)
	}
	return all
}

var (
	code    = regexp.MustCompile("(?s)```.*?```|`[^`\n]*`")
	link    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading = regexp.MustCompile(`(?m)^#+ (.*)$`)
	noWord  = regexp.MustCompile(`[^\p{L}\p{N}_ -]`)
)

// anchors returns the link fragments of a page's headings, as GitHub generates them.
func anchors(text string) []string {
	var all []string
	for _, m := range heading.FindAllStringSubmatch(text, -1) {
		name := link.ReplaceAllString(m[1], "]")
		all = append(all, strings.ReplaceAll(noWord.ReplaceAllString(strings.ToLower(name), ""), " ", "-"))
	}
	return all
}

func TestLinksResolve(t *testing.T) {
	all := pages(t)
	looked := 0
	for from, text := range all {
		for _, m := range link.FindAllStringSubmatch(code.ReplaceAllString(text, ""), -1) {
			if strings.Contains(m[1], "://") {
				continue
			}
			looked++
			path, anchor, _ := strings.Cut(m[1], "#")
			to := from
			if path != "" {
				to = filepath.Join(filepath.Dir(from), path)
			}
			if _, err := os.Stat(filepath.Join(root, to)); err != nil {
				t.Errorf("%s links to %s, which does not exist", from, m[1])
			} else if anchor != "" && !slices.Contains(anchors(all[to]), anchor) {
				t.Errorf("%s links to %s, which has no such heading", from, m[1])
			}
		}
	}
	if looked < 100 {
		t.Errorf("only %d links were found", looked)
	}
}

// repositoryPath matches the path of a file or directory, relative to the repository's root. A star stands for any
// text.
var repositoryPath = regexp.MustCompile("`((?:cmd|deploy|docs|pkg|test)/[^`\\s]*)`")

// missingPaths returns the files and directories that a text mentions but the repository does not have.
func missingPaths(text string) (missing []string, looked int) {
	for _, m := range repositoryPath.FindAllStringSubmatch(text, -1) {
		looked++
		if found, err := filepath.Glob(filepath.Join(root, m[1])); err != nil || len(found) == 0 {
			missing = append(missing, m[1])
		}
	}
	return missing, looked
}

func TestNamedFilesExist(t *testing.T) {
	named := 0
	for page, text := range pages(t) {
		missing, looked := missingPaths(text)
		if strings.HasPrefix(page, "docs/development/") {
			named += looked
		}
		for _, path := range missing {
			t.Errorf("%s names %s, which does not exist", page, path)
		}
	}
	if named < 100 {
		t.Errorf("only %d paths were found in docs/development", named)
	}
	if missing, _ := missingPaths("`pkg/daemon/loop.go` `pkg/daemon/no.go` `pkg/model/cluster/validate*.go` `pkg/no*.go`"); !slices.Equal(missing, []string{"pkg/daemon/no.go", "pkg/no*.go"}) {
		t.Errorf("missing are %q", missing)
	}
}

// Each page can be reached from the README.
func TestEveryPageIsLinked(t *testing.T) {
	all := pages(t)
	seen := map[string]bool{"README.md": true}
	for next := []string{"README.md"}; len(next) > 0; next = next[1:] {
		for _, m := range link.FindAllStringSubmatch(all[next[0]], -1) {
			path, _, _ := strings.Cut(m[1], "#")
			to := filepath.Join(filepath.Dir(next[0]), path)
			if info, err := os.Stat(filepath.Join(root, to)); err == nil && info.IsDir() {
				to = filepath.Join(to, "README.md")
			}
			if _, page := all[to]; page && !seen[to] {
				seen[to] = true
				next = append(next, to)
			}
		}
	}
	for path := range all {
		if !seen[path] {
			t.Errorf("no link leads from README.md to %s", path)
		}
	}
}

// A manual that nobody can read through hides its limits. Whoever adds a page must say something else more briefly.
func TestWrittenManualStaysShort(t *testing.T) {
	const most = 70_000
	words := 0
	for path, text := range pages(t) {
		generated := strings.Contains(text[:min(len(text), 400)], "This page is made from")
		if strings.HasPrefix(path, "docs/") && !generated {
			words += len(strings.Fields(text))
		}
	}
	if words > most {
		t.Errorf("the written pages below docs have %d words, and may have %d", words, most)
	}
	t.Log(words, "words")
}

func TestShortPagesStayShort(t *testing.T) {
	all := pages(t)
	if n := strings.Count(all["README.md"], "\n"); n > 120 {
		t.Errorf("README.md has %d lines, and may have 120", n)
	}
	rows := 0
	for line := range strings.SplitSeq(all["docs/features.md"], "\n") {
		cells := strings.Split(line, "|")
		if len(cells) != 5 || strings.Contains(line, "|---|") || strings.Contains(line, "| State |") {
			continue
		}
		rows++
		if state := strings.TrimSpace(cells[2]); !slices.Contains([]string{"works", "partly", "not yet"}, state) {
			t.Errorf("features.md: the state %q is not one of works, partly, not yet: %s", state, line)
		}
		if len(line) > 2*130 {
			t.Errorf("features.md: a row of %d characters is longer than two lines: %s", len(line), line)
		}
	}
	if rows < 30 {
		t.Errorf("only %d rows were found in features.md", rows)
	}
}

// keysOf returns the keys that a cluster file can have for a type.
func keysOf(t reflect.Type) []string {
	var keys []string
	for field := range t.Fields() {
		if key, _, _ := strings.Cut(field.Tag.Get("json"), ","); field.IsExported() {
			keys = append(keys, key)
		}
	}
	return keys
}

// Each key of a cluster file has a row in cluster-file.md, and each row there is a key.
func TestClusterFileIsComplete(t *testing.T) {
	text := pages(t)["docs/reference/cluster-file.md"]
	rowsOf := func(title string) []string {
		_, section, found := strings.Cut(text, "\n## `"+title+"`\n")
		if !found {
			t.Errorf("cluster-file.md has no section `%s`", title)
		}
		section, _, _ = strings.Cut(section, "\n## ")
		var rows []string
		for _, m := range regexp.MustCompile("(?m)^\\| ((?:`[a-z_]+`(?:, )?)+) \\|").FindAllStringSubmatch(section, -1) {
			for name := range strings.SplitSeq(m[1], ", ") {
				rows = append(rows, strings.Trim(name, "`"))
			}
		}
		return rows
	}
	same := func(title string, want []string) {
		is := rowsOf(title)
		for _, key := range want {
			if !slices.Contains(is, key) {
				t.Errorf("cluster-file.md: section %s lacks the key %s", title, key)
			}
		}
		for _, key := range is {
			if !slices.Contains(want, key) {
				t.Errorf("cluster-file.md: section %s has %s, which is no key", title, key)
			}
		}
	}
	for _, f := range reflect.VisibleFields(reflect.TypeFor[cluster.Definition]()) {
		key, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		typ := f.Type
		if typ.Kind() == reflect.Slice {
			typ = typ.Elem()
		}
		if typ.Kind() != reflect.Struct || typ == reflect.TypeFor[time.Time]() || !f.IsExported() {
			continue // the name of the cluster
		}
		want := keysOf(typ)
		if typ == reflect.TypeFor[cluster.Dependency]() {
			want = append(want, keysOf(reflect.TypeFor[cluster.DifferentNodes]())...)
		}
		same(key, want)
	}
	same("timings", lease.Keys())
}

// The two guides start the same way. A test runs the two-node guide and compares its output, and the other guide must
// show the same output.
func TestGuidesShowSameOutput(t *testing.T) {
	const page = "docs/guides/getting-started.md"
	all := pages(t)
	text := all[page]
	// output finds where a page shows a command's output.
	output := func(path, begin string) (from, to int) {
		from = strings.Index(all[path], "\n"+begin)
		if from < 0 {
			t.Fatalf("%s does not show %s", path, begin)
		}
		from += 1 + strings.Index(all[path][from+1:], "\n") + 1
		return from, from + strings.Index(all[path][from:], "```")
	}
	id := regexp.MustCompile(`[0-9a-f]{8}-[0-9a-f-]{27}|holdfast-join-1\.\S+`)
	three := strings.NewReplacer("node1 and node2", "node1, node2 and node3", "; shop is", "; shop_rg is")
	for _, command := range []string{"node1# clmgr add cluster", "node2# clmgr join cluster", "node1# clmgr online cluster"} {
		from, to := output("docs/guides/two-nodes.md", command)
		want := three.Replace(all["docs/guides/two-nodes.md"][from:to])
		from, to = output(page, command)
		shown := all[page][from:to]
		if lines, cut := strings.CutSuffix(shown, "...\n"); cut {
			want = strings.Join(strings.SplitAfter(want, "\n")[:strings.Count(lines, "\n")], "") + "...\n"
		}
		if id.ReplaceAllString(shown, "ID") != id.ReplaceAllString(want, "ID") {
			text = strings.Replace(text, shown, want, 1)
		}
	}
	write(t, page, all[page], text)
}

// write compares a page with its expected content, and rewrites it if -update is set.
func write(t *testing.T, page, is, want string) {
	t.Helper()
	if is == want {
		return
	}
	if !*update {
		t.Errorf("%s shows other texts than the program; write them with: go test ./test/docs -args -update", page)
		return
	}
	if err := os.WriteFile(filepath.Join(root, page), []byte(want), 0o644); err != nil { //nolint:gosec // a page
		t.Fatal(err)
	}
}

var update = flag.Bool("update", false, "write the texts of the program into the pages")

// The findings shown in verification.md match the reason and the advice of their checks.
func TestVerificationShowsRealFindings(t *testing.T) {
	const page = "docs/tasks/verification.md"
	text, looked := pages(t)[page], 0
	is := regexp.MustCompile(`(?m)^[A-Z]+ +V\d{4} .*\n +why: .*\n +fix: .*$`).ReplaceAllStringFunc(text, func(shown string) string {
		looked++
		id := regexp.MustCompile(`V\d{4}`).FindString(shown)
		c := verify.Lookup(id)
		if c == nil {
			t.Fatalf("%s shows %s, which is no check", page, id)
		}
		first, _, _ := strings.Cut(shown, "\n")
		indent := "\n" + strings.Repeat(" ", 15)
		return first + indent + "why: " + c.Why + indent + "fix: " + c.Fix
	})
	if looked < 2 {
		t.Errorf("%s shows %d findings", page, looked)
	}
	write(t, page, text, is)
}
