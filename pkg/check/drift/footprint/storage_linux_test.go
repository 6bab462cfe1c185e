package footprint

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
)

// withStorage returns a holder with a group that works in /data/main. Its table of mounts is a stand-in. The files that the
// test makes must be handed to the application's user with give.
func withStorage(t *testing.T) (*node, drift.Group) {
	n, _ := twoNodes(t)
	n.Mounts = func() ([]mtab.Mount, error) {
		return []mtab.Mount{{Point: "/net", Type: "nfs"}, {Point: "/data", Type: "xfs", Root: "/", Minor: 1}, {Point: "/bound", Type: "xfs", Root: "/x", Minor: 1},
			{Point: "/wal", Type: "xfs", Minor: 2}, {Point: "/data/main/inner", Type: "xfs", Minor: 3}, {Point: "/web", Type: "xfs", Minor: 4}}, nil
	}
	if n.site.Shared = []string{"/data", "/web"}; os.Getuid() != 0 {
		n.users["shop"] = uint32(os.Getuid())
	}
	n.give("mkdir -p data/main/pg_tblspc srv wal web bound opt; chmod 700 data/main")
	g := shop()
	g.MountPoints = []string{"/data"}
	r := &g.Applications[0].Running
	r.Directory, r.Began, r.Users = "/data/main", time.Now().Add(time.Hour), []uint32{n.users["shop"]}
	return n, g
}

// give runs a script in which page makes a file as a database has them.
func (n *node) give(script string) {
	n.t.Helper()
	n.sh(`page() { mkdir -p "$(dirname "$1")"; printf '\0\1row\2' >"$1"; chmod 600 "$1"; }; ` + script +
		`; [ "$(id -u)" != 0 ] || chown -hR 54321 data srv wal web bound opt var`)
}

func (n *node) storage(g drift.Group) *Storage {
	return n.Storage(n.site, g, []string{"/web"}, func() bool { return true })
}

func subjects(found []drift.Difference) string {
	var list []string
	for _, d := range found {
		list = append(list, d.Subject)
	}
	return strings.Join(list, " ")
}

