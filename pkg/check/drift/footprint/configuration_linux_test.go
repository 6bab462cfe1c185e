package footprint

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
)

func (n *node) expect(holder *node, g drift.Group, want string) {
	n.t.Helper()
	if got := n.faults(holder, g); got != want {
		n.t.Errorf("got %q, want %q", got, want)
	}
}

func TestNewFileCountsOnceTheConfigurationNamesIt(t *testing.T) {
	holder, standby := twoNodes(t)
	g := shop()
	g.Applications[0].Started = time.Now().Add(-time.Hour)
	holder.write("/etc/shop/README.txt", "ask the team")
	holder.write("/etc/shop/shop-old.conf", "include extra.conf")
	holder.write("/etc/shop/extra.conf", "include /etc/shop/more/*.conf")
	holder.write("/etc/shop/more/x.conf", "x 1")
	standby.expect(holder, g, "")
	for _, n := range []*node{holder, standby} {
		n.sh("echo include /etc/shop/extra.conf >>etc/shop/shop.conf")
	}
	standby.expect(holder, g, "/etc/shop/extra.conf is missing; /etc/shop/more/x.conf is missing")
}

func TestOtherPlacesOfConfiguration(t *testing.T) {
	holder, standby := twoNodes(t)
	g := shop()
	g.Applications[0].Read = append(g.Applications[0].Read, "/etc/my.cnf", "/etc/my.cnf.d", "/etc/my.cnf.d/a.cnf")
	for _, n := range []*node{holder, standby} {
		n.write("/etc/my.cnf", "!includedir /etc/my.cnf.d")
		n.write("/etc/my.cnf.d/a.cnf", "a=1")
	}
	standby.write("/etc/other.conf", "of another program")
	standby.expect(holder, g, "")
	standby.write("/etc/my.cnf.d/b.cnf", "b=1")
	standby.expect(holder, g, "/etc/my.cnf.d/b.cnf is not on node1")
}

func TestInputCountsWhereverItLies(t *testing.T) {
	for path, counts := range map[string]bool{"/tmp/licence.dat": true, "/home/shop/app/main.py": true, "/var/www/index.php": true,
		"/var/lib/shop/cookie": true, "/srv/anything": true, "/opt/x/y.z": true,
		"/home/shop/.history": false, "/opt/shop/__pycache__/a.pyc": false, "/var/cache/shop/a": false} {
		holder, standby := twoNodes(t)
		holder.write(path, "x")
		g := shop()
		a := &g.Applications[0]
		a.Read = append(a.Read, path)
		if got := standby.faults(holder, g); (got == path+" is missing") != counts {
			t.Errorf("%s: %q", path, got)
		}
		if a.Running.Written = append(a.Running.Written, path); strings.Contains(standby.faults(holder, g), path) {
			t.Errorf("%s counts, although the application writes it", path)
		}
	}
}

// A hard link stands in for a second mount.
func TestLogIsNoInputUnderAnotherPath(t *testing.T) {
	holder, standby := twoNodes(t)
	holder.write("/srv/disk/journal", "x")
	holder.sh("mkdir -p opt/bound && ln srv/disk/journal opt/bound")
	g := shop()
	a := &g.Applications[0]
	a.Read, a.Running.Written = append(a.Read, "/srv/disk/journal"), append(a.Running.Written, "/opt/bound/journal")
	if got := standby.faults(holder, g); strings.Contains(got, "/srv/disk/journal") {
		t.Errorf("it counts, although the application writes it: %s", got)
	}
}

func TestAccountThatSuCannotBecome(t *testing.T) {
	holder, standby := twoNodes(t)
	g := shop()
	standby.closed = "has expired"
	g.Applications[0].Unit, g.Applications[0].Scripts = false, []string{"/opt/start"}
	start := func(text string) {
		holder.write("/opt/start", text)
		standby.write("/opt/start", text)
	}
	start("# no su\nsetpriv --reuid shop /usr/bin/shop")
	standby.expect(holder, g, "")
	start("/bin/su - shop -c /usr/bin/shop")
	g.Applications[0].Read = append(g.Applications[0].Read, "/usr/bin/su")
	for _, holder.closed = range []string{"", "has expired"} {
		standby.expect(holder, g, "user shop has expired, so su cannot start the application")
	}
	holder.closed = "has the shell /bin/false"
	standby.expect(holder, g, "")
}

