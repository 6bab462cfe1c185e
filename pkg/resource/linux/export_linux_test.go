package linux

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
)

// The tests run the real exportfs on a private table. A directory stands in for the kernel's server, because the table
// works without one.

// newExports returns the executor, with an empty table of exports.
func newExports(t *testing.T) (*Exports, string) {
	t.Helper()
	if _, err := findTool("exportfs"); err != nil {
		t.Skip("exportfs is not installed")
	}
	check(t, unix.Mount("tmpfs", "/var/lib/nfs", "tmpfs", 0, "size=1m"))
	t.Cleanup(func() { check(t, unix.Unmount("/var/lib/nfs", unix.MNT_DETACH)) })
	server := t.TempDir()
	check(t, os.WriteFile(filepath.Join(server, "threads"), []byte("8\n"), 0o644))
	check(t, os.WriteFile(filepath.Join(server, "unlock_filesystem"), nil, 0o644))
	check(t, os.Mkdir(filepath.Join(server, "20"), 0o755))
	check(t, os.WriteFile(filepath.Join(server, "20", "comm"), []byte("rpc.mountd\n"), 0o644))
	return NewExport(ExportOptions{Runner: executortest.Runner(t, "none"), ServerDir: server, ProcDir: server}), server
}

func export(t *testing.T, dir string, n int, clients ...string) executor.Resource {
	t.Helper()
	path := filepath.Join(dir, fmt.Sprint("exp ", n))
	check(t, os.MkdirAll(path, 0o755))
	name := fmt.Sprint("exp", n)
	return executor.Resource{Kind: executor.KindNFSExport, Name: name, Group: "rg", Export: &cluster.NFSExport{Name: name, Directory: path, Clients: clients}}
}

func etab(t *testing.T) string {
	t.Helper()
	b, err := os.ReadFile("/var/lib/nfs/etab")
	if err != nil && !os.IsNotExist(err) {
		t.Fatal(err)
	}
	return string(b)
}

func TestExportConformanceCatchesLiars(t *testing.T) {
	executortest.Mutants(t, "TestExportConformance")
}

func TestExportConformance(t *testing.T) {
	executortest.Run(t, func(t *testing.T) executortest.Subject {
		x, _ := newExports(t)
		dir := t.TempDir()
		return executortest.Subject{Executor: x,
			Resource: func(t *testing.T, n int) executor.Resource {
				return export(t, dir, n, "10.1.1.0/24", "10.2.2.2", "fd00::/64", "fd01::1", "*.example.com")
			},
			Present: func(t *testing.T, r executor.Resource) bool {
				return strings.Contains(etab(t), strings.ReplaceAll(r.Export.Directory, " ", `\040`)+"\t")
			},
			Invalid: func(t *testing.T) executor.Resource { r := export(t, dir, 0); r.Export.Directory = "data"; return r },
			Stubborn: func(t *testing.T) executor.Resource {
				r := export(t, dir, 1)
				if res := x.Start(t.Context(), r); res.Err != nil {
					t.Fatal(res)
				}
				check(t, unix.Mount("", "/var/lib/nfs", "", unix.MS_REMOUNT|unix.MS_RDONLY, ""))
				return r
			},
			Blind: func(t *testing.T) executor.Resource {
				check(t, os.WriteFile("/var/lib/nfs/etab", []byte("/data 10.1.1.1(rw,nonsense)\n"), 0o644))
				return export(t, dir, 0)
			}}
	})
}

