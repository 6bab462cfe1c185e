package footprint

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
	"github.com/holdfast-ha/holdfast/pkg/platform/pkgdb"
)

const key = "-----BEGIN PRIVATE KEY-----\n%s\n-----END PRIVATE KEY-----\n"

// A node has real files below a root of its own. Its accounts, its disk and its package manager are stand-ins.
type node struct {
	accountEnds, passwordEnds time.Time

	*Machine
	t        *testing.T
	site     drift.Site
	users    map[string]uint32
	packaged map[string]string // what the package manager has installed
	disk     drift.Disk
	format   string
	closed   string // why su cannot become any user
	silent   bool   // its directory of users
}

// The files belong to whoever runs the test, so the application's user has the rights of others.
const shopUser = 54321

func newNode(t *testing.T, name, address, otherName, otherAddress string) *node {
	n := &node{t: t, users: map[string]uint32{"shop": shopUser, "staff": 50}, packaged: map[string]string{}, format: "xfs",
		disk: drift.Disk{Device: "/dev/data", Bytes: 2 << 30, Sector: 512},
		site: drift.Site{Key: "k", Own: []string{name, address}, Others: []string{otherName, otherAddress}, Shared: []string{"/data"}}}
	n.Machine = &Machine{Root: t.TempDir(), Directory: n, Origins: n.origins,
		Began:    func([]int) (_, _ time.Time) { return },
		Mounts:   func() ([]mtab.Mount, error) { return []mtab.Mount{{Point: "/net", Type: "nfs"}}, nil },
		Measure:  func(string) (drift.Disk, string, bool) { return n.disk, fmt.Sprint(n.disk, n.format), true },
		Identify: func(string) (string, error) { return n.format, nil }}
	n.install("/usr/bin/shop", "\x7fELF shop 1")
	n.install("/usr/lib/libx.so.1.0", "\x7fELF x 1.0")
	n.install("/usr/share/shop/words", "one two")
	n.install("/etc/ssl/openssl.cnf", "level = 1")
	n.write("/etc/shop/shop.conf", "name "+name+".example.org\npeer "+otherAddress+":80\nport 80\n")
	n.write("/etc/shop/conf.d/a.conf", "a 1\n")
	n.write("/etc/shop/unused/b.conf", "b 1\n")
	n.write("/etc/ssl/shop.key", fmt.Sprintf(key, name[4:]+"AAA"))
	n.write("/etc/hosts", address+" "+name+" own"+name)
	n.write("/usr/lib/tmpfiles.d/shop.conf", "d /run/shop 0777\n")
	n.sh("chmod 755 . usr/bin/shop; ln -s libx.so.1.0 usr/lib/libx.so.1; mkdir -p data var/log/shop run/shop; chmod 777 var/log/shop run/shop")
	return n
}

func (n *node) write(path, text string) {
	n.t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(n.Root+path), 0o755), os.WriteFile(n.Root+path, []byte(text), 0o644)); err != nil {
		n.t.Fatal(err)
	}
}

func (n *node) install(path, text string) { n.packaged[path] = text; n.write(path, text) }

func (n *node) sh(script string) {
	n.t.Helper()
	c := exec.Command("sh", "-ec", script)
	c.Dir = n.Root
	if out, err := c.CombinedOutput(); err != nil {
		n.t.Fatalf("%s: %v: %s", script, err, out)
	}
}

func (n *node) origins(_ context.Context, paths []string) (map[string]pkgdb.Origin, error) {
	out := map[string]pkgdb.Origin{}
	for _, path := range paths {
		text, _ := os.ReadFile(n.Root + path)
		if out[path] = pkgdb.Changed; n.packaged[path] == "" {
			out[path] = pkgdb.Unowned
		} else if n.packaged[path] == string(text) {
			out[path] = pkgdb.Intact
		}
	}
	return out, nil
}

func (n *node) Name(id uint32, group bool) string {
	for name, number := range n.users {
		if number == id && group == strings.HasPrefix(name, "staff") {
			return name
		}
	}
	return ""
}

