package manual

import (
	"fmt"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

const problemsIntroduction = `# Problem codes

Each problem that the cluster shows has a code. Scripts should use the code, because it stays the same when the wording
changes. This page is made from the program's own table (make docs). To list the current problems with their codes, and
to look one up:

    clmgr -o json check
    clmgr explain group_error

The second command needs no daemon. If a resource group has the name of a code, it explains the group. In the remedies,
words in capitals stand for your own names; ` + "`clmgr check -v` shows the remedy for your case. `make docs` writes this page.\n"

// Problems generates docs/reference/problems.md.
func Problems() string {
	var b strings.Builder
	b.WriteString(problemsIntroduction)
	for _, e := range problem.Entries() {
		fmt.Fprintf(&b, "\n## %s\n\n%s Severity: %s.\n\n%s\n", e.Code, e.Meaning, e.SeverityText(), e.Remedy)
		if e.Command != "" {
			fmt.Fprintf(&b, "`%s`\n", e.Command)
		}
	}
	return b.String()
}