func TestConfigurationOfAProcessThatRunsEverywhere(t *testing.T) {
	holder, standby := twoNodes(t)
	g := drift.Group{Applications: []drift.Application{{Everywhere: true, Standing: []string{"shop"}}}}
	standby.expect(holder, g, "")
	standby.sh("rm etc/shop/conf.d/a.conf")
	standby.expect(holder, g, "/etc/shop/conf.d/a.conf is missing")
}

func TestWorkingDirectory(t *testing.T) {
	holder, standby := twoNodes(t)
	holder.sh("mkdir -p srv/shop")
	g := shop()
	g.Applications[0].Running.Directory = "/srv/shop"
	standby.expect(holder, g, "/srv/shop is missing")
	g.Applications[0].Places = []string{"/srv/shop", "/data/shop"}
	if found := standby.compare(holder, g); found[0].Weight != drift.Certain {
		t.Errorf("systemd would not start the unit: %v", found)
	}
	g.Applications[0].Made = []string{"/srv/shop"}
	standby.expect(holder, g, "")
}

func TestNamesFromTheTableOfHosts(t *testing.T) {
	for _, c := range []struct{ onHolder, onStandby, want string }{
		{"192.0.2.7 backend", "192.0.2.7 backend.example.org backend # the same", ""},
		{"192.0.2.1 backend", "192.0.2.2 backend", ""}, // each node is its own
		{"192.0.2.7 unused www root backup", "", ""},
		{"192.0.2.7 served", "", ""},
		{"192.0.2.7 backend", "#192.0.2.7 backend", "the name backend is not known, but node1 has it in /etc/hosts"},
		{"192.0.2.7 backend", "192.0.2.8 backend", "the name backend has another address in /etc/hosts than on node1"},
	} {
		holder, standby := twoNodes(t)
		standby.Resolve = func(_ context.Context, name string) ([]string, error) {
			if name == "served" {
				return []string{"192.0.2.7"}, nil
			}
			return nil, errors.New("no such host")
		}
		for n, hosts := range map[*node]string{holder: c.onHolder, standby: c.onStandby} {
			n.write("/etc/shop/conf.d/a.conf", "proxy http://backend:80/; root /var/www; host = served; server a1 backup;")
			n.write("/etc/hosts", "127.0.0.1 localhost\n"+hosts+"\n")
		}
		standby.expect(holder, shop(), c.want)
	}
}

func TestNoCopyIsOfferedOntoALink(t *testing.T) {
	holder, standby := twoNodes(t)
	standby.sh("ln -sf /dev/null etc/shop/conf.d/a.conf")
	if found := standby.compare(holder, shop()); len(found) == 0 || found[0].Copies {
		t.Errorf("%+v", found)
	}
}

func TestConfigurationOutsideEtc(t *testing.T) {
	holder, standby := twoNodes(t)
	g := shop()
	a := &g.Applications[0]
	a.Running.Directory, a.Running.Arguments = "/home/shop", []string{"--config", "app.ini"}
	a.Read = append(a.Read, "/opt/shop/config.json", "/opt/shop/package.json")
	for _, path := range []string{"/home/shop/app.ini", "/opt/shop/config.json", "/opt/shop/package.json"} {
		holder.write(path, "one")
		standby.write(path, "two")
	}
	standby.expect(holder, g, "/home/shop/app.ini differs from the one on node1; /opt/shop/config.json differs from the one on node1; "+
		"/opt/shop/package.json differs from the one on node1")
}

func TestDocumentInIncludedDirectoryCountsOnlyIfNamed(t *testing.T) {
	holder, standby := twoNodes(t)
	holder.write("/etc/shop/conf.d/README", "ask the team")
	holder.write("/etc/shop/conf.d/users.txt", "shop")
	standby.expect(holder, shop(), "")
	for _, n := range []*node{holder, standby} {
		n.write("/etc/shop/conf.d/a.conf", "users = users.txt")
	}
	standby.expect(holder, shop(), "/etc/shop/conf.d/users.txt is missing")
}

func TestLibraryThatTheApplicationUnpacks(t *testing.T) {
	holder, standby := twoNodes(t)
	began := time.Now().Add(-time.Minute)
	holder.write("/opt/shop/tmp/lib123.so", "\x7fELF")
	g := drift.Group{Applications: []drift.Application{{Running: drift.Running{Users: []uint32{uint32(os.Geteuid())}, Libraries: []string{"/opt/shop/tmp/lib123.so"}}}}}
	holder.users["shop"], standby.users["shop"] = uint32(os.Geteuid()), uint32(os.Geteuid())
	standby.expect(holder, g, "/opt/shop/tmp/lib123.so is missing")
	if g.Applications[0].Running.Began = began; bornAfter(holder.Root+"/opt/shop/tmp/lib123.so", began) { // not every file system knows
		standby.expect(holder, g, "")
	}
}