func (n *node) Find(_ context.Context, name string, _ bool) (uint32, []uint32, error) {
	if n.silent {
		return 0, nil, errors.New("no answer")
	}
	if n.users[name] == 0 {
		return 0, nil, ErrNoAccount
	}
	return n.users[name], []uint32{shopUser}, nil
}

func (n *node) Ends(string) (account, password time.Time) { return n.accountEnds, n.passwordEnds }

func (n *node) Closed(context.Context, string) (string, bool) {
	return n.closed, !strings.Contains(n.closed, "shell")
}

func shop() drift.Group {
	return drift.Group{Storage: true, Devices: map[string]string{"/dev/data": "/data"}, Applications: []drift.Application{{Unit: true,
		Started: time.Now().Add(time.Hour), Written: []string{"/run/shop/pid"},
		Settings: []string{"/etc/systemd/system/shop.service.d"},
		Read: []string{"/etc/shop/shop.conf", "/etc/shop/conf.d", "/etc/shop/conf.d/a.conf", "/etc/ssl/shop.key", "/etc/ssl/openssl.cnf",
			"/etc/hosts", "/usr/share/shop/words", "/data/table", "/net/home/file"},
		Running: drift.Running{Oldest: 1, Users: []uint32{shopUser}, Groups: []uint32{50}, Programs: []string{"/usr/bin/shop"}, Libraries: []string{"/usr/lib/libx.so.1.0"},
			Written: []string{"/var/log/shop/log", "/data/table"}}}}}
}

func twoNodes(t *testing.T) (holder, standby *node) {
	old := syscall.Umask(0o022)
	t.Cleanup(func() { syscall.Umask(old) })
	holder = newNode(t, "node1", "192.0.2.1", "node2", "192.0.2.2")
	holder.write("/data/table", "rows")
	holder.write("/net/home/file", "far away")
	return holder, newNode(t, "node2", "192.0.2.2", "node1", "192.0.2.1")
}

// compare sends the description as the daemons do.
func (n *node) compare(holder *node, g drift.Group) []drift.Difference {
	text, err := json.Marshal(holder.Begin(holder.site).Describe(n.t.Context(), g))
	var d drift.Description
	if err = errors.Join(err, json.Unmarshal(text, &d)); err != nil {
		n.t.Fatal(err)
	}
	if strings.Contains(string(text), "port 80") {
		n.t.Errorf("content travels: %s", text)
	}
	found, _ := n.Begin(n.site).Compare(n.t.Context(), &d, "node1")
	return slices.DeleteFunc(found, func(d drift.Difference) bool { return d.OfNode }) // package drift judges those
}

