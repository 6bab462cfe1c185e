package executor

import (
	"strings"
	"testing"
)

func commandOf(user, command string) listed {
	return listed{user: user, line: strings.ReplaceAll(command, " ", "\x00") + "\x00"}
}

func TestAnotherUserIsAnInstanceOnlyOnTheSameData(t *testing.T) {
	mounts := func() []string { return []string{"/data"} }
	for _, c := range []struct {
		owner, other, command, dir string
		sameData                   bool
	}{
		{"70", "0", "shopd /etc/shop.conf", "/", true},
		{"root", "shop", "shopd /etc/shop.conf", "/", true},
		{"70", "0", "shopd", "/srv/shop", true},
		{"70", "71", "shopd --dir /data/shop", "/", true},
		{"70", "0", "shopd", "/", false}, // each has his data at home
		{"70", "71", "shopd /etc/shop.conf", "/", false},
	} {
		in := surroundings{known: true, dir: c.dir, exe: "/bin/shopd"}
		l, _ := commandOf(c.owner, c.command).likeness(in)
		want := Unrelated
		if c.sameData {
			want = Alike
		}
		if kinship, sameData := l.judge(commandOf(c.other, c.command), in, mounts); kinship != want || sameData != c.sameData {
			t.Errorf("%+v: kinship %d, same data: %v", c, kinship, sameData)
		}
	}
	if _, ok := commandOf("0", "/sbin/runuser -u shop -- shopd").likeness(surroundings{}); ok {
		t.Error("runuser counts as the application")
	}
}

func TestScriptByItsFullPathIsAnInstance(t *testing.T) {
	l, _ := commandOf("70", "python3 ledger.py --fast").likeness(surroundings{known: true, dir: "/opt/app"})
	for dir, want := range map[string]bool{"/": true, "/home/app": true, "/srv/test": false} {
		in := surroundings{known: true, dir: dir, env: []string{"HOME=/home/app"}}
		if kinship, sameData := l.judge(commandOf("70", "/usr/bin/python3 /opt/app/ledger.py --fast"), in, nil); kinship != Alike || sameData != want {
			t.Errorf("in %s: kinship %d, same data: %v", dir, kinship, sameData)
		}
	}
}
