package cli

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
	"github.com/holdfast-ha/holdfast/pkg/tools/importer"
)

const oneInstance = "vrrp_instance web {\ninterface eth0\nvirtual_ipaddress { 10.1.1.10/24 }\n}\n"

const twoNodeCIB = `<cib><configuration><nodes><node id="1" uname="a"/><node id="2" uname="b"/></nodes></configuration></cib>`

func TestImportNeedsNoDaemonAndTellsItsOutcome(t *testing.T) {
	l := newLab(t)
	l.socket = filepath.Join(t.TempDir(), "nobody")
	run := func(line, input string) outcome {
		return l.call(t.Context(), session.Env{Name: "clmgr", Stdin: strings.NewReader(input)}, strings.Fields(line)...)
	}
	for _, c := range []struct {
		line, input string
		status      int
		out, errors string
	}{
		{"import keepalived -", oneInstance, exit.OK, "address: 10.1.1.10", "Everything was imported"},
		{"import keepalived -", oneInstance + "static_routes { default via 10.1.1.254 }", exit.Failed, "INCOMPLETE", "file is incomplete"},
		{"import keepalived -", oneInstance + "virtual_server 10.1.1.10 80 { }", exit.Failed, "", "no file was written"},
		{"import keepalived -", "", exit.NotFound, "", "has no vrrp_instance"},
		{"import keepalived /no/such/file", "", exit.NotFound, "", "cannot read /no/such/file"},
		{"import pacemaker -", twoNodeCIB, exit.OK, "witness: true", "Everything was imported"},
		{"import pacemaker -", "primitive ip IPaddr2 params ip=10.1.1.10\n", exit.NotFound, "", "cibadmin"},
		{"import pacemaker", "", exit.Missing, "", "usage"},
		{"import keepalived", "", exit.Missing, "", "needs a file"},
		{"import keepalived - -", "", exit.Incorrect, "", "named twice"},
	} {
		got := run(c.line, c.input)
		if got.status != c.status || !strings.Contains(got.out, c.out) || c.out == "" && got.out != "" || !strings.Contains(got.errors, c.errors) {
			t.Errorf("%s with %q: %+v", c.line, c.input, got)
		}
	}
	var r importer.Result
	got := run("-o json import keepalived -", oneInstance)
	if err := json.Unmarshal([]byte(got.out), &r); err != nil || got.errors != "" || !r.Complete || r.File != run("import keepalived -", oneInstance).out {
		t.Errorf("%v: %+v", err, got)
	}
}
