package cli

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/nim"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	fake "github.com/holdfast-ha/holdfast/test/fake/nim"
)

// nimLab is the small cluster, with an emulated NIM master on which clmgr runs. aix01 is its node1, which holds rg1; aix02 is its node2, which holds nothing.
func nimLab(t *testing.T, change func(*fake.State)) (l *lab, calls func() []string) {
	t.Helper()
	s := fake.Example()
	dir := t.TempDir()
	for name, text := range map[string]string{"bid": "control_flow:\n PROMPT = no\ntarget_disk_data:\n PVID = 00f6050a2cd79ef8\n", "any_disk": "control_flow:\n PROMPT = no\n",
		"shared_disk": "control_flow:\r\n PROMPT = no\r\ntarget_disk_data:\r\n PVID = 00C0000000000A020000000000000000\r\n"} {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		s.Add(name, "class", "resources", "type", "bosinst_data", "Rstate", "ready for use", "location", path, "server", "master")
	}
	if change != nil {
		change(s)
	}
	if err := fake.Install(dir, "/bin/sh", s); err != nil { // never run: the runner emulates them
		t.Fatal(err)
	}
	saved := nimOptions
	t.Cleanup(func() { nimOptions = saved })
	nimOptions = nim.Options{Runner: fake.Runner{}, CommandDir: dir, Root: dir, Pace: time.Millisecond, Patience: time.Millisecond, Answer: time.Millisecond,
		Reach: func(string, int) string { return "127.0.0.1:0" }}
	return newLab(t), func() (out []string) {
		t.Helper()
		if err := fake.Change(dir, func(s *fake.State) { out, s.Calls = s.Calls, nil }); err != nil {
			t.Fatal(err)
		}
		return out
	}
}

// A machine that holds groups, may get some, or whose state is unknown is left alone.
func TestNIMLeavesNodesWithGroupsAlone(t *testing.T) {
	l, calls := nimLab(t, nil)
	work := [][]string{{"install", "nim_client", "NAME", "IMAGE=aix01_sysb", "BOSINST_DATA=bid"}, {"install", "nim_client", "NAME", "IMAGE=aix01_sysb", "DISK=hdisk1"},
		{"update", "nim_client", "NAME", "LPP_SOURCE=aix730202lpp"}, {"update", "nim_client", "NAME", "LPP_SOURCE=aix730202lpp", "DISK=hdisk1"}, {"clear", "nim_client", "NAME"}}
	try := func(client, says string, status int, done bool) {
		t.Helper()
		for _, w := range work {
			w = slices.Clone(w)
			w[2] = client
			got := l.run(append([]string{"-f"}, w...)...)
			if got.status != status || !strings.Contains(got.errors+got.out, says) {
				t.Errorf("%v: %+v", w, got)
			}
			if c := calls(); len(c) > 0 != done {
				t.Errorf("%v: %q", w, c)
			}
			if done {
				l.run("-f", "clear", "nim_client", client)
				calls()
			}
		}
	}
	try("aix01", "rg1 is ONLINE", exit.Dependency, false)
	l.backend.Change(func(st *api.Status) { st.Groups[0].Instances[0].State = api.GroupError })
	try("aix01", "rg1 is ERROR", exit.Dependency, false)
	l.backend.Change(func(st *api.Status) { st.Groups[0].Instances[0].State = api.GroupOffline })
	if got := l.run("-f", "install", "nim_client", "aix01", "IMAGE=aix01_sysb"); got.status != exit.Dependency || !strings.Contains(got.errors, "clmgr stop node node1 MANAGE=move") || len(calls()) > 0 {
		t.Errorf("cluster services run: %+v", got)
	}
	l.backend.Change(func(st *api.Status) { st.Nodes[0].State = api.NodeOffline })
	l.backend.OnRemote = func(api.Caller, api.RemoteRequest) (api.RemoteOperation, error) {
		disks := []api.Disk{{Name: "hdisk1", ID: "00c0000000000a01"}, {Name: "hdisk2", ID: "00c0000000000a02"}}
		return api.RemoteOperation{Done: true, Nodes: []api.RemoteResult{{Node: "node1", State: api.RemoteDone, Disks: disks},
			{Node: "node2", State: api.RemoteDone, Disks: disks[1:]}}}, nil
	}
	try("aix01", "aix01", exit.OK, true)
	for _, line := range []string{"install nim_client aix01 IMAGE=aix01_sysb", "update nim_client aix01 LPP_SOURCE=aix730202lpp"} {
		got := l.run(strings.Fields(line + " DISK=hdisk2")...)
		if got.status != exit.Failed || !strings.Contains(got.errors, "shared by node1 and node2") || len(calls()) > 0 {
			t.Errorf("%s: %+v", line, got)
		}
	}
	for _, answers := range []string{"", "BOSINST_DATA=any_disk"} { // the installer could overwrite a shared disk
		got := l.run(strings.Fields("-f install nim_client aix01 IMAGE=aix01_sysb " + answers)...)
		if got.status != exit.Incorrect || !strings.Contains(got.errors, "must not choose the disk") || len(calls()) > 0 {
			t.Errorf("%q: %+v", answers, got)
		}
	}
	got := l.run(strings.Fields("-f install nim_client aix01 IMAGE=aix01_sysb BOSINST_DATA=shared_disk")...)
	if got.status != exit.Incorrect || !strings.Contains(got.errors, "or to another node") || len(calls()) > 0 {
		t.Errorf("the answers name a shared disk: %+v", got)
	}

	l.socket = filepath.Join(t.TempDir(), "nobody")
	try("aix01", "MEMBER=no", exit.Failed, false)
	if got := l.run("clear", "nim_client", "aix01", "MEMBER=no"); got.status != exit.OK {
		t.Errorf("%+v", got)
	}
}

