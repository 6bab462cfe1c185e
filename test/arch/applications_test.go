package arch

import (
	"go/ast"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var applicationName = regexp.MustCompile(`(?i)postgres|postmaster|\bpg_|pgsql|mariadb|mysql|innodb|\bredis(\b|[A-Z_])|\bvalkey|nginx|haproxy|apache2|httpd|samba|smbd|` +
	`tomcat|oracle|db2|rabbitmq|postfix|dovecot|mongo`)

// knowApplications are the packages whose job that is.
var knowApplications = []string{"pkg/resource/postgres/...", "pkg/resource/ocf", "pkg/resource/systemd", "pkg/tools/importer/...", "pkg/util/redact", catalogue}

// namesAnApplication lists the other files that do, with the reason.
var namesAnApplication = map[string]string{
	"pkg/check/verify/check_promotable.go":     "the verification of PostgreSQL's executor",
	"pkg/model/cluster/replicated.go":          "the names of the agents that this executor replaces",
	"pkg/model/cluster/validate_replicated.go": "the same",
	"pkg/daemon/system.go":                     "it registers that executor",
	"pkg/check/verify/collect/databases.go":    "what the verification asks that executor",
	"pkg/core/scheduler/replicas/dispute.go":   "a command in the advice about that executor's copies",
	"pkg/model/cluster/agent.go":               "an example in a message",
	"pkg/model/attribute/resources.go":         "the same",
	"pkg/platform/ondisk/ondisk.go":            "the signatures of disks that must not be formatted",
}

// What we know of an application belongs in an assistant. In the daemon it would have the power of a proof.
func TestDaemonKnowsNoApplication(t *testing.T) {
	out, err := exec.CommandContext(t.Context(), "go", "list", "-deps", module+"cmd/clstrmgrd").Output()
	if err != nil {
		t.Fatal(err)
	}
	linked, excused := strings.Fields(string(out)), map[string]bool{}
	for _, s := range sources(t) {
		if s.test || !slices.Contains(linked, module+s.pkg) || matchesAny(knowApplications, s.pkg) {
			continue
		}
		for n := range ast.Preorder(s.file) {
			var text string
			switch n := n.(type) {
			case *ast.BasicLit:
				text = n.Value
			case *ast.Ident:
				text = n.Name
			}
			if name := applicationName.FindString(text); name != "" {
				if excused[s.path] = true; namesAnApplication[s.path] == "" {
					t.Errorf("%s names %s. Move that to pkg/check/drift/assistant/shipped", fileSet.Position(n.Pos()), name)
				}
			}
		}
	}
	for path := range namesAnApplication {
		if !excused[path] {
			t.Errorf("%s names no application any more: take it out of the list, which may only get shorter", path)
		}
	}
}