// A tablespace, the WAL or a dump lay outside the group's disk, and a takeover lost it after "All is well".
func TestDataOutsideStorage(t *testing.T) {
	for name, c := range map[string]struct {
		script, want      string
		rewrites, appends string
		directory         string
		recent            bool // the files were written during this run
	}{
		"tablespace":         {script: "page srv/fast/PG_15/5/24595; ln -s /srv/fast data/main/pg_tblspc/1", want: "/srv/fast"},
		"WAL on other disk":  {script: "page wal/pg_wal/0001; ln -s /wal/pg_wal data/main/pg_wal", want: "/wal/pg_wal"},
		"mount in the data":  {script: "page data/main/inner/0001", want: "/data/main/inner"},
		"other group's disk": {script: "page web/wal/0001; ln -s ../../web/wal data/main/pg_wal", want: "/web/wal"},
		"link to one table":  {script: "page srv/t.MYD; ln -s /srv/t.MYD data/main/t.MYD", want: "/srv/t.MYD"},
		"uploads":            {script: "mkdir srv/up; echo x >srv/up/a.jpg; ln -s /srv/up data/up", recent: true, want: "/srv/up"},
		"InnoDB's table":     {script: "page srv/t/t.ibd", rewrites: "/srv/t/t.ibd", want: "/srv/t"},
		"InnoDB's new table": {script: "truncate -s 64K srv/t.ibd", rewrites: "/srv/t.ibd", want: "/srv"},
		"InnoDB's redo log":  {script: "page var/log/mysql/ib_logfile0", rewrites: "/var/log/mysql/ib_logfile0", want: "/var/log/mysql"},
		"Oracle's redo log":  {script: "page opt/oradata/redo01.log", rewrites: "/opt/oradata/redo01.log", want: "/opt/oradata"},
		"archived table":     {script: "page srv/archive/t/a.ibd", rewrites: "/srv/archive/t/a.ibd", want: "/srv/archive/t"},
		"binary log":         {script: "page var/log/mysql/mysql-bin.000001", appends: "/var/log/mysql/mysql-bin.000001", want: "/var/log/mysql"},
		"numbered journal":   {script: "page srv/kv/000012.log", appends: "/srv/kv/000012.log", want: "/srv/kv"},
		"Redis's journal":    {script: "echo SET >srv/1.incr.aof", appends: "/srv/1.incr.aof", want: "/srv"},

		"links within":       {script: "page data/wal/1; page bound/2; ln -s ../wal data/main/a; ln -s /bound data/main/b; ln -s c data/main/c", rewrites: "/bound/2"},
		"file server":        {script: "page net/wal/1; ln -s /net/wal data/main/pg_wal", rewrites: "/net/wal/1"},
		"logs":               {script: "page var/log/shop/x; page srv/l/a.log; ln -s /var/log/shop data/main/out; ln -s /srv/l data/main/l", appends: "/srv/l/a.log"},
		"numbered text log":  {script: "echo text >srv/audit.000001", appends: "/srv/audit.000001"},
		"exports":            {script: "page srv/blobs.csv; page srv/out-20261229-013000.bin", appends: "/srv/blobs.csv /srv/out-20261229-013000.bin"},
		"copied journal":     {script: "page srv/backup/bin.000001", appends: "/srv/backup/bin.000001"},
		"emptied log":        {script: `printf '\0\0\0text\n' >srv/a.log`, rewrites: "/srv/a.log"},
		"long emptied log":   {script: "truncate -s 64K srv/a.log", rewrites: "/srv/a.log"},
		"temporary tables":   {script: "page srv/ssd/PG_15/pgsql_tmp/x; page srv/ssd/PG_15/5/t3_16400; ln -s /srv/ssd data/main/pg_tblspc/1", rewrites: "/srv/ssd/PG_15/5/t3_16400"},
		"cache":              {script: "page var/cache/shop/index; ln -s /var/cache/shop data/c", rewrites: "/var/cache/shop/index"},
		"keys and backups":   {script: "page srv/k/id; page srv/b/db.sql.gz; ln -s /srv/k data/.ssh; ln -s /srv/b data/nightly"},
		"deployed code":      {script: "page opt/v2/logo.png; page opt/v2/lib/a.jar; ln -s /opt/v2 data/current", recent: true},
		"static files":       {script: "mkdir srv/img; echo x >srv/img/a.png; ln -s /srv/img data/img"},
		"Oracle's own files": {script: "page opt/dbs/hc_X.dat; page opt/dbs/spfileX.ora", rewrites: "/opt/dbs/hc_X.dat", directory: "/opt/dbs", recent: true},
		"shipped database":   {script: "page opt/app/geo.db", directory: "/opt/app"},
	} {
		t.Run(name, func(t *testing.T) {
			n, g := withStorage(t)
			n.give(c.script)
			r := &g.Applications[0].Running
			r.Rewritten, r.Written = strings.Fields(c.rewrites), strings.Fields(c.rewrites+" "+c.appends)
			if c.directory != "" {
				r.Directory = c.directory
			}
			if c.recent {
				r.Began = time.Now().Add(-time.Hour)
			}
			seen := Sightings{}
			if got := n.storage(g).Outside(seen); len(got) > 0 && c.rewrites != "" {
				t.Errorf("a file that was open once counts: %v", got)
			}
			if got := n.storage(g).Outside(seen); subjects(got) != c.want {
				t.Errorf("got %v, want %q", got, c.want)
			}
		})
	}
}

// A database writes its backups through descriptors that it could read too.
func TestBackupThatIsBeingWrittenIsNoData(t *testing.T) {
	n, g := withStorage(t)
	n.give("page srv/backup/piece")
	g.Applications[0].Running.Rewritten = []string{"/srv/backup/piece"}
	seen := Sightings{}
	for range 3 {
		n.sh("echo more >>srv/backup/piece")
		if got := n.storage(g).Outside(seen); len(got) > 0 {
			t.Fatal(got)
		}
	}
}

