package cli

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

var ticked = regexp.MustCompile("`([^`]+)`")

// Each command on the page is valid and has the result that the page describes.
func TestMigrationPage(t *testing.T) {
	page, err := os.ReadFile("../../../docs/guides/migration.md")
	if err != nil {
		t.Fatal(err)
	}
	looked := 0
	for line := range strings.SplitSeq(string(page), "\n") {
		cells := strings.Split(line, "|")
		if len(cells) != 5 || !strings.Contains(line, "`clmgr ") {
			continue
		}
		how := strings.TrimSpace(cells[3])
		for _, m := range ticked.FindAllStringSubmatch(cells[1], -1) {
			if !strings.HasPrefix(m[1], "clmgr ") || how == "other" {
				continue
			}
			looked++
			notices, err := understood(t, m[1])
			switch {
			case how == "refused" && err == nil:
				t.Errorf("%s: is said to be refused, and is not", m[1])
			case how == "same" && (err != nil || notices != ""):
				t.Errorf("%s: is said to work as it stands: %v %s", m[1], err, notices)
			case how == "notice" && (err != nil || notices == ""):
				t.Errorf("%s: is said to work with a notice: %v %q", m[1], err, notices)
			}
		}
		for _, m := range ticked.FindAllStringSubmatch(cells[2], -1) {
			if !strings.HasPrefix(m[1], "clmgr ") {
				continue
			}
			looked++
			if notices, err := understood(t, m[1]); err != nil || notices != "" && how != "notice" {
				t.Errorf("%s: %v %s", m[1], err, notices)
			}
		}
	}
	if looked < 90 {
		t.Errorf("only %d commands were found in the page", looked)
	}
}

// understood parses a command line and checks all its words, and runs nothing. It returns the notices.
func understood(t *testing.T, line string) (string, error) {
	t.Helper()
	words, err := cluster.SplitCommand(line)
	if err != nil {
		return "", err
	}
	c, err := session.Parse(words[1:])
	if err != nil {
		return "", err
	}
	var notices strings.Builder
	_, err = grammar.Understand(&session.Session{Command: c, Env: session.Env{Stderr: &notices}})
	return notices.String(), err
}

// threeNodes is the beginning of a definition.
const threeNodes = `name: c1
nodes:
  - {name: node1, addresses: {net_ether_01: 10.1.1.1/24}}
  - {name: node2, addresses: {net_ether_01: 10.1.1.2/24}}
  - {name: node3, addresses: {net_ether_01: 10.1.1.3/24}}
networks: [net_ether_01]
`

// TestPowerHASession replays a PowerHA session verbatim on a cluster that already has its nodes.
func TestPowerHASession(t *testing.T) {
	l := newLab(t)
	l.backend.SetYAML(threeNodes)
	for _, line := range []string{
		"add service_ip svc1 NETWORK=net_ether_01",
		"add application_controller app1 STARTSCRIPT=/ha/start STOPSCRIPT=/ha/stop STARTUP_MODE=foreground",
		"add application_monitor app1_mon TYPE=Custom MODE=both MONITORMETHOD=/ha/mon MONITORINTERVAL=30 " +
			"STABILIZATION=60 RESTARTCOUNT=3 FAILUREACTION=fallover APPLICATIONS=app1",
		"add volume_group datavg", // the only line that PowerHA does not need
		"add resource_group rg1 NODES=node1,node2 STARTUP=OHN FALLOVER=FNPN FALLBACK=NFB SERVICE_LABEL=svc1 APPLICATIONS=app1 VOLUME_GROUP=datavg",
		"-a STATE,RAW_STATE query node node1",
	} {
		if got := l.run(strings.Fields(line)...); got.status != exit.OK {
			t.Errorf("%s: %d %s", line, got.status, got.errors)
		}
	}
	if s := l.def().ServiceIP("svc1"); s == nil || s.Address != "10.1.1.10" {
		t.Errorf("the name was not resolved: %+v", s)
	}
	if got := l.run("add", "sip", "nobody", "NETWORK=net_ether_01"); got.status != exit.Missing || !strings.Contains(got.errors, "ADDRESS is required") ||
		!strings.Contains(got.errors, "could not be resolved here") {
		t.Errorf("%+v", got)
	}
}
