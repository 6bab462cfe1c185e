package deploy

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	fake "github.com/holdfast-ha/holdfast/test/fake/aix"
	"github.com/holdfast-ha/holdfast/test/fake/nim"
)

// A selftest runs the script on an emulated node with a spare disk, hdisk7. Its test program is a stub.
type selftest struct {
	t              *testing.T
	dir, bin, file string
	cfg            fake.Config
}

func newSelftest(t *testing.T, program string) *selftest {
	t.Helper()
	s := &selftest{t: t, dir: t.TempDir(), file: filepath.Join(t.TempDir(), "holdfast.capture")}
	s.bin, s.cfg = emulator(t)
	write(t, filepath.Join(s.dir, "selftest.sh"), read(t, "aix/capture.sh"), 0o755)
	write(t, filepath.Join(s.dir, "tests/repository.test"), "#!/bin/sh\n"+program+"\n", 0o755)
	change(t, s.cfg, func(w *fake.World) {
		w.Shared.Disks["00f6f42a8bd9ee07"], w.ODM.Disks["hdisk7"] = &fake.Disk{Policy: "no_reserve"}, "00f6f42a8bd9ee07"
	})
	return s
}

func (s *selftest) run(uid, typed string, args ...string) (string, error) {
	s.t.Helper()
	temporary := s.t.TempDir()
	c := exec.Command(ksh(s.t), append(append([]string{filepath.Join(s.dir, "selftest.sh")}, args...), s.file)...)
	c.Env = []string{"PATH=" + s.bin + ":/usr/bin:/bin", "TMPDIR=" + temporary, "HOLDFAST_ROOT=" + s.dir, "AIXEMU_UID=" + uid, "PASSWORD=s3cr3t"}
	c.Stdin = strings.NewReader(typed)
	out, err := c.CombinedOutput()
	if left, _ := os.ReadDir(temporary); len(left) > 0 {
		s.t.Errorf("it has left %v", left)
	}
	return string(out), err
}

func (s *selftest) records() map[string]fake.Record {
	s.t.Helper()
	records, err := fake.ReadCapture(strings.NewReader(read(s.t, s.file)))
	if err != nil {
		s.t.Fatal(err)
	}
	byLine := map[string]fake.Record{}
	for _, r := range records {
		byLine[strings.Join(append([]string{r.Command}, r.Args...), " ")] = r
	}
	return byLine
}

func TestSelftestReplacesNamesAndAddresses(t *testing.T) {
	t.Parallel()
	s := newSelftest(t, `echo "FAIL on LPAR1, dbhost_sysb, other.corp.example and nfsbox:/export"
echo "172.20.31.5.22 ::ffff:172.20.31.6 [2001:db8:77::5]:22 fa:16:3e:5a:6b:20 fa.16.3e.5a.6b.20 at 10:03:24, mask 255.255.255.0"; exit 1`)
	write(t, filepath.Join(s.dir, "etc/hosts"), "127.0.0.1 loopback localhost # the usual\n172.20.31.9 dbhost.corp.example dbhost\n", 0o644)
	change(t, s.cfg, func(w *fake.World) {
		w.Run.Interfaces[0].Addresses = []string{"172.20.31.5/24", "2001:db8:77::5/64"}
		w.ODM.Inittab = append(w.ODM.Inittab, "agent:2:once:/opt/agent --password=s3cr3t")
		w.Run.Exports["/data"] = "rw,access=client7:client8"
		w.Run.Mounts = []fake.Mount{{Node: "nfsbox", Device: "/export", Point: "/mnt", Vfs: "nfs3", Options: "rw"},
			{Device: "/dev/fslv00", Point: "/home/account17", Vfs: "jfs2", Options: "rw"}}
	})
	write(t, filepath.Join(s.dir, "etc/passwd"), "root:!:0:0::/:/usr/bin/ksh\naccount17:!:217:1::/home/account17:/usr/bin/ksh\n", 0o644)
	before := state(t, s.cfg)
	if out, err := s.run("205", ""); err != nil || !strings.Contains(out, "have failed") || state(t, s.cfg) != before {
		t.Fatalf("%v: %s", err, out)
	}
	text := strings.ToLower(read(t, s.file))
	for _, private := range []string{"lpar1", "dbhost", "corp", "other.", "nfsbox", "client7", "client8", "172.20", "db8", "5a:6b", "5a.6b", "s3cr3t", "account17", "established"} {
		if at := strings.Index(text, private); at >= 0 {
			t.Errorf("the file has %q: %s", private, text[max(at-60, 0):at+20])
		}
	}
	records := s.records()
	if r := records["./repository.test -test.short -test.timeout 15m"]; r.Status != 1 || !strings.Contains(r.Out, "10:03:24, mask 255.255.255.0") {
		t.Errorf("the test is recorded as %+v", r)
	}
	if r := records["lsitab -a"]; !strings.Contains(r.Out, "agent:2:once:/opt/agent\n") {
		t.Errorf("the inittab is recorded as %s", r.Out)
	}
	if r := records["ifconfig -a"]; !strings.Contains(r.Out, ".5 netmask 0xffffff00") || !strings.Contains(r.Out, "inet 127.0.0.1 ") {
		t.Errorf("more than the addresses was replaced: %s", r.Out)
	}
}

