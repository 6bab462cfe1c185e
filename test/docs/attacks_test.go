package docs

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const attacksPage = "docs/design/attacks.md"

var (
	// A citation is "attack A9" or "attacks A1, A9", also across a comment's line break; the planted bugs' field Attack;
	// a bare "(A7)"; or a test name such as TestA2KillNineKeepsTheBound.
	citation = regexp.MustCompile(`\b[Aa]ttacks?:?(?:\s|//|")+[ABC]\d+\b(?:(?:,|\s|//|and|to)+[ABC]\d+\b)*|\([AB]\d+(?:, [AB]\d+)*\)|\bfunc Test(?:[ABC]\d+)+[A-Z]`)
	attackID = regexp.MustCompile(`[ABC]\d+`)
	testName = regexp.MustCompile("`(Test\\w+)`")
	testFunc = regexp.MustCompile(`(?m)^func (Test\w+)\(`)
)

// goSources maps the path of each Go file, except this one, to its text.
func goSources(t *testing.T) map[string]string {
	t.Helper()
	all := map[string]string{}
	for _, dir := range []string{"cmd", "deploy", "pkg", "test"} {
		err := fs.WalkDir(os.DirFS(root), dir, func(path string, _ fs.DirEntry, err error) error {
			if err == nil && strings.HasSuffix(path, ".go") && path != "test/docs/attacks_test.go" {
				all[path] = readText(t, filepath.Join(root, path))
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return all
}

func citedAttacks(source string) []string {
	var ids []string
	for line := range strings.Lines(strings.ReplaceAll(source, "attack\n", "attack ")) {
		if !attackID.MatchString(line) {
			continue // the full pattern is too slow to run on every line of the repository
		}
		for _, text := range citation.FindAllString(line, -1) {
			ids = append(ids, attackID.FindAllString(text, -1)...)
		}
	}
	return ids
}

func TestAttackCitationsAreRecognised(t *testing.T) {
	source := "// (attacks A1, A9 and B2), not a sheet of A4 (attack\n// A14).\n// stops (B3)\n{Attack: \"C4\"}\nfunc TestC1C2ProcessIsPrepared("
	want := []string{"A1", "A9", "B2", "A14", "B3", "C4", "C1", "C2"}
	if got := citedAttacks(source); !slices.Equal(got, want) {
		t.Errorf("found %v, want %v", got, want)
	}
}

func TestCitedAttacksAreDescribed(t *testing.T) {
	page := readText(t, filepath.Join(root, attacksPage))
	found := 0
	for path, source := range goSources(t) {
		for _, id := range citedAttacks(source) {
			found++
			if !strings.Contains(page, "\n### "+id+": ") && !strings.Contains(page, "\n| "+id+" | ") {
				t.Errorf("%s cites attack %s, which %s does not describe", path, id, attacksPage)
			}
		}
	}
	if found < 100 {
		t.Errorf("only %d citations were found", found)
	}
}

func TestEachAttackNamesATest(t *testing.T) {
	sections := strings.Split(readText(t, filepath.Join(root, attacksPage)), "\n### ")[1:]
	if len(sections) < 21 {
		t.Errorf("%s has %d attacks, want at least A1 to A13 and B1 to B8", attacksPage, len(sections))
	}
	for _, section := range sections {
		if title, _, _ := strings.Cut(section, "\n"); !testName.MatchString(section) {
			t.Errorf("%s names no test for %q", attacksPage, title)
		}
	}
}

func TestDesignPagesNameExistingTests(t *testing.T) {
	exists := map[string]bool{}
	for _, source := range goSources(t) {
		for _, m := range testFunc.FindAllStringSubmatch(source, -1) {
			exists[m[1]] = true
		}
	}
	for path, text := range pages(t) {
		if !strings.HasPrefix(path, "docs/design/") {
			continue
		}
		for _, m := range testName.FindAllStringSubmatch(text, -1) {
			if !exists[m[1]] {
				t.Errorf("%s names %s, which does not exist", path, m[1])
			}
		}
	}
}