func TestNotesCountOnNeitherNode(t *testing.T) {
	holder, standby := twoNodes(t)
	standby.write("/etc/shop/README", "ask the team")
	standby.expect(holder, shop(), "")
	holder.expect(standby, shop(), "")
}

func TestRelativeArgumentMustBeReadable(t *testing.T) {
	holder, standby := twoNodes(t)
	g := shop()
	a := &g.Applications[0]
	a.Running.Directory, a.Running.Arguments = "/home/shop", []string{"config.json"}
	holder.write("/home/shop/config.json", "one")
	standby.write("/home/shop/config.json", "one")
	standby.sh("chmod 600 home/shop/config.json")
	standby.expect(holder, g, "/home/shop/config.json cannot be read by shop, as it can on node1")
}

func TestProgramAmongTheConfigurationMustRun(t *testing.T) {
	holder, standby := twoNodes(t)
	g := shop()
	g.Applications[0].Programs, g.Applications[0].Started = []string{"/etc/shop/after-start"}, time.Time{}
	holder.write("/etc/shop/after-start", "#!/bin/sh")
	standby.write("/etc/shop/after-start", "#!/bin/sh")
	holder.sh("chmod 755 etc/shop/after-start")
	standby.sh("chmod 644 etc/shop/after-start")
	standby.expect(holder, g, "/etc/shop/after-start cannot be run by shop, as it can on node1")
}

// A second key was added to a key file below /var/lib on the holder only, and the standby could not read the tables.
func TestFileThatTheConfigurationNamesIsCompared(t *testing.T) {
	for _, c := range []struct {
		path             string
		writable, counts bool
	}{
		{"/var/lib/shop-keyring/keyfile", true, true}, {"/etc/keys/tables.key", true, true}, {"/opt/lists/blocked.lst", true, true},
		{"/var/lib/lists/words", false, true}, {"/home/shop/licence.dat", true, true},
		{"/var/lib/shop/open.conf", true, false}, {"/var/log/shop/slow", false, false}, {"/opt/shop/slow.log.1", false, false},
		{"/run/shop/secret", false, false}, {"/etc/resolv.conf", false, false},
	} {
		holder, standby := twoNodes(t)
		g := shop()
		g.Applications[0].Running.Written = append(g.Applications[0].Running.Written, "/var/lib/shop/open.conf")
		for n, text := range map[*node]string{holder: "1;a\n2;b\n", standby: "1;a\n"} {
			n.write("/etc/shop/conf.d/a.conf", "file = "+c.path)
			if n.write(c.path, text); c.writable {
				n.sh("chmod 666 ." + c.path)
			}
		}
		if got := standby.faults(holder, g); c.counts && got != c.path+" differs from the one on node1" || !c.counts && got != "" {
			t.Errorf("%s: %q", c.path, got)
		}
	}
}

// A master runs as root, but its workers open the log.
func TestOwnerOfOutputMustWriteBesideRoot(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("only root can give a directory away")
	}
	holder, standby := twoNodes(t)
	g := shop()
	g.Applications[0].Running.Users = []uint32{0, shopUser}
	standby.sh("chmod 755 var/log/shop")
	standby.expect(holder, g, "")
	holder.sh("chmod 755 var/log/shop; chown 54321 var/log/shop")
	standby.expect(holder, g, "/var/log/shop cannot be written by shop, as it can on node1")
}

func TestNewSettingsCountWhateverTheyAreCalled(t *testing.T) {
	holder, standby := twoNodes(t)
	g := shop()
	g.Applications[0].Started = time.Now().Add(-time.Hour)
	holder.write("/etc/shop/conf.d/status.conf", "on")
	standby.write("/etc/shop/conf.d/log.conf", "off")
	standby.expect(holder, g, "/etc/shop/conf.d/status.conf is missing; /etc/shop/conf.d/log.conf is not on node1")
}

// A copy gave the standby the holder's own address to listen at, and the takeover failed.
func TestNoCopyIsOfferedOfAFileThatNamesANode(t *testing.T) {
	holder, standby := twoNodes(t)
	holder.sh("echo more >>etc/shop/shop.conf; echo more >>etc/shop/conf.d/a.conf")
	found := standby.compare(holder, shop())
	if len(found) != 2 || found[1].Subject != "/etc/shop/shop.conf" || found[1].Copies || os.Getuid() == 0 && !found[0].Copies {
		t.Errorf("%+v", found)
	}
}