func TestSelftestWithSpareDisk(t *testing.T) {
	t.Parallel()
	s := newSelftest(t, `echo "$HOLDFAST_SPARE_DISK $*"`)
	if out, err := s.run("0", "hdisk7\n", "-d", "hdisk7"); err != nil || strings.Contains(out, "still") {
		t.Fatalf("%v: %s", err, out)
	}
	records := s.records()
	for _, line := range []string{"mkvg -S -n -y hfcapturevg hdisk7", "importvg -O -y hfcapturevg hdisk7", "spare_test TestSpareDiskSupportsRawIO"} {
		if r, ok := records[line]; !ok || r.Status != 0 || r.Out == "" {
			t.Errorf("%s: %+v", line, r)
		}
	}
	if out := command(t, s.bin, "lspv"); strings.Contains(out, "hfcapturevg") {
		t.Errorf("the volume group is left: %s", out)
	}
}

func TestSelftestWithMirror(t *testing.T) {
	t.Parallel()
	s := newSelftest(t, "true")
	change(t, s.cfg, func(w *fake.World) {
		w.Shared.Disks["00f6f42a8bd9ee08"], w.ODM.Disks["hdisk8"] = &fake.Disk{Policy: "no_reserve"}, "00f6f42a8bd9ee08"
	})
	before := state(t, s.cfg)
	for _, second := range []string{"hdisk2", "hdisk7"} {
		if out, err := s.run("0", "hdisk7\n"+second+"\n", "-d", "hdisk7", "-m", second); err == nil || state(t, s.cfg) != before {
			t.Fatalf("%s was not refused: %s", second, out)
		}
	}
	if out, err := s.run("0", "hdisk7\nhdisk8\n", "-d", "hdisk7", "-m", "hdisk8"); err != nil || strings.Contains(out, "still") {
		t.Fatalf("%v: %s", err, out)
	}
	records := s.records()
	for line, want := range map[string]string{"lsvg -L -M -n hdisk7": "stale", "lsvg -L -p hfcapturevg": "removed", "lsvg -l hfcapturevg": "syncd"} {
		if !strings.Contains(records[line].Out, want) {
			t.Errorf("%s: %+v", line, records[line])
		}
	}
}

func TestSelftestRefusesDiskInUse(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		want, uid, typed, disk, program string
		spare                           fake.Disk
	}{
		{want: "only root", uid: "205", typed: "hdisk7\n", disk: "hdisk7"},
		{want: "no disk hdisk9", uid: "0", typed: "hdisk9\n", disk: "hdisk9"},
		{want: "volume group datavg", uid: "0", typed: "hdisk2\n", disk: "/dev/hdisk2"},
		{want: "of another machine", uid: "0", typed: "hdisk7\n", disk: "hdisk7", spare: fake.Disk{Group: "theirs"}},
		{want: "open or reserved", uid: "0", typed: "hdisk7\n", disk: "hdisk7", spare: fake.Disk{Reserve: "lpar2"}},
		{want: "an Oracle ASM disk", uid: "0", typed: "hdisk7\n", disk: "hdisk7", program: "echo it holds an Oracle ASM disk; exit 1"},
		{want: "nothing was done", uid: "0", typed: "yes\n", disk: "hdisk7"},
		{want: "nothing was done", uid: "0", disk: "hdisk7"},
	} {
		s := newSelftest(t, c.program)
		change(t, s.cfg, func(w *fake.World) {
			w.Shared.Groups["theirs"], w.Shared.Disks["00f6f42a8bd9ee07"] = &fake.Group{ID: "theirs"}, &c.spare
		})
		before := state(t, s.cfg)
		out, err := s.run(c.uid, c.typed, "-d", c.disk)
		if _, missing := os.Stat(s.file); err == nil || !strings.Contains(out, c.want) || missing == nil || state(t, s.cfg) != before {
			t.Errorf("want %q: %v: %s", c.want, err, out)
		}
	}
}

