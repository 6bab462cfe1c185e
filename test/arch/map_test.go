package arch

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write pkg/README.md")

const (
	mapFile = "../../pkg/README.md"
	mapHead = `# A map of the packages

Only ` + "`api` and `client`" + ` are promised to other programs. Start reading at [the architecture](../docs/development/architecture.md); each package's
comment says what it does. ` + "`make docs` makes this page from the table in `test/arch/arch_test.go`" + `, which also says who may import whom.

| Layer | Job | Packages |
|---|---|---|
`
)

// shownAs returns the map entry for a rule: its top directory, or the part of the daemon.
func shownAs(rule string) string {
	dirs := strings.Split(rule, "/")
	if dirs[1] == "agent" && len(dirs) > 2 {
		return dirs[1] + "/" + dirs[2]
	}
	return dirs[1]
}

func packageMap() string {
	var titles []string
	packages := map[string][]string{}
	for _, r := range mayImport {
		if r.pkg == layer {
			titles = append(titles, r.allowed)
		} else if strings.HasPrefix(r.pkg, "pkg/") {
			title := titles[len(titles)-1]
			packages[title] = append(packages[title], shownAs(r.pkg))
		}
	}
	page := mapHead
	for _, title := range titles {
		var links []string
		for _, dir := range slices.Compact(slices.Sorted(slices.Values(packages[title]))) {
			links = append(links, fmt.Sprintf("[%s](%s)", strings.TrimPrefix(dir, "agent/"), dir))
		}
		if name, job, _ := strings.Cut(title, ": "); len(links) > 0 {
			page += fmt.Sprintf("| %s | %s | %s |\n", name, job, strings.Join(links, ", "))
		}
	}
	return page
}

func TestMapIsUpToDate(t *testing.T) {
	want := packageMap()
	if *update {
		if err := os.WriteFile(mapFile, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(mapFile); err != nil || string(got) != want {
		t.Errorf("pkg/README.md does not match mayImport (%v). Run: make docs", err)
	}
}

func TestEveryRuleMatchesPackage(t *testing.T) {
	for _, r := range mayImport {
		if r.pkg != layer && !slices.ContainsFunc(sources(t), func(s source) bool { return matches(r.pkg, s.pkg) }) {
			t.Errorf("there is no package %s: take its line out of mayImport", r.pkg)
		}
	}
}