func TestExportOptions(t *testing.T) {
	x, server := newExports(t)
	dir := t.TempDir()
	r := export(t, dir, 0, "10.1.1.1")
	r.Export.Options = "ro,no_root_squash,async"
	must := func(status executor.Status, about string, res executor.Result) {
		t.Helper()
		if res.Status != status || (res.Err == nil) != (status == executor.Running || status == executor.Stopped) || !strings.Contains(res.Detail, about) {
			t.Fatalf("%+v, wanted %s about %q", res, status, about)
		}
	}
	must(executor.Running, "is exported", x.Start(t.Context(), r))
	for _, o := range []string{"ro", "no_root_squash", "async", "fsid=" + fileSystemID(r.Export)} {
		if !slices.Contains(strings.FieldsFunc(etab(t), func(c rune) bool { return strings.ContainsRune("(),", c) }), o) {
			t.Errorf("%s is not among the options: %s", o, etab(t))
		}
	}
	// The file system ID is the same on another node, and different for another export.
	if other := (&cluster.NFSExport{Name: "exp1", Directory: r.Export.Directory}); fileSystemID(other) == fileSystemID(r.Export) || len(fileSystemID(other)) != 36 {
		t.Error(fileSystemID(other))
	}
	r.Export.Options = "rw,fsid=7"
	res := x.Probe(t.Context(), r)
	if res.Status != executor.Degraded || !strings.Contains(res.Detail, "without rw, fsid=7") {
		t.Errorf("%+v", res)
	}
	must(executor.Running, "is exported", x.Start(t.Context(), r)) // exported again
	tool(t, "exportfs", "-o", "rw,fsid=7", "10.9.9.9:"+r.Export.Directory)
	r.Export.Clients = append(r.Export.Clients, "10.1.1.2")
	if res := x.Probe(t.Context(), r); res.Status != executor.Degraded || !strings.Contains(res.Detail, "not exported to 10.1.1.2") {
		t.Errorf("%+v", res)
	}
	must(executor.Running, "is exported", x.Start(t.Context(), r))
	must(executor.Stopped, "is not exported", x.Stop(t.Context(), r)) // from the extra client too, which would keep the file system busy
	if text := etab(t); text != "" {
		t.Error(text)
	}
	if b, _ := os.ReadFile(filepath.Join(server, "unlock_filesystem")); string(b) != strings.ReplaceAll(r.Export.Directory, " ", `\040`)+"\n" {
		t.Errorf("the locks were not given up: %q", b)
	}

	// exportfs exits with 0 for each of these.
	r.Export.Clients = []string{"no-such-host.invalid"}
	must(executor.Stopped, "", executor.Result{Status: executor.Stopped})
	if res := x.Start(t.Context(), r); res.Err == nil || res.Status == executor.Running {
		t.Errorf("an export to a host that nobody knows: %+v", res)
	}
	r.Export.Clients, r.Export.Directory = nil, filepath.Join(dir, "missing")
	if res := x.Start(t.Context(), r); res.Err == nil || !strings.Contains(res.Detail, "is not a directory on this node") || etab(t) != "" {
		t.Errorf("an export of a directory that is not there: %+v, %s", res, etab(t))
	}
	// Without a server nothing is served, whatever the table says.
	r = export(t, dir, 1)
	must(executor.Running, "is exported", x.Start(t.Context(), r))
	check(t, os.WriteFile(filepath.Join(server, "threads"), []byte("0\n"), 0o644))
	if res := x.Probe(t.Context(), r); res.Status != executor.Degraded || !strings.Contains(res.Detail, "nfs-server") {
		t.Errorf("%+v", res)
	}
	must(executor.Stopped, "is not exported", x.Stop(t.Context(), r))
	if res := x.Start(t.Context(), r); res.Err == nil || etab(t) != "" {
		t.Errorf("%+v", res)
	}
	if err := x.Validate(t.Context(), r); err == nil {
		t.Error("it is valid without a server")
	}
}

// Another process holds the table's lock.
func TestExportWithLockedTable(t *testing.T) {
	x, _ := newExports(t)
	x.ask = 300 * time.Millisecond
	r := export(t, t.TempDir(), 0)
	tool(t, "exportfs", "-s") // creates the table
	f, err := os.OpenFile("/var/lib/nfs/.etab.lock", os.O_CREATE|os.O_RDWR, 0o600)
	check(t, err)
	defer f.Close()
	check(t, unix.FcntlFlock(f.Fd(), unix.F_SETLK, &unix.Flock_t{Type: unix.F_WRLCK}))
	if res := x.Probe(t.Context(), r); res.Status != executor.Unknown || res.Err == nil {
		t.Errorf("%+v", res)
	}
	if res := x.Stop(t.Context(), r); res.Status == executor.Stopped && res.Err == nil {
		t.Errorf("%+v", res)
	}
}

func TestExportClients(t *testing.T) {
	for _, c := range []struct{ want, shown, missing string }{
		{"*", "*", ""}, {"*", "10.1.1.1", "*"}, {"10.1.1.7/24", "10.1.1.0/24", ""}, {"fd00::/64", "fd00::/64", ""}, {"fd00::1", "fd00:0::1", ""},
		{"web", "web.example.com", ""}, {"www", "host7.example.com", ""}, {"web www", "web.example.com", "www"}, {"web", "10.1.1.1", "web"},
		{"WEB", "web", ""}, {"10.1.1.1", "", "10.1.1.1"}, {"@admins", "@admins", ""}} {
		var have []exportEntry
		for s := range strings.FieldsSeq(c.shown) {
			have = append(have, exportEntry{Client: s})
		}
		if got := strings.Join(missingClients(strings.Fields(c.want), have), " "); got != c.missing {
			t.Errorf("%q shown as %q: missing %q, wanted %q", c.want, c.shown, got, c.missing)
		}
	}
	for in, want := range map[string]string{"fd00::/64": "[fd00::]/64", "fd00::1": "[fd00::1]", "10.1.1.1": "10.1.1.1", "web": "web", "[fd00::1]": "[fd00::1]"} {
		if got := clientArg(in); got != want {
			t.Errorf("%s is written as %s", in, got)
		}
	}
	for _, text := range []string{"/data", "/data x", "data x(rw)", "/data (rw)", "/data x(rw) y(ro)", "exportfs: No host name given"} {
		if got, err := parseExports(text); err == nil {
			t.Errorf("%q gives %v", text, got)
		}
	}
}