// On a NIM master the script lists images and backups. The parser tests read this capture.
func TestSelftestOnNIMMaster(t *testing.T) {
	t.Parallel()
	s, master := newSelftest(t, "echo PASS"), t.TempDir()
	command(t, s.bin, "varyonvg", "datavg")
	objects := nim.Example()
	objects.Hosts["lpar1"] = "10.1.1.3"
	objects.Object("aix730202lpp").Set("location", filepath.Join(s.dir, "no-toc"))
	objects.Object("aix01_sysb").Set("location", filepath.Join(s.dir, "gone"))
	for name, kind := range map[string]string{"media": "lpp_source", "system": "mksysb", "data": "savevg"} {
		objects.Add(name, "class", "resources", "type", kind, "location", filepath.Join(s.dir, name))
	}
	objects.Add("thin1", "class", "machines", "type", "diskless", "if1", "net1 thin1 0")
	objects.Add("roots", "class", "resources", "type", "root", "location", "/export/roots")
	objects.Allocated = map[string][]string{"thin1": {"aix730202spot", "roots"}}
	for name, text := range map[string]string{"no-toc/installp/ppc/bos": "7.2.0.0", "media/installp/ppc/bos": "7.3.2.0",
		"media/installp/ppc/.toc": "0", "system": "rootvg", "data": "datavg"} {
		write(t, filepath.Join(s.dir, name), text, 0o644)
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	if err := nim.Install(master, self, objects); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"lsnim", "nim", "installp", "emgr", "lppchk", "host", "showmount"} {
		write(t, filepath.Join(s.bin, name), "#!/bin/sh\nexec "+filepath.Join(master, name)+` "$@"`+"\n", 0o755)
	}
	write(t, filepath.Join(s.bin, "lsmksysb"), "#!/bin/sh\nfor image; do :; done\necho \"VOLUME GROUP:           $(cat \"$image\")\"\n", 0o755) // a stand-in
	if out, err := s.run("205", ""); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	write(t, s.file, strings.ReplaceAll(read(t, s.file), s.dir, "/export"), 0o600)
	records := s.records()
	for line, want := range map[string]string{
		"nim -o showres -a installp_flags=L media":  ":bos.rte:7.3.2.0::I:C:::::N:", // a level is not mistaken for an address
		"installp -L -d /export/media/installp/ppc": ":bos.rte:7.3.2.0::I:C:::::N:",
		"lsnim -q dkls_init -t diskless":            "-a shared_root\n",
		"lsmksysb -l -f /export/system":             "rootvg",
		"lsmksysb -s -l -f /export/data":            "datavg",
	} {
		if r := records[line]; r.Status != 0 || !strings.Contains(r.Out, want) {
			t.Errorf("%s is recorded as %+v", line, r)
		}
	}
	text := read(t, s.file)
	if strings.Contains(text, "aix01") || strings.Count(text, "# not captured") != 4 {
		t.Errorf("the file names a client, or leaves out more than the commands that write and the dead uplink:\n%s", text)
	}
	if !strings.Contains(text, "O roots           root\n") || strings.Contains(text, "thin1") {
		t.Errorf("the file lacks the resources of the diskless client, or names it:\n%s", text)
	}
	if *update {
		write(t, "../pkg/resource/aix/testdata/emulator.capture", text, 0o644)
	}
}

// unread lists the commands whose output is not parsed: the code uses only the exit status and perhaps an error
// message.
var unread = []string{"alt_disk_copy", "alt_rootvg_op", "cmp", "devrsrv -c -s -r -k", "errlogger", "loopmount", "loopumount", "mkdir", "mount -o", "restorevgfiles", "rm", "sh", "test"}