func TestChangesOfStandby(t *testing.T) {
	sh := func(script string) func(*node) { return func(n *node) { n.sh(script) } }
	for name, c := range map[string]struct {
		change func(standby *node)
		weight drift.Weight
		want   string // the worst difference begins with it; empty if there is no more than a note
	}{
		"nothing":       {change: sh("true")},
		"comments":      {change: sh("printf '\\n  # why\\n' >>etc/shop/shop.conf; echo '# none' >etc/shop/conf.d/empty.conf")},
		"leftovers":     {change: sh("cd etc/shop/conf.d; for s in '~' .before-tuning -2026-12-29 .bak .dpkg-old .rpmnew .20261229; do echo x >a.conf$s; done; echo x >.a.conf.swp")},
		"unused file":   {change: sh("echo b 22 >etc/shop/unused/b.conf; echo c >etc/shop/unused/c.conf")},
		"its own hosts": {change: sh("echo 192.0.2.9 other >>etc/hosts")},
		"an old log":    {change: sh("echo old >var/log/shop/log.1")},
		"a library's update": {change: func(n *node) {
			n.install("/usr/lib/libx.so.1.1", "\x7fELF x 1.1")
			n.sh("cd usr/lib; ln -sf libx.so.1.1 libx.so.1; rm libx.so.1.0")
		}},
		"a new major version": {change: func(n *node) { n.install("/usr/bin/shop", "\x7fELF shop 22"); n.sh("rm usr/lib/libx.so.1") }},
		"a larger disk":       {change: func(n *node) { n.disk.Bytes *= 2 }},

		"a setting":           {sh("echo port 81 >>etc/shop/shop.conf"), drift.Likely, "/etc/shop/shop.conf differs from the one on node1"},
		"the holder's name":   {sh("sed -i s/node2/node3x/ etc/shop/shop.conf"), drift.Likely, "/etc/shop/shop.conf differs"},
		"carriage returns":    {sh("sed -i 's/$/\\r/' etc/shop/conf.d/a.conf"), drift.Likely, "/etc/shop/conf.d/a.conf differs"},
		"a missing site":      {sh("rm etc/shop/conf.d/a.conf"), drift.Likely, "/etc/shop/conf.d/a.conf is missing"},
		"another site":        {sh("echo c >etc/shop/conf.d/c.conf"), drift.Likely, "/etc/shop/conf.d/c.conf is not on node1"},
		"a link to nothing":   {sh("ln -s gone etc/shop/conf.d/c.conf"), drift.Likely, "/etc/shop/conf.d/c.conf is not on node1"},
		"a loop of links":     {sh("cd etc/shop/conf.d; rm a.conf; ln -s a.conf a.conf"), drift.Likely, "/etc/shop/conf.d/a.conf is a link to nothing"},
		"a pipe":              {sh("rm etc/shop/shop.conf; mkfifo etc/shop/shop.conf"), drift.Likely, "/etc/shop/shop.conf is a special file"},
		"a drop-in":           {func(n *node) { n.write("/etc/systemd/system/shop.service.d/x.conf", "User=x") }, drift.Likely, "/etc/systemd/system/shop.service.d/x.conf is not"},
		"a locked key":        {sh("chmod 600 etc/ssl/shop.key"), drift.Likely, "/etc/ssl/shop.key cannot be read by shop"},
		"a locked parent":     {sh("chmod 700 usr/share"), drift.Likely, "/usr/share/shop/words cannot be read by shop"},
		"a key cut off":       {sh("truncate -s 30 etc/ssl/shop.key"), drift.Likely, "/etc/ssl/shop.key is text, but a key"},
		"a shared setting":    {sh("echo bad >>etc/ssl/openssl.cnf"), drift.Likely, "/etc/ssl/openssl.cnf differs"},
		"a damaged library":   {sh("echo bad >>usr/lib/libx.so.1.0"), drift.Likely, "/usr/lib/libx.so.1 differs from the one on node1, and from its package"},
		"no link of a soname": {sh("rm usr/lib/libx.so.1"), drift.Likely, "/usr/lib/libx.so.1 is missing"},
		"no program":          {sh("rm usr/bin/shop"), drift.Certain, "/usr/bin/shop is missing"},
		"a locked program":    {sh("chmod 644 usr/bin/shop"), drift.Certain, "/usr/bin/shop cannot be run by shop"},
		"a program of root":   {sh("chmod 744 usr/bin/shop"), drift.Certain, "/usr/bin/shop cannot be run by shop"},
		"no log directory":    {sh("rmdir var/log/shop"), drift.Likely, "/var/log/shop is missing"},
		"a locked directory":  {sh("chmod 755 run/shop"), drift.Likely, "/run/shop cannot be written by shop"},
		"no run directory":    {sh("rmdir run/shop"), drift.Likely, "/run/shop is missing"},
		"no user":             {func(n *node) { delete(n.users, "shop") }, drift.Certain, "user shop does not exist"},
		"a silent directory":  {func(n *node) { n.silent = true }, drift.WhileItLasts, "user shop cannot be looked up"},
		"another number":      {func(n *node) { n.users["shop"] = 777 }, drift.Certain, "user shop has the number 777, but 54321 on node1"},
		"a nameless group":    {func(n *node) { n.users["staff"] = 51 }, drift.Likely, "group staff has the number 51, but 50"},
		"exchanged groups":    {change: func(n *node) { n.users["staff"], n.users["staff2"] = 51, 50 }},
		"a read-only disk":    {func(n *node) { n.disk.ReadOnly = true }, drift.Certain, "/dev/data is read-only"},
		"a blank disk":        {func(n *node) { n.format = "" }, drift.Certain, "/dev/data lacks the xfs file system"},
		"a smaller disk":      {func(n *node) { n.disk.Bytes = 1 << 20 }, drift.Certain, "/dev/data has 1 MiB, but 2048 MiB on node1"},
	} {
		t.Run(name, func(t *testing.T) {
			holder, standby := twoNodes(t)
			standby.compare(holder, shop()) // what it remembers must not hide the change
			c.change(standby)
			found := slices.DeleteFunc(standby.compare(holder, shop()), func(d drift.Difference) bool { return d.Weight == drift.Note })
			if c.want == "" && len(found) > 0 || c.want != "" && (len(found) == 0 || found[0].Weight != c.weight || !strings.HasPrefix(found[0].String(), c.want)) {
				t.Errorf("want %q with weight %d, got %#v", c.want, c.weight, found)
			}
		})
	}
}

