package cli

import (
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
)

var (
	typedLine    = regexp.MustCompile("(?m)^ *(?:node\\d# |[$#] )?(clmgr [^\n]*)$")
	typedCode    = regexp.MustCompile("`(clmgr [^`]*)`")
	remark       = regexp.MustCompile(`\s+#\s.*$|\s{3,}.*$`)
	continued    = regexp.MustCompile(` *\\\n *`)
	substitution = regexp.MustCompile(`\$\([^)]*\)`)
	redirect     = regexp.MustCompile(`\s+[<>]\s*\S+$`)
)

// Each command in README.md and the guides is valid.
func TestPagesShowCommandsThatExist(t *testing.T) {
	root, looked := os.DirFS("../../.."), 0
	look := func(path string) {
		page, err := fs.ReadFile(root, path)
		if err != nil {
			t.Fatal(err)
		}
		text := continued.ReplaceAllString(string(page), " ")
		for _, m := range append(typedLine.FindAllStringSubmatch(text, -1), typedCode.FindAllStringSubmatch(text, -1)...) {
			line, _, _ := strings.Cut(remark.ReplaceAllString(strings.ReplaceAll(m[1], "\n", " "), ""), ";")
			line = substitution.ReplaceAllString(redirect.ReplaceAllString(line, ""), "x")
			// Skip syntax summaries, commands documented as nonexistent, and commands with their own parser.
			if strings.ContainsAny(line, "[{|") || strings.Contains(line, "...") || line == "clmgr lpm" || strings.HasPrefix(line, "clmgr lock run") {
				continue
			}
			looked++
			if _, err := understood(t, line); err != nil && exit.StatusOf(err) != exit.Missing { // a command is mentioned without its names
				t.Errorf("%s: %s: %v", path, line, err)
			}
		}
	}
	look("README.md")
	var pages []string
	for _, folder := range []string{"docs", "docs/guides", "docs/guides/recipes", "docs/tasks", "docs/reference"} {
		found, err := fs.Glob(root, folder+"/*.md")
		if err != nil || len(found) == 0 {
			t.Fatal(folder, err)
		}
		pages = append(pages, found...)
	}
	for _, path := range pages {
		switch path {
		case "docs/reference/clmgr.md", "docs/reference/output.md", "docs/guides/migration.md": // generated, or covered by TestMigrationPage
		default:
			look(path)
		}
	}
	if looked < 150 {
		t.Errorf("only %d commands were found", looked)
	}
}
