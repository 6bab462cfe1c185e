package footprint

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/platform/fileattr"
)

const secretFile = "/etc/shop/conf.d/a.conf"

// list gives a path an access list that names the test's own group, because a user namespace may know no other.
func (n *node) list(path string, mode, rights uint32) {
	f, err := os.Open(n.Root + path)
	if err != nil {
		n.t.Fatal(err)
	}
	defer f.Close()
	a := fileattr.Attributes{UID: uint32(os.Getuid()), GID: uint32(os.Getgid()), Mode: mode,
		List: &fileattr.List{Group: mode & 7, Named: []fileattr.Entry{{IsGroup: true, ID: uint32(os.Getgid()), Rights: rights}}}}
	if err := a.Apply(f); err != nil {
		n.t.Fatal(err)
	}
}

// A named node calls the test's own group by another name, which stands in for chgrp: that needs root.
type named struct {
	*node
	group string
}

func (n named) look() *Look {
	l := n.Begin(n.site)
	l.named[accountID{uint32(os.Getgid()), true}] = n.group
	return l
}

func (n named) openness(holder named) []drift.Difference {
	g := shop()
	g.Applications[0].Running.Users = []uint32{0}
	found, _ := n.look().Compare(n.t.Context(), holder.look().Describe(n.t.Context(), g), "node1")
	return slices.DeleteFunc(found, func(d drift.Difference) bool { return !d.OpenHere && d.ClosedSince == 0 })
}

func TestCopyIsOfferedOnlyIfItClosesAndOpensNothing(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("a copy is offered only in directories of root")
	}
	key := func(n *node) {
		own, _ := issue(t, "shop.test")
		n.write(secretFile, own)
		n.sh("chmod 600 ." + secretFile)
	}
	mode := func(n *node) { n.sh("chmod 640 ." + secretFile) }
	list := func(n *node) { n.list(secretFile, 0o640, 4) }
	for name, c := range map[string]struct {
		group      string
		both, onB  func(*node)
		want, back string // whether each finding is open on the standby, and copies
	}{
		"group root is like root": {"root", mode, mode, "true true;", "false true;"},
		"another group on each":   {"audit", mode, mode, "true false;false false;", "true false;false false;"},
		"a list":                  {"root", mode, list, "true false;", "false false;"},
		"a key with a list":       {"root", key, list, "true false;", "false false;"},
	} {
		x, y := twoNodes(t)
		c.both(x)
		c.both(y)
		c.onB(y)
		a, b := named{x, c.group}, named{y, "users"}
		for i, found := range [][]drift.Difference{b.openness(a), a.openness(b)} {
			got := ""
			for _, d := range found {
				got += fmt.Sprint(d.OpenHere, d.Copies) + ";"
			}
			if got != []string{c.want, c.back}[i] {
				t.Errorf("%s, after %d moves: %+v", name, i, found)
			}
		}
	}
}

func TestFailedProgramsQuoteNoPrivateFile(t *testing.T) {
	n, _ := twoNodes(t)
	n.write("/opt/shop/go", "#!/bin/sh\nDBKEY=sesame1 foo ) sesame2\necho the disk is missing\n")
	n.sh("chmod 700 opt/shop/go")
	l := n.Begin(n.site)
	n.contents["/opt/shop/go"] = &content{form: formText}
	for text, want := range map[string]string{
		"/opt/shop/go: line 2: `DBKEY=sesame1 foo ) sesame2'": "/opt/shop/go: line 2: `***=*** *** ) ***'",
		"/opt/shop/go: 2: sesame2: not found":                 "/opt/shop/go: 2: ***: not found",
		">>> 'DBKEY=sesame1 foo ) sesame2'":                   ">>> '***'",
		"the disk is missing":                                 "the disk is missing",
	} {
		if got := l.lastWords(text); got != want {
			t.Errorf("%s became %s", text, got)
		}
	}
}

