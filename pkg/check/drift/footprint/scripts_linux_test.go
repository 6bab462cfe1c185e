package footprint

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
)

var scripted = drift.Group{Storage: true, Applications: []drift.Application{{Scripts: []string{"/opt/ha/start"}}}}

func withScript(t *testing.T, start string) (holder, standby *node) {
	holder, standby = twoNodes(t)
	for _, n := range []*node{holder, standby} {
		n.write("/opt/ha/start", "#!/bin/sh\n"+start+"\n")
	}
	return holder, standby
}

func (n *node) program(path, text string) { n.write(path, text); n.sh("chmod 755 ." + path) }

// A start script calls a second one, which was outdated on the standby. That was only a note.
func TestCalledScriptIsCompared(t *testing.T) {
	const text = "#!/bin/sh\ncd /app; LOG=node1\n"
	for _, c := range []struct {
		call, path, here string
		packaged, warns  bool
	}{
		{call: "/u01/ctl start", path: "/u01/ctl", here: "#!/bin/sh\ncd /old\n", warns: true},
		{call: `su - shop -c "/u01/ctl start"`, path: "/u01/ctl", here: "#!/bin/sh\ncd /old\n", warns: true},
		{call: "$(dirname $0)/ctl", path: "/opt/ha/ctl", here: "#!/bin/sh\ncd /old\n", warns: true},
		{call: "/u01/ctl", path: "/u01/ctl", here: text + "# why\n"},
		{call: "/u01/ctl", path: "/u01/ctl", here: strings.Replace(text, "node1", "node2", 1)},
		{call: "/usr/bin/ctl", path: "/usr/bin/ctl", here: "#!/bin/sh\nversion 2\n", packaged: true},
	} {
		holder, standby := withScript(t, c.call)
		holder.program(c.path, text)
		if standby.program(c.path, c.here); c.packaged {
			standby.packaged[c.path] = c.here
		}
		if got := standby.faults(holder, scripted); c.warns && got != c.path+" differs from the one on node1" || !c.warns && got != "" {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

// The standby lacked the user of su, and no process showed that the start needs it.
func TestUserOfScriptMustExist(t *testing.T) {
	for line, needed := range map[string]bool{"su shop -c true || exit 1": true, `/usr/bin/su - shop -c "up"`: true,
		"U=shop\nif true; then su - $U <<E\nE\nfi": true, "sudo -n -u shop up": true, "runuser -u shop -- up": true, `su -s /bin/sh -c "up now" shop`: true,
		"echo cannot su shop": false, "su - nobodyhasit -c up": false, "su - root -c shop": false, "sudo shop": false} {
		holder, standby := withScript(t, line)
		if got := standby.faults(holder, scripted); got != "" {
			t.Errorf("%s, with the user: %q", line, got)
		}
		delete(standby.users, "shop")
		if got := standby.faults(holder, scripted); needed && got != "user shop does not exist" || !needed && got != "" {
			t.Errorf("%s: %q", line, got)
		}
	}
}

// The standby lacked the directory to which the start script sends the output.
func TestDirectoryOfRedirectionMustExist(t *testing.T) {
	for line, needed := range map[string]bool{"nohup up >>/u01/log/up.log 2>&1 &": true, "L=/u01/log\nup 2> \"$L/$(date +%F)\"": true,
		"mkdir -p /u01/other 2>/dev/null\nup >/u01/log/x": true, "mkdir -p /u01/log/old\nup >/u01/log/x": false, "mkdir -p $1\nup >/u01/log/x": false,
		"cd /u01; mkdir log; up >/u01/log/x": false, "[ -d /u01/log ] && up >/u01/log/x": false, "up >/data/log/x 2>/dev/null": false,
		"up >$HOME/u01/log/x": false, "up >/tmp/made/x": false} {
		holder, standby := withScript(t, line)
		holder.sh("mkdir -p u01/log data/log tmp/made dev")
		if got := standby.faults(holder, scripted); needed && got != "/u01/log is missing" || !needed && got != "" {
			t.Errorf("%s: %q", line, got)
		}
	}
}

// Only the holder has a backup client, which the start script tests for. That raised a warning.
func TestProgramThatIsTestedForMayBeMissing(t *testing.T) {
	for line, want := range map[string]int{"if [ -x /u01/tsm/cad ]; then\n/u01/tsm/cad\nfi": 0, "test -x /u01/tsm/cad && /u01/tsm/cad": 0,
		"[ -x /u01/tsm/cad ] || exit 1\n/u01/tsm/cad": 1, "[ ! -x /u01/tsm/cad ] && exit 1\n/u01/tsm/cad": 1} {
		holder, standby := withScript(t, line)
		holder.program("/u01/tsm/cad", "\x7fELF")
		if found := standby.compare(holder, scripted); len(alarms(found)) != want {
			t.Errorf("%s: %v", line, found)
		}
	}
}

// An edit left a syntax error in the start script of all nodes. The shells are real, as far as they are installed.
func TestSyntaxErrorIsFound(t *testing.T) {
	for _, shell := range []string{"/bin/sh", "/bin/bash", "/usr/bin/ksh", "/usr/bin/mksh"} {
		if _, err := os.Stat(shell); err != nil {
			continue
		}
		n, _ := twoNodes(t)
		n.write("/etc/bad.env", "A=\"open\n")
		n.program("/u01/ctl", "#!"+shell+"\nfi\n")
		cases := map[string]string{
			"if [ -f /x ]; then exit 0\nup\nexit 0": "/opt/ha/start", ". /etc/bad.env": "/etc/bad.env", "/u01/ctl start": "/u01/ctl",
			"x=`ls`; [ $x -eq 1 ]": "", "exit 0\nnotes (old": "", "su - shop <<E\n. /etc/bad.env\nE": "", "cat /etc/bad.env": "",
			"set +n\nx=$(touch " + n.Root + "/ran); : >" + n.Root + "/ran": "",
		}
		if shell != "/bin/sh" {
			cases["shopt -s extglob\nls !(a|b)"] = ""
		}
		for text, want := range cases {
			n.write("/opt/ha/start", "#!"+shell+"\n"+text+"\n")
			found := n.Begin(n.site).SyntaxErrors(t.Context(), []string{"/opt/ha/start"})
			if want == "" && len(found) > 0 || want != "" && (len(found) != 1 || !strings.HasPrefix(found[0].String(), want+" has a syntax error at line ")) {
				t.Errorf("%s, %q: %v", shell, text, found)
			}
		}
		n.sh("test ! -e ran")
	}
}

// An idle node must not start a shell at each look, and no other interpreter is ever started.
func TestTextIsParsedOnce(t *testing.T) {
	n, _ := withScript(t, "fi")
	n.write("/opt/ha/stop", "#!/usr/bin/perl\nfi\n")
	scripts := []string{"/opt/ha/start", "/opt/ha/stop"}
	if found := n.Begin(n.site).SyntaxErrors(t.Context(), scripts); len(found) != 1 || len(n.parsed) != 1 {
		t.Fatal(found, n.parsed)
	}
	for _, v := range n.parsed {
		v.fault = "is remembered"
	}
	if got := fmt.Sprint(n.Begin(n.site).SyntaxErrors(t.Context(), scripts)); got != "[/opt/ha/start is remembered]" {
		t.Error(got)
	}
}

// An update renamed the program's directory on all nodes. The old process ran on, and the file dropped out of the comparison.
func TestProgramThatIsGoneIsFound(t *testing.T) {
	for _, c := range []struct{ start, process, want string }{
		{"nohup /u01/v1/ordersd &", "/usr/bin/perl /u01/v1/ordersd", "/u01/v1/ordersd"},
		{"H=/u01/v1\nsu - shop -c \"$H/pg_ctl start\"", "/u01/v1/postgres -D /data", "/u01/v1/pg_ctl"},
		{"/u01/v2/ordersd", "/u01/v1/ordersd", ""},
		{"/u01/v2/ordersd", "/u01/v2/ordersd", ""},
		{"[ -x /u01/v1/agent ] && /u01/v1/agent", "/u01/v1/agent", ""},
		{"if [ -x /u01/v2/ordersd ]; then /u01/v2/ordersd; else /u01/v1/ordersd; fi", "/u01/v1/ordersd", ""},
		{"mkdir /u01/v1; unpack; /u01/v1/ordersd", "/u01/v1/ordersd", ""},
		{"perl up.pl /u01/queue", "perl up.pl /u01/queue", ""},
		{"'/u01/My Shop/up'", "/u01/My Shop/up", ""},
		{"chroot /u01/v2 /ordersd", "/ordersd", ""},
		{"/data/bin/ordersd", "/data/bin/ordersd", ""},
	} {
		n, _ := withScript(t, c.start)
		n.write("/u01/My Shop/up", "up")
		n.program("/u01/v2/ordersd", "#!/usr/bin/perl\n")
		if got := subjects(n.Begin(n.site).Gone("/opt/ha/start", []string{drift.LaunchedBy(strings.Fields(c.process))})); got != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

// Root had made the standby's log directory, so the user of su could not write there, and the takeover failed.
func TestUserOfSuMustWriteWhereItRedirects(t *testing.T) {
	for line, needed := range map[string]bool{`su - shop -c "nohup up >>/u01/log/x 2>&1 &"`: true, `su shop -c "/u01/ctl up"`: true,
		"L=/u01/log/x\nB=/bin\nsu - shop -c \"$B/up >$L\"": true, `su - shop -c "up" >>/u01/log/x`: false, "up >/u01/log/x; su shop -c 'up'": false,
		"chown shop /u01/log\nsu - shop -c 'up >/u01/log/x'": false} {
		for change, subject := range map[string]string{"true": "", "chmod 755 u01/log; rm u01/log/x": "/u01/log", "chmod 644 u01/log/x": "/u01/log/x"} {
			holder, standby := withScript(t, line)
			for _, n := range []*node{holder, standby} {
				n.program("/u01/ctl", "#!/bin/sh\nup >/u01/log/x\n")
				n.sh("mkdir -m 777 u01/log; touch u01/log/x; chmod 666 u01/log/x")
			}
			standby.sh(change)
			want := ""
			if needed && subject != "" {
				want = subject + " cannot be written by shop, as it can on node1"
			}
			if got := standby.faults(holder, scripted); got != want {
				t.Errorf("%s, after %s: %q", line, change, got)
			}
		}
	}
}

func (n *node) Home(name string) (dir, shell string) { return "/home/" + name, "/usr/bin/ksh" }

// The profile that su - reads named another instance on the standby, which then served from another directory.
func TestLoginProfileIsCompared(t *testing.T) {
	const profile, login = "export DIR=/app\nLOG=/log/node1\n", `su - shop -c "up"`
	for _, c := range []struct {
		start, here  string
		other, warns bool
	}{
		{start: login, here: "export DIR=/old\nLOG=/log/node1\n", warns: true},
		{start: login, here: profile + ". /u01/test.env\n", warns: true},
		{start: login, warns: true},
		{start: login, here: "# why\nexport DIR=/app\nLOG=/log/node2\n"},
		{start: "su shop -c up"},
		{start: login, other: true},
	} {
		holder, standby := withScript(t, c.start)
		if holder.write("/home/shop/.profile", profile); c.here != "" {
			standby.write("/home/shop/.profile", c.here)
		}
		a := drift.Application{Scripts: []string{"/opt/ha/start"}, Start: "/opt/ha/start"}
		if c.other { // it is only a monitor
			a.Start = ""
		}
		if got := standby.faults(holder, drift.Group{Applications: []drift.Application{a}}); c.warns != strings.HasPrefix(got, "/home/shop/.profile ") || !c.warns && got != "" {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

// The application took its port from a line of /etc/services that the standby lacked, and the takeover failed.
func TestLineOfServicesIsCompared(t *testing.T) {
	const common = "ssh 22/tcp\n"
	for _, c := range []struct {
		line, here      string
		packaged, warns bool
	}{
		{line: "orders_c 7000/tcp", warns: true},
		{line: "orders_c 7000/tcp", here: "orders_c 7001/tcp", warns: true},
		{line: "named 8080/tcp", warns: true},
		{line: "open 9090/tcp", warns: true},
		{line: "db2c_db2inst1 50000/tcp", warns: true},
		{line: "orders_c 7000/tcp", here: "other\t7000/tcp orders_c # why"},
		{line: "orders_c 7000/tcp", packaged: true},
		{line: "backup 13782/tcp"},
		{line: "tcpmux 1/tcp"},
	} {
		holder, standby := withScript(t, "su db2inst1 -c /u01/ordersd; sleep 1; ask 8080")
		for _, n := range []*node{holder, standby} {
			n.program("/u01/ordersd", "#!/usr/bin/perl\ngetservbyname('orders_c', 'tcp')\n")
			n.users["db2inst1"] = 4711
		}
		if holder.write(servicesFile, common+c.line); c.packaged {
			holder.install(servicesFile, common+c.line)
		}
		standby.write(servicesFile, common+c.here)
		g := scripted
		g.Ports = []uint16{9090}
		found := standby.compare(holder, g)
		if len(found) != 1 || c.warns != (found[0].Weight == drift.Likely) || c.warns && !strings.HasSuffix(found[0].Fault, c.line) {
			t.Errorf("%+v: %v", c, found)
		}
	}
}
