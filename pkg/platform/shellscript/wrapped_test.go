package shellscript

import (
	"strings"
	"testing"
)

func TestWrappersDoNotHidePrograms(t *testing.T) {
	sh := func(line string) []string { return []string{"/bin/sh", "-c", line} }
	for _, c := range []struct {
		command       []string
		want, subject string
	}{
		{strings.Fields("/ha/check /etc/other"), "", "/ha/check"},
		{strings.Fields("/usr/bin/env -u X A=b killall -0 haproxy"), "killall", "killall"},
		{strings.Fields("/usr/bin/timeout -s KILL 5 nice -n 3 /ha/check"), "nice /ha/check", "/ha/check"},
		{strings.Fields("/bin/bash -eo pipefail /ha/check"), "read:/ha/check", "/ha/check"},
		{strings.Fields("/usr/bin/env python3 -u /ha/check.py"), "python3 read:/ha/check.py", "/ha/check.py"},
		{strings.Fields("/usr/sbin/chroot --userspec=bin --groups= / /home/bin/check"), "", "/home/bin/check"},
		{strings.Fields("/usr/sbin/chroot --userspec=0:bin / /ha/check"), "/ha/check", "/ha/check"},
		{strings.Fields("/usr/bin/sudo -u oracle /home/oracle/start"), "", "/home/oracle/start"},
		{strings.Fields("/usr/bin/su - oracle -c /home/oracle/start"), "", "/usr/bin/su"},
		{sh("/ha/master; '/ha/all states' INSTANCE web MASTER 100; exit 0"), "/ha/master /ha/all states", "/bin/sh"},
		{sh("! /ha/check /etc/other"), "/ha/check", "/bin/sh"},
		{sh(`case "$HOLDFAST_NODE" in a) exec /ha/a;; b) ! /ha/b; exit 0;; *) echo "no $HOLDFAST_NODE"; exit 1;; esac; /ha/c`),
			"/ha/a@a /ha/b@b /ha/c", "/bin/sh"},
		{sh(`/bin/sh -c '/ha/inner >/tmp/log 2>&1'; exit 0`), "/bin/sh /ha/inner", "/bin/sh"},
		{sh(`n=$(/ha/count | wc -l); [ "$n" -ge $((1 + 1)) ] && . /ha/more`), "/ha/count wc read:/ha/more", "/bin/sh"},
		{sh("if A=b /ha/a &>/tmp/x; then echo \"`/ha/b`\"; fi # /ha/no"), "/ha/a /ha/b", "/bin/sh"},
		{sh(`read -r n 2>/dev/null </tmp/file; $DIR/check; /ha/*.sh`), "", "/bin/sh"},
		{sh(`case $HOLDFAST_NODE in a | b) /ha/both;; esac`), "/ha/both@a /ha/both@b", "/bin/sh"},
		{sh(`"unclosed $(`), "", "/bin/sh"},
	} {
		var got []string
		for _, p := range Wrapped(c.command) {
			if p.Read {
				p.Name = "read:" + p.Name
			}
			got = append(got, strings.TrimSuffix(p.Name+"@"+p.Node, "@"))
		}
		if strings.Join(got, " ") != c.want || Subject(c.command) != c.subject {
			t.Errorf("%q: got %q and the subject %s, want %q and %s", c.command, got, Subject(c.command), c.want, c.subject)
		}
	}
}

func FuzzWrapped(f *testing.F) {
	f.Add("case $a in b) `c` $(d) 2>&1;; esac \\")
	f.Fuzz(func(t *testing.T, line string) {
		for _, p := range Wrapped([]string{"/bin/sh", "-c", line}) {
			if !namesFile(p.Name) {
				t.Errorf("%q is not the name of a file", p.Name)
			}
		}
	})
}
