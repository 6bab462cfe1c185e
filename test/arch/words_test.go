package arch

import (
	"go/ast"
	"go/token"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// hardToRead lists phrases that people have to read twice. Texts should say who does what, in the usual technical
// terms.
var hardToRead = []struct {
	pattern *regexp.Regexp
	instead string
}{
	{regexp.MustCompile(`(?i)\b(?:to no end|in vain|tombstone|say it again|as it says|somebody else)\b`), "who does what, in plain words"},
	{regexp.MustCompile(`^(?:What|Who|Whoever|That|what|who|whoever|that) (?:is|are|was|has|had|runs|stands|lies|says|comes|needs|cannot|does) [^?]*$`), "a subject that has a name"},
}

// isNo matches "it is no node", where "it is not a node" is meant. "There is no node" is fine, and so is "is no
// longer".
var isNo = regexp.MustCompile(`(?i)(\S+) is no (\w+)`)

func saysIsNo(text string) bool {
	return slices.ContainsFunc(isNo.FindAllStringSubmatch(text, -1), func(m []string) bool {
		return !strings.EqualFold(m[1], "there") && m[2] != "longer" && m[2] != "more"
	})
}

// mayRemain is how many such texts each package and its subpackages still have. These numbers may only decrease.
var mayRemain = map[string]int{
	"pkg/daemon":            9,
	"pkg/model/attribute":   3,
	"pkg/model/cluster":     3,
	"pkg/model/config":      3,
	"pkg/quorum/identity":   1,
	"pkg/model/lease":       1,
	"pkg/quorum/repository": 5,
	"pkg/core/scheduler":    1,
	"pkg/daemon/apiserver":  1,
	"pkg/core/state":        3,
	"pkg/check/verify":      1,
}

func TestTextsAreEasyToRead(t *testing.T) {
	found := map[string][]string{}
	for _, s := range sources(t) {
		if s.test || strings.HasPrefix(s.pkg, "test/") {
			continue
		}
		home := strings.Join(strings.SplitN(s.pkg+"/", "/", 3)[:2], "/")
		ast.Inspect(s.file, func(n ast.Node) bool {
			l, ok := n.(*ast.BasicLit)
			if !ok || l.Kind != token.STRING {
				return true
			}
			text, err := strconv.Unquote(l.Value)
			if err != nil || !strings.Contains(text, " ") { // skip names and keys
				return true
			}
			if saysIsNo(text) {
				found[home] = append(found[home], fileSet.Position(l.Pos()).String()+": "+strconv.Quote(text)+` (better: "is not a")`)
			}
			for _, h := range hardToRead {
				if h.pattern.MatchString(text) {
					found[home] = append(found[home], fileSet.Position(l.Pos()).String()+": "+strconv.Quote(text)+" (better: "+h.instead+")")
				}
			}
			return true
		})
	}
	for pkg, list := range found {
		if len(list) > mayRemain[pkg] {
			t.Errorf("%s has %d texts that are hard to read, and may have %d:\n%s", pkg, len(list), mayRemain[pkg], strings.Join(list, "\n"))
		}
	}
}
