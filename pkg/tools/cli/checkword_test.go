package cli

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// succeeds runs a command line, which is split as in the shell, and returns all that it printed.
func (l *lab) succeeds(t *testing.T, line string) string {
	t.Helper()
	words, _ := cluster.SplitCommand(line)
	got := l.run(words...)
	if got.status != 0 {
		t.Fatalf("%s: %d %q", line, got.status, got.errors)
	}
	return got.out + got.errors
}

// refuses checks that a command line fails with these words, and changes nothing.
func (l *lab) refuses(t *testing.T, line, want string) {
	t.Helper()
	words, _ := cluster.SplitCommand(line)
	_, before := l.backend.YAML()
	got := l.run(words...)
	if _, after := l.backend.YAML(); got.status == 0 || !strings.Contains(got.errors, want) || after != before {
		t.Errorf("%s: want %q, got %d %q", line, want, got.status, got.errors)
	}
}

func TestCheckPutsAnAddressInFrontOfAProcess(t *testing.T) {
	l := newLab(t)
	l.succeeds(t, "add node wit WITNESS=true ADDRESSES=net1:10.9.9.3/24")
	const add = "add resource_group front ADDRESS=10.1.1.100 CHECK="
	if out := l.succeeds(t, add+"haproxy"); !strings.Contains(out, "front_check: needs a node where haproxy runs") || strings.Contains(out, "WARNING") {
		t.Error(out)
	}
	if g := l.def().Group("front"); g.Startup != "OFAN" || g.Fallback != "NFB" || g.Has("wit") || !slices.Equal(g.Conditions, []string{"front_check"}) {
		t.Errorf("%+v", g)
	}

	l.succeeds(t, "modify condition front_check INTERVAL=0.5 OWNER=haproxy")
	l.succeeds(t, `modify resource_group front CHECK="/usr/bin/killall -0 haproxy"`)
	if c := l.def().Condition("front_check"); c.Script != "/usr/bin/killall" || len(c.Args) != 2 || c.Processes != nil || c.Interval != time.Second/2 {
		t.Errorf("%+v", c)
	}
	l.refuses(t, "modify resource_group front CHECK=", "CHECK=none")
	l.refuses(t, "modify resource_group frnt CHECK=nginx", `did you mean "front"`)
	l.refuses(t, "delete condition front_check", "used by resource_group front")
	if l.succeeds(t, "modify resource_group front CHECK=none"); l.def().Condition("front_check") != nil || len(l.def().Group("front").Conditions) > 0 {
		t.Errorf("the check is still there: %+v", l.def().Conditions)
	}
	l.succeeds(t, "modify resource_group front CHECK=haproxy")

	if out := l.succeeds(t, "delete resource_group front"); !strings.Contains(out, "clmgr delete condition front_check") {
		t.Error(out)
	}
	l.refuses(t, add, "CHECK is empty")
	l.refuses(t, add+`"killall -0 haproxy"`, "absolute path")
	l.refuses(t, add+`"pidof haproxy"`, "absolute path")
	l.refuses(t, add+"./check", "absolute path")
	l.refuses(t, add+`"/usr/bin/curl localhost | grep ok"`, "no shell")
	l.refuses(t, add+"haproxy NODES=node1,wit", "wit is a witness")
	l.succeeds(t, add+`"haproxy nginx"`)
	if c := l.def().Condition("front_check"); len(c.Processes) != 2 || c.Script != "" {
		t.Errorf("%+v", c)
	}
}

func TestConditionsAndPairsByCommand(t *testing.T) {
	l := newLab(t)
	for _, line := range []string{"add resource_group ascs NODES=node1,node2", "add resource_group ers NODES=node2,node1",
		"add dependency APART=ascs,ers", "add condition gw PING=10.1.1.254", `add condition up SCRIPT=/bin/sh ARGS="-c 'a | b'"`,
		"modify resource_group ascs CONDITIONS+=gw,up", "modify resource_group ascs CONDITIONS-=up", "modify condition gw NAME=router"} {
		l.succeeds(t, line)
	}
	if d := l.def(); !slices.Equal(d.Group("ascs").Conditions, []string{"router"}) || !slices.Equal(d.Condition("up").Args, []string{"-c", "a | b"}) {
		t.Errorf("%+v %+v", d.Group("ascs"), d.Conditions)
	}
	l.refuses(t, "add condition none", "checks nothing")
	l.refuses(t, "modify condition router PROCESSES=x", "processes and ping cannot")
	l.refuses(t, "add dependency APART=ascs", "APART=GROUP,GROUP")
	l.refuses(t, "add dependency APART=ers,ascs", "circle")
	l.succeeds(t, "delete dependency apart_if_possible/ascs/ers")
}

func TestAddTwoNodeClusterWithWitness(t *testing.T) {
	l := newLab(t)
	var asked api.CreateCluster
	l.backend.OnCreate = func(c api.CreateCluster) (api.CreateClusterReply, error) {
		asked = c
		return api.CreateClusterReply{UUID: "u"}, nil
	}
	const add = "add cluster shop ADDRESSES=a:10.0.0.1/24,b:10.0.0.2/24"
	for _, nodes := range []string{"a,b", "a,b,w"} {
		l.succeeds(t, add+",w:10.9.0.3 WITNESS=w NODES="+nodes)
		if d, faults := session.Decode("", []byte(asked.YAML)); len(faults) > 0 || len(d.Nodes) != 3 || !slices.Equal(d.ServingNodes(), []string{"a", "b"}) {
			t.Errorf("%s: %s %v", nodes, asked.YAML, faults)
		}
	}
	l.refuses(t, add+" NODES=a,b WITNESS=true", "name of one machine")
	l.refuses(t, add+" NODES=a,b WITNESS=a", "cannot create the cluster")
	for _, remedy := range []string{"clmgr add cluster shop NODES=a,b WITNESS=", "NFS server", "64 MiB", "fence devices", "no-shared-disk.md"} {
		l.refuses(t, add+" NODES=a,b", remedy)
	}
}