func TestSecretThatIsMoreOpen(t *testing.T) {
	mode := func(mode string) func(*node) { return func(n *node) { n.sh("chmod " + mode + " ." + secretFile) } }
	for name, c := range map[string]struct {
		holder, standby func(*node)
		want            string
	}{
		"alike":                {mode("600"), mode("400"), ""},
		"no secret":            {mode("644"), mode("664"), ""},
		"to all":               {mode("640"), mode("644"), secretFile + " is open to all users (mode 0644"},
		"to the group":         {mode("600"), mode("640"), secretFile + " is open to group "},
		"by a list":            {mode("600"), func(n *node) { n.list(secretFile, 0o640, 4) }, secretFile + " is open to group "},
		"a mask is no right":   {mode("600"), func(n *node) { n.list(secretFile, 0o640, 0) }, ""},
		"a masked entry":       {mode("600"), func(n *node) { n.list(secretFile, 0o600, 4) }, ""},
		"with another content": {mode("600"), func(n *node) { n.write(secretFile, "a 2") }, secretFile + " is open to all users"},
		"by its directory":     {func(n *node) { n.sh("chmod 750 etc/shop") }, mode("644"), "/etc/shop lets all users read "},
	} {
		t.Run(name, func(t *testing.T) {
			holder, standby := twoNodes(t)
			c.holder(holder)
			c.standby(standby)
			found := named{standby, "audit"}.openness(named{holder, "audit"})
			if c.want == "" && len(found) > 0 || c.want != "" && (len(found) != 1 || !found[0].OpenHere || !strings.HasPrefix(found[0].String(), c.want)) {
				t.Fatalf("want %q, got %+v", c.want, found)
			}
			if back := (named{holder, "audit"}).openness(named{standby, "audit"}); c.want != "" && (len(back) != 1 || back[0].OpenHere || back[0].ID != found[0].ID) {
				t.Errorf("after a move: %+v", back)
			}
		})
	}
}

func TestOnlyPublicFilesGiveTheirLines(t *testing.T) {
	for name, hide := range map[string]func(*node){
		"its mode":              func(n *node) { n.sh("chmod 640 ." + secretFile) },
		"its group is shut out": func(n *node) { n.sh("chmod 604 ." + secretFile) },
		"a directory above":     func(n *node) { n.sh("chmod 750 etc/shop") },
		"a list denies":         func(n *node) { n.list(secretFile, 0o644, 0) },
		"a directory's list":    func(n *node) { n.list("/etc/shop", 0o755, 0) },
		"behind a link": func(n *node) {
			n.sh("mkdir -m 700 safe; mv ." + secretFile + " safe; ln -s /safe/a.conf ." + secretFile)
		},
	} {
		n, _ := twoNodes(t)
		read := func(private bool) drift.Text {
			return n.Begin(n.site).texts(drift.ToRead{Paths: []string{secretFile}, Private: private})[secretFile]
		}
		if got := read(false); !got.Public || got.Content != "a 1\n" {
			t.Fatalf("%+v", got)
		}
		hide(n)
		if got := read(false); got.Public || got.Content != "" || got.Withheld == "" || len(got.Lines) != drift.LineDigest || read(true).Content != "a 1\n" {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestAssistantsQuoteNoPrivateFile(t *testing.T) {
	n, _ := twoNodes(t)
	n.write("/etc/shop/users", "carol Opensesame42;\n")
	n.sh("chmod 600 etc/shop/users")
	l := n.Begin(n.site)
	n.contents["/etc/shop/users"] = &content{form: formText}
	for _, c := range []struct {
		own                bool
		config, text, want string
	}{
		{false, "", `is refused: unknown word "opensesame42" in /etc/shop/users:1`, `is refused: unknown word "***" in /etc/shop/users:1`},
		{false, "/etc/shop/users", `is refused: too long "Openses..."`, `is refused: too long "***..."`},
		{false, "/etc/shop/users", `is refused: unknown word "carol" in /etc/shop/shop.conf:1`, ""},
		{false, "", `is refused: bad "x" in file "/data/a.conf" line 5`, `is refused: /data/a.conf" line 5: the message is not shown`},
		{true, "", "/etc/shop/users[1]: cannot parse carol", "/etc/shop/users[1]: cannot parse ***"},
		{true, "", "bad line carol Opensesame42;", "bad line ***"},
		{true, "", "carol has 3 orders", ""},
		{true, "", "cannot reach Opensesame42", "cannot reach ***"},
		{true, "", "no answer from redis://:Opensesame42@db", "no answer from redis://:***@db"},
	} {
		var q drift.Consultation
		if c.own {
			q.Command = []string{"/opt/assist"}
		}
		got := l.withoutPrivateText(&q, []drift.Report{{Config: c.config, Advice: []drift.Advice{{Topic: "refused", Text: c.text}}}})[0].Advice[0].Text
		if c.want == "" && got != c.text || !strings.HasPrefix(got, c.want) {
			t.Errorf("%s became %s", c.text, got)
		}
	}
	if got := fmt.Sprint(l.withoutPrivateText(&drift.Consultation{}, []drift.Report{{Unknown: "Opensesame42 in /etc/shop/users"}})); strings.Contains(got, "sesame") {
		t.Error(got)
	}
}