func TestDifferenceHasOneIDOnBothNodes(t *testing.T) {
	a, b := twoNodes(t)
	a.sh("echo id 1 >>etc/shop/shop.conf; echo only here >etc/shop/conf.d/c.conf")
	ids := func(list []drift.Difference) (out []string) {
		for _, d := range list {
			out = append(out, d.ID)
		}
		return slices.Sorted(slices.Values(out))
	}
	g := shop()
	g.Applications[0].Started = time.Now().Add(-time.Hour)
	there, back := ids(b.compare(a, g)), ids(a.compare(b, g))
	if len(there) != 2 || !slices.Equal(there, back) {
		t.Fatalf("%v and %v", there, back)
	}
	a.sh("echo id 11 >>etc/shop/shop.conf")
	if slices.Equal(there, ids(b.compare(a, g))) {
		t.Error("a further change keeps the ID, so it would stay accepted")
	}
}

func TestNumbersDoNotMatterWithoutStorage(t *testing.T) {
	holder, standby := twoNodes(t)
	standby.users["shop"] = 777
	g := shop()
	g.Storage, g.Devices = false, nil
	if found := standby.compare(holder, g); len(found) > 0 {
		t.Error(found)
	}
}

func TestNothingAwayIsDescribed(t *testing.T) {
	holder, _ := twoNodes(t)
	holder.sh("ln -s /data/table etc/shop/conf.d/link.conf; echo secret >data/app.conf")
	g := shop()
	g.Applications[0].Running.Arguments = []string{"/data/app.conf", "/etc/shop/conf.d/link.conf"}
	l := holder.Begin(holder.site)
	l.Describe(t.Context(), g)
	for path, e := range l.seen {
		if e.exists && (below(e.real, "/data") || below(e.real, "/net")) {
			t.Errorf("%s was touched", path)
		}
	}
}

// newPair writes a certificate and its key.
func (n *node) newPair(certificate, key string, life time.Duration) {
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		n.t.Fatal(err)
	}
	c := &x509.Certificate{NotAfter: time.Now().Add(life)}
	signed, err := x509.CreateCertificate(rand.Reader, c, c, public, private)
	der, other := x509.MarshalPKCS8PrivateKey(private)
	if err = errors.Join(err, other); err != nil {
		n.t.Fatal(err)
	}
	n.write(certificate, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed})))
	n.write(key, string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})))
	n.sh("chmod 604 ." + key)
}

