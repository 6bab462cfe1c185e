package docs

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// go test silently ignores a name that matches no test, so a renamed test would drop out of its tier unnoticed.
func TestTestsListedInTiersExist(t *testing.T) {
	for _, list := range []string{"../e2e/ci.txt", "../cluster/quick.txt"} {
		files, err := filepath.Glob(filepath.Join(filepath.Dir(list), "*_test.go"))
		if err != nil {
			t.Fatal(err)
		}
		var source strings.Builder
		for _, file := range files {
			source.WriteString(readText(t, file))
		}
		for _, name := range regexp.MustCompile(`(?m)^Test\w+`).FindAllString(readText(t, list), -1) {
			if !strings.Contains(source.String(), "\nfunc "+name+"(") {
				t.Errorf("%s names %s, which does not exist", list, name)
			}
		}
	}
}

// A test that skips itself under -short runs in CI only while run.sh has its present name.
func TestTestsNamedInRunScriptExist(t *testing.T) {
	files, err := filepath.Glob("../../pkg/*/*/*_test.go")
	if err != nil {
		t.Fatal(err)
	}
	var source strings.Builder
	for _, file := range files {
		source.WriteString(readText(t, file))
	}
	lists := regexp.MustCompile(`(?m)^(?:slow|full)='\^Test\((.*)\)\$'$`).FindAllStringSubmatch(readText(t, "../run.sh"), -1)
	if len(lists) != 2 {
		t.Fatalf("run.sh has %d lists of tests, not 2", len(lists))
	}
	for _, list := range lists {
		for name := range strings.SplitSeq(list[1], "|") {
			if !strings.Contains(source.String(), "\nfunc Test"+name+"(") {
				t.Errorf("run.sh names Test%s, which does not exist", name)
			}
		}
	}
}

func TestCIHasLabTestForEachPromise(t *testing.T) {
	list := readText(t, "../e2e/ci.txt")
	for n := 1; n <= 16; n++ {
		if !regexp.MustCompile(fmt.Sprintf(`(?m)^Test.* P%d\b`, n)).MatchString(list) {
			t.Errorf("test/e2e/ci.txt has no test for P%d", n)
		}
	}
}

func readText(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