func TestDiskThatScriptMountsIsNotOutside(t *testing.T) {
	n, g := withStorage(t)
	n.give("page wal/1; ln -s /wal data/main/pg_wal; echo 'mount /dev/wal /wal' >opt/start")
	g.Applications[0].Scripts = []string{"/opt/start"}
	if got := n.storage(g).Outside(Sightings{}); len(got) > 0 {
		t.Error(got)
	}
}

// A look that went on during a release, or that kept a directory open, would make the unmount fail.
func TestStorageIsLeftAloneOnceReleaseBegins(t *testing.T) {
	n, g := withStorage(t)
	n.give("page srv/fast/1; ln -s /srv/fast data/main/pg_tblspc/1")
	for _, steps := range []int{0, 3, 1000} {
		left := steps
		s := n.Storage(n.site, g, nil, func() bool {
			open, _ := filepath.Glob("/proc/self/fd/*")
			if slices.ContainsFunc(open, func(fd string) bool { to, _ := os.Readlink(fd); return below(to, n.Root+"/data") }) {
				t.Error("something stays open between two steps")
			}
			left--
			return left >= 0
		})
		if got := s.Outside(Sightings{}); (len(got) > 0) != (steps == 1000) || steps < 1000 && s.entries > 0 {
			t.Errorf("at rest for %d steps: it has listed %d entries, and found %v", steps, s.entries, got)
		}
	}
}

func TestInspectTellsRewrittenFromWritten(t *testing.T) {
	dir := t.TempDir()
	for name, flag := range map[string]int{"log": os.O_WRONLY, "table": os.O_RDWR} {
		f, err := os.OpenFile(filepath.Join(dir, name), flag|os.O_CREATE, 0o600)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { f.Close() })
	}
	if got := (Proc{}).Inspect([]int{os.Getpid()}).Rewritten; !slices.Contains(got, dir+"/table") || slices.Contains(got, dir+"/log") {
		t.Error(got)
	}
}

// chmod -R g+rwX on PostgreSQL's data left it running and "All is well", but it started on no node again.
func TestRightsChangedSinceStart(t *testing.T) {
	for script, want := range map[string]string{
		"chmod -R g+rwX data/main":                        "/data/main",
		"chmod 644 data/main/server.key":                  "/data/main/server.key",
		"chmod 0 data/main/a.conf":                        "/data/main/a.conf",
		"chmod 500 data/main/base":                        "/data/main/base",
		"cd data/main; touch PG_VERSION; chmod -R g+rX .": "/data/main/server.key",
		"chmod -R g+rX data/main":                         "",
		"chmod 400 data/main/a.conf; chmod 0 data/main/old.log; rm -r data/main/base; touch data/main/new": "",
	} {
		n, g := withStorage(t)
		n.give("cd data/main; page server.key; page a.conf; page old.log; mkdir base; cd ../..")
		_, starts := n.storage(g).ChangedRights(t.Context(), nil)
		n.sh(script)
		if got, _ := n.storage(g).ChangedRights(t.Context(), starts); subjects(got) != want {
			t.Errorf("%s: got %v, want %q", script, got, want)
		}
		g.Applications[0].Running.Oldest++
		if got, _ := n.storage(g).ChangedRights(t.Context(), starts); len(got) > 0 {
			t.Errorf("%s: it has started so, but %v", script, got)
		}
	}
}

// The configuration is the same for all nodes, but only the holder had the file that it names.
func TestFileNamedOnStorage(t *testing.T) {
	const addon = "/opt/modules/addon.so"
	holder, g := withStorage(t)
	_, standby := twoNodes(t)
	standby.users["shop"] = holder.users["shop"]
	holder.write("/data/main/shop.conf", "loadmodule "+addon+" 1\n")
	holder.write(addon, "\x7fELF addon")
	g.Applications[0].Running.Began = time.Now().Add(-time.Hour)
	var untried []string
	if g.Named, untried, _ = holder.storage(g).Settings(); len(untried) != 1 {
		t.Errorf("no start has read the change, but: %q", untried)
	}
	if got := alarms(standby.compare(holder, g)); subjects(got) != addon {
		t.Errorf("the standby finds %v", got)
	}
}

