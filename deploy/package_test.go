package deploy

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// content matches a line of a package's file list.
var content = regexp.MustCompile(`(?m)^  - \{src: "?([^",]+)"?, dst: ([^,}]+)(, type: (\w+))?`)

// installedFiles maps each file that the packages install to its path in the checkout.
func installedFiles(t *testing.T) map[string]string {
	t.Helper()
	files := map[string]string{}
	lists, err := filepath.Glob("package/holdfast*.yaml")
	if err != nil || len(lists) < 4 {
		t.Fatal(lists, err)
	}
	for _, list := range lists {
		for _, m := range content.FindAllStringSubmatch(read(t, list), -1) {
			src, dst, kind := m[1], m[2], m[4]
			if kind == "symlink" || strings.HasPrefix(src, "${") {
				files[dst] = ""
				continue
			}
			found, err := filepath.Glob(filepath.Join("..", src))
			if err != nil || len(found) == 0 {
				t.Errorf("%s: there is no %s", list, src)
			}
			for _, f := range found {
				if strings.HasSuffix(dst, "/") {
					files[dst+filepath.Base(f)] = f
				} else {
					files[dst] = f
				}
			}
		}
	}
	return files
}

var (
	mdLink   = regexp.MustCompile(`\]\(([^)#:]+)(#[^)]*)?\)`)
	mention  = regexp.MustCompile("`((?:docs/|design/|deploy/examples/)?[A-Za-z0-9/_-]+\\.(?:md|yaml|json))`")
	absolute = regexp.MustCompile(`/usr/share/doc/holdfast[a-z/-]*/[A-Za-z0-9/_.-]*[A-Za-z0-9]`)
)

// Every page that an installed page refers to is installed too, so readers need no checkout.
func TestInstalledPagesLinkOnlyToInstalledPages(t *testing.T) {
	files := installedFiles(t)
	const docs = "/usr/share/doc/holdfast/"
	there := func(name string) bool {
		if tree, ok := strings.CutPrefix(name, docs+"examples/types"); ok { // installed unchanged
			_, err := os.Stat("examples/types" + tree)
			return err == nil
		}
		_, ok := files[name]
		return ok || name == docs+"examples"
	}
	looked := 0
	for at, source := range files {
		if source == "" {
			continue
		}
		if info, err := os.Stat(source); err != nil || info.IsDir() {
			continue
		}
		text := read(t, source)
		for _, m := range absolute.FindAllString(text, -1) {
			if looked++; !there(m) {
				t.Errorf("%s names %s, which no package installs", source, m)
			}
		}
		if !strings.HasSuffix(at, ".md") {
			continue
		}
		for _, m := range mdLink.FindAllStringSubmatch(text, -1) {
			if looked++; !there(path.Join(path.Dir(at), m[1])) {
				t.Errorf("%s links to %s, which no package installs", source, m[1])
			}
		}
		for _, m := range mention.FindAllStringSubmatch(text, -1) {
			name := strings.TrimPrefix(m[1], "docs/")
			if !strings.HasSuffix(name, ".md") || name == "README.md" { // the README of the source tree
				continue
			}
			if looked++; !there(docs+name) && !there(path.Join(path.Dir(at), name)) {
				t.Errorf("%s names %s, which no package installs", source, m[1])
			}
		}
	}
	if looked < 50 {
		t.Errorf("only %d references were found", looked)
	}
}

// Each program that is installed has a manual page.
func TestProgramsHaveManuals(t *testing.T) {
	files := installedFiles(t)
	for f := range files {
		dir, name := path.Split(f)
		if dir != "/usr/bin/" && dir != "/usr/sbin/" || name == "lssrc" {
			continue
		}
		if _, ok := files["/usr/share/man/man1/"+name+".1"]; !ok {
			if _, ok := files["/usr/share/man/man8/"+name+".8"]; !ok {
				t.Errorf("%s has no manual page", f)
			}
		}
	}
}

// `go install github.com/holdfast-ha/holdfast/cmd/clmgr@latest` refuses a module whose go.mod replaces or excludes others.
func TestModuleSupportsGoInstall(t *testing.T) {
	if m := regexp.MustCompile(`(?m)^\s*(replace|exclude)\b.*`).FindString(read(t, "../go.mod")); m != "" {
		t.Errorf("go.mod has %q", m)
	}
}

// The links that keep the old paths of pages working lead to installed pages.
func TestOldPathsOfPagesStillWork(t *testing.T) {
	files, looked := installedFiles(t), 0
	for _, m := range content.FindAllStringSubmatch(read(t, "package/holdfast.yaml"), -1) {
		if target, link := m[1], m[2]; m[4] == "symlink" && strings.HasSuffix(link, ".md") {
			if looked++; files[path.Join(path.Dir(link), target)] == "" {
				t.Errorf("%s leads to %s, which no package installs", link, target)
			}
		}
	}
	if looked < 30 {
		t.Errorf("only %d links were found", looked)
	}
}
