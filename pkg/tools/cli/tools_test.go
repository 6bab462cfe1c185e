package cli

import (
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/clutils"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// TestStatusTools pins the formats that scripts read, character for character.
func TestStatusTools(t *testing.T) {
	for file, call := range map[string][]string{
		"clRGinfo.txt":       {"clRGinfo"},
		"clRGinfo-v.txt":     {"clRGinfo", "-v"},
		"clRGinfo-p.txt":     {"clRGinfo", "-p"},
		"clRGinfo-t.txt":     {"clRGinfo", "-t"},
		"clRGinfo-m.txt":     {"clRGinfo", "-m"},
		"clRGinfo-s.txt":     {"clRGinfo", "-s"},
		"clRGinfo-c-rg2.txt": {"/usr/es/sbin/cluster/utilities/clRGinfo", "-c", "rg2"},
		"clRGinfo-a.txt":     {"clRGinfo", "-a"},
		"cltopinfo.txt":      {"cltopinfo"},
		"cltopinfo-w.txt":    {"cltopinfo", "-w"},
		"cllsif.txt":         {"cllsif"},
		"clshowres.txt":      {"clshowres", "-g", "rg1"},
		"clshowsrv-v.txt":    {"clshowsrv", "-v"},
		"cldump.txt":         {"cldump"},
		"cldisp.txt":         {"cldisp"},
		"cllsclstr.txt":      {"cllsclstr"},
		"cllsclstr-c.txt":    {"cllsclstr", "-c"},
		"cllsnode.txt":       {"cllsnode"},
		"cllsnode-c.txt":     {"cllsnode", "-c"},
		"cllsnw.txt":         {"cllsnw"},
		"cllsnw-c.txt":       {"cllsnw", "-c"},
		"cllsserv.txt":       {"cllsserv"},
		"cllsserv-c.txt":     {"cllsserv", "-c"},
		"cllsres.txt":        {"cllsres", "-g", "rg1"},
		"lssrc-a.txt":        {"lssrc", "-a"},
	} {
		l := newLab(t)
		got := l.call(t.Context(), session.Env{Name: call[0]}, call[1:]...)
		if got.status != 0 || got.errors != "" {
			t.Errorf("%v: status %d, %s", call, got.status, got.errors)
		}
		// The process behind the socket is this test.
		golden(t, file, strings.ReplaceAll(got.out, clutils.Column(strconv.Itoa(os.Getpid()), 13), clutils.Column("4711", 13)))
	}
}

// TestRGInfoLiteral compares with the example in PowerHA's documentation, typed here rather than generated.
func TestRGInfoLiteral(t *testing.T) {
	l := newLab(t)
	l.backend.Change(func(st *api.Status) { st.Groups = st.Groups[:1] })
	want := `-----------------------------------------------------------------------------
Group Name     Group State      Node
-----------------------------------------------------------------------------
rg1            ONLINE           node1
               OFFLINE          node2
`
	if got := l.call(t.Context(), session.Env{Name: "clRGinfo"}); got.out != want {
		t.Errorf("got\n%s", got.out)
	}
	want = "rg1:ONLINE:node1:non-concurrent:OHN:FNPN:NFB:ignore::: : ::::\nrg1:OFFLINE:node2:non-concurrent:OHN:FNPN:NFB:ignore::: : ::::\n"
	if got := l.call(t.Context(), session.Env{Name: "clRGinfo"}, "-s"); got.out != want {
		t.Errorf("got\n%s", got.out)
	}
	want = `-----------------------------------------------------------------------------
Group Name     State            Application state            Node
-----------------------------------------------------------------------------
rg1            ONLINE                                        node1
 app1                           ONLINE MONITORED
                                OFFLINE                      node2
`
	if got := l.call(t.Context(), session.Env{Name: "clRGinfo"}, "-m"); got.out != want {
		t.Errorf("got\n%s", got.out)
	}
}

func TestToolsOnOldAndUnknownState(t *testing.T) {
	l := newLab(t)
	age := 12.0
	l.backend.Change(func(st *api.Status) {
		st.Cluster.AgeSeconds = &age
		st.Groups[0].Instances[0].State = api.Unknown
		st.Nodes[1].State = api.NodeSilent
	})
	got := l.call(t.Context(), session.Env{Name: "clRGinfo"})
	if !strings.Contains(got.errors, "node1 has not heard a leader for 12 s") {
		t.Errorf("old state is shown as new: %q", got.errors)
	}
	if got = l.call(t.Context(), session.Env{Name: "clRGinfo"}, "rg1"); !strings.Contains(got.out, "rg1            UNKNOWN          node1") {
		t.Errorf("unknown is not shown:\n%s", got.out)
	}
	if got := l.call(t.Context(), session.Env{Name: "clshowsrv"}, "-v"); !strings.Contains(got.out, `Remote communications:     "UNKNOWN"`) {
		t.Errorf("a silent node:\n%s", got.out)
	}
	if got := l.call(t.Context(), session.Env{Name: "cldump"}); !strings.Contains(got.out, "Cluster State: UNKNOWN") {
		t.Errorf("cldump of old state:\n%s", got.out)
	}
}

func TestToolsRefuse(t *testing.T) {
	l := newLab(t)
	for _, tc := range []struct {
		call   []string
		status int
		want   string
	}{
		{[]string{"clRGinfo", "rg9"}, exit.NotFound, `there is no resource group "rg9"`},
		{[]string{"clRGinfo", "-z"}, exit.NotFound, "no option -z"},
		{[]string{"clshowres", "-g"}, exit.Missing, "-g needs a value"},
		{[]string{"clshowres", "-g", "rg9"}, exit.NotFound, "rg9"},
		{[]string{"clshowres", "-n", "node9"}, exit.NotFound, "node9"},
		{[]string{"clshowsrv", "nosuch"}, exit.NotFound, "no subsystem"},
	} {
		got := l.call(t.Context(), session.Env{Name: tc.call[0]}, tc.call[1:]...)
		if got.status != tc.status || !strings.Contains(got.errors, tc.want) {
			t.Errorf("%v: status %d, %q; want %d with %q", tc.call, got.status, got.errors, tc.status, tc.want)
		}
	}
	l.backend.Change(func(st *api.Status) {
		*st = api.Status{Instance: st.Instance, Cluster: api.Cluster{State: api.ClusterNotConfigured}}
	})
	if got := l.call(t.Context(), session.Env{Name: "clRGinfo"}); got.status != exit.Dependency || !strings.Contains(got.errors, "does not belong to a cluster yet") ||
		!strings.Contains(got.errors, "Cluster IPC error") || !strings.Contains(got.errors, "NOT_CONFIGURED") {
		t.Errorf("without a cluster: %d %q", got.status, got.errors)
	}
}