func alarms(found []drift.Difference) []drift.Difference {
	return slices.DeleteFunc(found, func(d drift.Difference) bool { return d.Weight == drift.Note })
}

// Both nodes had a locale archive, but only the holder's had the locale of a database.
func TestLocaleThatStandbyLacks(t *testing.T) {
	if _, err := os.Stat("/usr/share/i18n/locales/C"); err != nil {
		t.Skip("localedef needs the package locales")
	}
	const define = "mkdir -p usr/lib/locale; localedef --prefix=$PWD -i C -f ISO-8859-1 "
	holder, standby := twoNodes(t)
	holder.sh(define + "de_DE; " + define + "fr_FR")
	standby.sh(define + "it_IT; " + define + "de_DE")
	g := shop()
	if got := alarms(standby.compare(holder, g)); len(got) > 0 {
		t.Errorf("for a program that stores no locales: %v", got)
	}
	g.Applications[0].Uses = []string{localeArchive}
	if got := alarms(standby.compare(holder, g)); len(got) != 1 || !strings.Contains(got[0].Fault, "fr_FR") || strings.Contains(got[0].Fault, "de_DE") {
		t.Errorf("got %v", got)
	}
	standby.sh(define + "fr_FR")
	if got := alarms(standby.compare(holder, g)); len(got) > 0 {
		t.Errorf("after the repair: %v", got)
	}
}

// A start had read a tablespace on a local disk, so the standby was told to get a copy of it.
func TestStandbyIsNotToldToCopyData(t *testing.T) {
	holder, standby := twoNodes(t)
	holder.write("/srv/fast/PG_15/1", "rows")
	g := shop()
	g.Applications[0].Read, g.Outside = append(g.Applications[0].Read, "/srv/fast/PG_15"), []string{"/srv/fast"}
	if got := alarms(standby.compare(holder, g)); len(got) > 0 {
		t.Error(got)
	}
}

// On AIX, the orders were moved to a local disk and linked, and a takeover lost them. The table of mounts is a stand-in.
func TestLinksAreFollowedWithoutProcesses(t *testing.T) {
	table := []mtab.Mount{{Point: "/", Type: "jfs2"}, {Point: "/data", Type: "jfs2"}, {Point: "/wal", Type: "jfs2"}, {Point: "/web", Type: "jfs2"},
		{Point: "/net", Type: "nfs3"}, {Point: "/data/trans", Type: "nfs3"}}
	for _, c := range []struct {
		file, link string
		root       bool
		writes     int
		want       bool
	}{
		{file: "/wal/orders", link: "/data/orders", want: true},
		{file: "/net/orders", link: "/data/orders"},
		{file: "/web/orders", link: "/data/orders"},
		{file: "/wal/orders", link: "/data/trans/orders"},
		{file: "/srv/orders", link: "/data/orders", root: true, writes: 2, want: true},
		{file: "/srv/orders", link: "/data/orders", root: true, writes: 1},
		{file: "/srv/orders.log", link: "/data/orders", root: true, writes: 2},
		{file: "/var/adm/messages", link: "/data/messages", root: true, writes: 2},
	} {
		if c.root && os.Getuid() != 0 {
			continue
		}
		n, g := withStorage(t)
		n.Mounts = func() ([]mtab.Mount, error) { return nil, os.ErrInvalid }
		n.give("mkdir -p data/trans net; page ." + c.file + "; ln -s " + c.file + " ." + c.link)
		if g.Applications[0].Running = (drift.Running{Users: []uint32{n.users["shop"]}}); c.root {
			n.sh("chown 0 ." + c.file)
			g.Applications[0].Running.Users = []uint32{0}
		}
		seen := Sightings{}
		got := subjects(n.storage(g).Links(table, seen))
		for range c.writes {
			n.sh("echo 1 >>." + c.file)
			got = subjects(n.storage(g).Links(table, seen))
		}
		if c.want && got != c.file || !c.want && got != "" {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