// An unrecognised machine may be a node with another name in NIM, so the user must identify it.
func TestNIMRefusesUnidentifiedMachine(t *testing.T) {
	l, calls := nimLab(t, func(s *fake.State) { s.Hosts["aix02"] = "10.9.9.9" })
	for _, c := range []struct {
		more   string
		status int
		says   string
	}{
		{"", exit.NotFound, "set NODE="}, {"NODE=node9", exit.NotFound, "node9"}, {"NODE=node1", exit.Dependency, "rg1 is ONLINE"}, {"NODE=node1 MEMBER=no", exit.Incorrect, "MEMBER=no is wrong"},
		{"NODE=node2", exit.OK, "ready"}, {"MEMBER=no", exit.OK, "ready"},
	} {
		got := l.run(strings.Fields("-f clear nim_client aix02 " + c.more)...)
		if got.status != c.status || !strings.Contains(got.out+got.errors, c.says) || len(calls()) > 0 != (c.status == exit.OK) {
			t.Errorf("%s: %+v", c.more, got)
		}
	}
}

func TestNIMResourcesAndClients(t *testing.T) {
	l, calls := nimLab(t, nil)
	dir := t.TempDir()
	file := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	iso, bid := file("a.iso", `{"installp/ppc/bos": "7.3.1.0"}`), file("bid", "CONSOLE=Default")
	for _, c := range []struct {
		line   string
		status int
		says   string
	}{
		{"add nim_resource new FROM=" + iso + " LOCATION=" + dir, exit.OK, "SPOT new_spot of level 7300-01-00 are ready"},
		{"add nim_resource new FROM=" + iso, exit.Incorrect, "already"},
		{"add nim_resource bid1 TYPE=bosinst_data LOCATION=" + bid, exit.OK, "bosinst_data bid1 is ready"},
		{"add nim_resource x", exit.Missing, "or TYPE="},
		{"add nim_resource x TYPE=tape LOCATION=/x", exit.Incorrect, "use one of"},
		{"add nim_resource x TYPE=spot", exit.Missing, "SOURCE="},
		{"query nim_resource", exit.OK, "new_spot"},
		{"query nim_resource nobody", exit.NotFound, "nobody"},
		{"query nim_resource aix01_sysb -a OSLEVEL_S", exit.OK, "7300-02-01-2346"},
		{"-o json query nim_client aix01", exit.OK, `"CSTATE": "ready for a NIM operation"`},
		{"modify nim_resource bid1", exit.Missing, "COMMENTS="},
		{"modify nim_resource bid1 COMMENTS=mine", exit.OK, "bid1 is changed"},
		{"modify nim_resource bid1 SOURCE=" + dir, exit.Incorrect, "bosinst_data"},
		{"delete nim_resource bid1", exit.Missing, "use -f"},
		{"-f delete nim_resource bid1,nobody", exit.NotFound, "nobody"},
		{"-f delete nim_resource bid1", exit.OK, "deleted: bid1"},
		{"-f delete nim_resource aix730202spot", exit.Dependency, "only SPOT"},
		{"add nim_client aix09", exit.Incorrect, "does not resolve"},
		{"add nim_client aix09 MAC=zz", exit.Incorrect, "12 hexadecimal digits"},
		{"add nim_client aix09 HOST=aix02", exit.OK, "aix09 is defined"},
		{"-f delete nim_client aix09", exit.OK, "deleted: aix09"},
		{"install nim_client aix02", exit.Missing, "IMAGE="},
		{"install nim_client aix02 IMAGE=aix01_sysb DISK=sda", exit.Incorrect, "hdisk1"},
		{"install nim_client nobody IMAGE=aix01_sysb", exit.NotFound, "no client called nobody"},
	} {
		got := l.run(strings.Fields(c.line)...)
		if got.status != c.status || !strings.Contains(got.out+got.errors, c.says) {
			t.Errorf("%s: %+v", c.line, got)
		}
		if n := len(calls()); n > 0 && c.status != exit.OK {
			t.Errorf("%s: refused, and %d commands were run", c.line, n)
		}
	}
}

func TestVerifyNIM(t *testing.T) {
	l, calls := nimLab(t, nil)
	got := l.run("verify", "nim")
	if got.status != exit.Failed || !strings.Contains(got.out, "N02") || !strings.Contains(got.out, "not checked: ") || !strings.HasSuffix(got.out, "Check: FAILED\n") || len(calls()) > 0 {
		t.Errorf("%+v", got)
	}
	nimOptions.CommandDir = t.TempDir()
	for _, line := range []string{"verify nim", "query nim_client", "clear nim_client x", "add nim_client x"} {
		if got := l.run(strings.Fields(line)...); got.status != exit.Failed || !strings.Contains(got.errors, "neither a NIM master nor a NIM client. Run the command on the NIM master") || strings.Count(got.errors, "\n") != 1 {
			t.Errorf("%s: %+v", line, got)
		}
	}
}
