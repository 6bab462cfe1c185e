package testtool

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
)

// A test plan has PowerHA's format: one test per line, with its name, parameters and a comment separated by commas.
// Empty lines and lines that start with # are ignored.

// A plannedTest is one line of a plan.
type plannedTest struct {
	line    int
	kind    *testKind
	args    []string
	comment string
}

func (p *plannedTest) String() string {
	return strings.Join(append([]string{p.kind.name}, p.args...), ",")
}

// A testKind is one of the tests. A parameter is named after its type; "|" separates alternatives.
type testKind struct {
	name   string
	params []string
	run    testStep
}

// anyWord lets the tool choose; restoreWord stands for a group's original node.
const (
	anyWord     = "ANY"
	allWord     = "ALL"
	restoreWord = "RESTORE"
)

// foreignTests lists PowerHA's tests that are not supported.
var foreignTests = map[string]string{
	"FAIL_LABEL": "labels are not failed one by one; NETWORK_DOWN_LOCAL takes a node's network", "JOIN_LABEL": "labels are not failed one by one; NETWORK_UP_LOCAL gives a node's network back",
	"NETWORK_DOWN_GLOBAL": "a network that is lost on all nodes moves nothing", "NETWORK_UP_GLOBAL": "a network that is lost on all nodes moves nothing",
	"NETWORK_DOWN_NONIP": "the heartbeat on the repository volume is not taken away by a test", "NETWORK_UP_NONIP": "the heartbeat on the repository volume is not taken away by a test",
	"RG_MOVE_SITE": "use RG_MOVE with a node of that site", "VG_DOWN": "disks are not taken away by a test",
}

// parsePlan parses a plan and returns all its faults, each with its line.
func parsePlan(text string, d *cluster.Definition) ([]*plannedTest, []api.Fault) {
	var out []*plannedTest
	var faults []api.Fault
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		words := strings.Split(line, ",")
		for k := range words {
			words[k] = strings.TrimSpace(words[k])
		}
		p, err := parseTest(words, d)
		if err != nil {
			faults = append(faults, api.Fault{Line: i + 1, Message: err.Error()})
			continue
		}
		p.line = i + 1
		out = append(out, p)
	}
	if len(out) == 0 && len(faults) == 0 {
		faults = append(faults, api.Fault{Message: "the plan contains no tests"})
	}
	return out, faults
}

func parseTest(words []string, d *cluster.Definition) (*plannedTest, error) {
	name := strings.ToUpper(words[0])
	i := slices.IndexFunc(testKinds, func(k testKind) bool { return k.name == name })
	if i < 0 {
		if why := foreignTests[name]; why != "" {
			return nil, fmt.Errorf("the test %s of PowerHA does not exist here: %s", name, why)
		}
		return nil, fmt.Errorf("there is no test %q%s; there are %s", words[0], cluster.DidYouMean(name, testNames()), strings.Join(testNames(), ", "))
	}
	k := &testKinds[i]
	rest := words[1:]
	if len(rest) < len(k.params) {
		return nil, fmt.Errorf("%s has %s, but needs %s: %s", name, console.Count(len(rest), "parameter"), strconv.Itoa(len(k.params)), k.form())
	}
	p := &plannedTest{kind: k, args: rest[:len(k.params)], comment: strings.Join(rest[len(k.params):], ", ")}
	for i, param := range k.params {
		if err := checkParam(p, i, param, d); err != nil {
			return nil, fmt.Errorf("%s: %w: %s", name, err, k.form())
		}
	}
	return p, nil
}

func (k *testKind) form() string { return k.name + "," + strings.Join(k.params, ",") + ",comment" }

func testNames() []string {
	var out []string
	for i := range testKinds {
		out = append(out, testKinds[i].name)
	}
	return out
}

// checkParam validates one parameter.
func checkParam(p *plannedTest, i int, param string, d *cluster.Definition) error {
	v := p.args[i]
	what, more, _ := strings.Cut(param, "|")
	if more != "" && slices.Contains(strings.Split(more, "|"), strings.ToUpper(v)) {
		p.args[i] = strings.ToUpper(v)
		return nil
	}
	class := map[string]string{"node": "node", "group": "resource_group", "network": "network", "application": "application_controller"}[what]
	switch what {
	case "seconds":
		if n, err := strconv.Atoi(v); err != nil || n < 1 || n > api.MaxTestSeconds {
			return fmt.Errorf("%q is not a number of seconds from 1 to %d", v, api.MaxTestSeconds)
		}
	case "command":
		if a := d.ApplicationController(p.args[i-1]); v != "" && v != "-" && (a == nil || v != a.StopScript) {
			return fmt.Errorf("%q is not the stop script of the application; use - to kill its processes", v)
		}
	default:
		if c := grammar.ClassNamed(class); !c.Has(d, v) {
			return fmt.Errorf("there is no %s %q%s", what, v, cluster.DidYouMean(v, c.Names(d)))
		}
		if what == "node" && d.IsWitness(v) {
			return notOnWitness(v)
		}
	}
	return nil
}

// defaultPlan is made from the definition: the groups that depend on no other are moved and stopped, applications and daemons are killed,
// and each node but a witness goes and comes back.
func defaultPlan(d *cluster.Definition) string {
	var b strings.Builder
	p := func(words ...string) { b.WriteString(strings.Join(words, ",") + "\n") }
	for i := range d.ResourceGroups {
		g := &d.ResourceGroups[i]
		tied := slices.ContainsFunc(d.Dependencies, func(x cluster.Dependency) bool { return slices.Contains(x.Groups(), g.Name) })
		if !tied && !g.Concurrent() && len(g.Nodes) > 1 {
			p("RG_MOVE", g.Name, anyWord, "moved to another node")
			p("RG_MOVE", g.Name, restoreWord, "and back")
		}
		for _, name := range g.Applications {
			if a := d.ApplicationController(name); a != nil && a.Agent == "" && len(a.Monitors) > 0 {
				p("SERVER_DOWN", anyWord, name, "-", "its monitor notices")
			}
		}
	}
	for _, n := range d.ServingNodes() {
		p("CLSTRMGR_KILL", n, "no group is affected")
	}
	for _, n := range d.ServingNodes() {
		p("NODE_DOWN_TAKEOVER", n, "its groups go to other nodes")
		p("NODE_UP", n, "and it comes back")
	}
	return b.String()
}