// A reload has opened these files, so only the configuration shows them.
func TestCertificates(t *testing.T) {
	for want, change := range map[string]func(standby *node){
		"":                          func(*node) {}, // each node has its own
		"/opt/tls/a.pem is missing": func(n *node) { n.sh("rm opt/tls/a.pem") },
		"/opt/tls/a.pem does not fit the key /opt/tls/a.key":                               func(n *node) { n.newPair("/opt/tls/a.pem", "/opt/tls/forgotten", time.Hour) },
		"/opt/tls/a.pem has expired, unlike the one on node1":                              func(n *node) { n.newPair("/opt/tls/a.pem", "/opt/tls/a.key", -time.Hour) },
		"/opt/tls/a.key is a private key with the mode 0666, which is wider than on node1": func(n *node) { n.sh("chmod 666 opt/tls/a.key") },
	} {
		holder, standby := twoNodes(t)
		for _, n := range []*node{holder, standby} {
			n.write("/etc/shop/conf.d/a.conf", "certificate /opt/tls/a.pem;\nkey '/opt/tls/a.key';\nlog /opt/tls/log;\n")
			n.newPair("/opt/tls/a.pem", "/opt/tls/a.key", time.Hour)
		}
		holder.write("/opt/tls/log", "only the holder has written it")
		change(standby)
		if got := standby.faults(holder, shop()); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func (n *node) faults(holder *node, g drift.Group) string {
	var list []string
	for _, d := range n.compare(holder, g) {
		if d.Weight != drift.Note {
			list = append(list, d.String())
		}
	}
	return strings.Join(list, "; ")
}

func TestHoldersAddressInEqualFiles(t *testing.T) {
	holder, standby := twoNodes(t)
	g := shop()
	holder.write("/etc/shop/shop.conf", "listen 192.0.2.1:81")
	standby.write("/etc/shop/shop.conf", "listen 192.0.2.1:81")
	if got := standby.faults(holder, g); got != "" { // it may be the address of a backend
		t.Error(got)
	}
	if g.Bound = true; !strings.HasPrefix(standby.faults(holder, g), "/etc/shop/shop.conf names node1") {
		t.Error("the standby could not bind the address")
	}
	if standby.write("/etc/shop/shop.conf", "listen 192.0.2.2:81\n"); standby.faults(holder, g) != "" {
		t.Error("each node names itself")
	}
}

func TestDirectoryIsNeededUnlessTheScriptMakesIt(t *testing.T) {
	for script, want := range map[string]string{"shop >>/var/log/shop/log": "/var/log/shop is missing", "mkdir -p /var/log/shop\nshop >>/var/log/shop/log": ""} {
		holder, standby := twoNodes(t)
		holder.write("/opt/start", script)
		standby.write("/opt/start", script)
		standby.sh("rmdir var/log/shop")
		g := drift.Group{Applications: []drift.Application{{Scripts: []string{"/opt/start"}, Running: drift.Running{Written: []string{"/var/log/shop/log"}}}}}
		if got := standby.faults(holder, g); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestInspectRealProcess(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	socket, err := l.(*net.TCPListener).File()
	log, other := os.Create(filepath.Join(t.TempDir(), "log"))
	if err = errors.Join(err, other); err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	defer log.Close()
	c := exec.Command("/bin/sh", "-c", "echo; read end", "--config=/etc/x.conf")
	c.ExtraFiles = []*os.File{socket, log}
	in, _ := c.StdinPipe()
	out, _ := c.StdoutPipe()
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { in.Close(); _ = c.Wait() }()
	if _, err := out.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	r := Proc{}.Inspect([]int{c.Process.Pid})
	shell, _ := filepath.EvalSymlinks("/bin/sh")
	var st syscall.Stat_t
	if err := syscall.Fstat(int(socket.Fd()), &st); err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(r.Programs, []string{shell}) || !slices.Contains(r.Written, log.Name()) || !slices.Contains(r.Arguments, "/etc/x.conf") ||
		!slices.Equal(r.Sockets[uint32(st.Ino)], []int{c.Process.Pid}) || !slices.Equal(r.Users, []uint32{uint32(os.Geteuid())}) || len(r.Libraries) == 0 {
		t.Errorf("%+v", r)
	}
}

func TestRootCountsOnlyIfItOpensTheFiles(t *testing.T) {
	root := func(program string) drift.Runner { return drift.Runner{Program: program} }
	user := func(program string) drift.Runner { return drift.Runner{UID: shopUser, Program: program} }
	for name, c := range map[string]struct {
		all  []drift.Runner
		left int
	}{
		"su":                   {[]drift.Runner{root("/usr/bin/su"), user("/usr/bin/python3")}, 1},
		"a loop around su":     {[]drift.Runner{root("/usr/bin/bash"), root("/usr/bin/su"), user("/usr/bin/bash"), user("/usr/bin/java")}, 2},
		"a master and workers": {[]drift.Runner{root("/usr/sbin/nginx"), user("/usr/sbin/nginx")}, 2},
		"only root":            {[]drift.Runner{root("/usr/bin/su"), root("/usr/bin/shop")}, 2},
	} {
		if got := withoutLaunchers(c.all); len(got) != c.left {
			t.Errorf("%s: %v", name, got)
		}
	}
}