// The script runs every command whose output the code parses, with the same flags, so that one file from a real machine
// tests every parser. If a command cannot run without changing the system, the script says so.
func TestSelftestCapturesAllParsedCommands(t *testing.T) {
	var captured [][]string
	var declined []string
	for line := range strings.Lines(read(t, "aix/capture.sh")) {
		switch words := strings.Fields(line); {
		case len(words) > 1 && words[0] == "run":
			captured = append(captured, words[1:])
		case strings.HasPrefix(line, "not_captured "): // not indented, so on every machine
			declined = append(declined, words[1])
		}
	}
	asked := askedCommands(t, "../pkg")
	if len(asked) < 70 {
		t.Fatalf("only %d commands were found in the code", len(asked))
	}
	// The arguments of these commands are assembled at run time.
	for _, line := range []string{"arp -an", "ndp -an", "fuser -u", "fuser -xuc", "lsnim -l", "nimclient -l", "lssrc -t", "ps -e uid= etime=",
		"lslpp -Lqc", "lsuser -a", "lsgroup -a", "lsmksysb -s -l -f", "mksysb", "savevg", "install_all_updates"} {
		asked = append(asked, strings.Fields(line))
	}
	for _, want := range asked {
		covers := func(have []string) bool {
			return have[0] == want[0] && !slices.ContainsFunc(want[1:], func(flag string) bool { return !slices.Contains(have, flag) })
		}
		line := strings.Join(want, " ")
		excused := func(start string) bool { return strings.HasPrefix(line+" ", start+" ") }
		if !slices.ContainsFunc(slices.Concat(unread, declined), excused) && !slices.ContainsFunc(captured, covers) {
			t.Errorf("aix/capture.sh does not run %s", line)
		}
	}
}

// askedCommands finds where the code below root runs a command for its output: the command, and those of its flags that are constants.
func askedCommands(t *testing.T, root string) (found [][]string) {
	t.Helper()
	err := filepath.WalkDir(root, func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") || strings.HasSuffix(name, "_linux.go") {
			return err
		}
		if !slices.ContainsFunc(commandRunners, func(dir string) bool { return strings.HasPrefix(name, filepath.Join(root, dir)) }) {
			return nil
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
		if err != nil {
			return err
		}
		ast.Inspect(file, func(n ast.Node) bool {
			if words := commandOf(n); len(words) > 0 && commandName.MatchString(words[0]) {
				found = append(found, words)
			}
			return true
		})
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

var commandName = regexp.MustCompile(`^(/.*/)?[a-z]\w*$`)

// commandRunners are the path prefixes of the files that run AIX commands.
var commandRunners = []string{"platform/host", "platform/users", "resource/aix", "resource/account/aix", "maintenance/nim",
	"maintenance/archive/aix", "maintenance/archive/busy"}

// commandOf recognises a call such as ask(ctx, "lsvg", "-o"), and a literal such as step{command: "netstat", args:
// []string{"-an"}}.
func commandOf(n ast.Node) (words []string) {
	var parts []ast.Expr
	switch n := n.(type) {
	case *ast.CallExpr:
		function, _ := n.Fun.(*ast.Ident)
		if method, ok := n.Fun.(*ast.SelectorExpr); ok {
			function = method.Sel
		}
		if function != nil && slices.Contains([]string{"ask", "look", "output", "list", "work", "command"}, function.Name) {
			parts = n.Args
		}
	case *ast.CompositeLit:
		for _, element := range n.Elts {
			if field, ok := element.(*ast.KeyValueExpr); ok {
				if key, ok := field.Key.(*ast.Ident); ok && slices.Contains([]string{"command", "args", "Path", "Args"}, key.Name) {
					parts = append(parts, field.Value)
				}
			}
		}
	}
	for _, part := range parts {
		ast.Inspect(part, func(n ast.Node) bool {
			if literal, ok := n.(*ast.BasicLit); ok && literal.Kind == token.STRING {
				word, _ := strconv.Unquote(literal.Value)
				if len(words) == 0 || strings.HasPrefix(word, "-") || strings.HasSuffix(word, "=") || slices.Contains(selectors, word) {
					words = append(words, word)
				}
			}
			_, call := n.(*ast.CallExpr)
			return !call
		})
	}
	return words
}

// selectors choose what a command prints, although they are not flags.
var selectors = []string{"axeww", "DISK_SIZE", "showres", "installp_flags=L", "resources", "query"}
