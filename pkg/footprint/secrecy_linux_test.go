package footprint

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/internal/fileattr"
	"github.com/holdfast-ha/holdfast/pkg/look"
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

func TestSecretThatIsMoreOpen(t *testing.T) {
	mode := func(mode string) func(*node) { return func(n *node) { n.sh("chmod " + mode + " ." + secretFile) } }
	g := shop()
	g.Applications[0].Running.Users = []uint32{0}
	openness := func(list []Difference) []Difference {
		return slices.DeleteFunc(list, func(d Difference) bool { return !d.OpenHere && d.ClosedSince == 0 })
	}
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
			found := openness(standby.compare(holder, g))
			if c.want == "" && len(found) > 0 || c.want != "" && (len(found) != 1 || !found[0].OpenHere || !strings.HasPrefix(found[0].String(), c.want)) {
				t.Fatalf("want %q, got %+v", c.want, found)
			}
			if back := openness(holder.compare(standby, g)); strings.HasPrefix(c.want, secretFile) && (len(back) != 1 || back[0].OpenHere || back[0].ID != found[0].ID) {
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
		read := func(private bool) look.Text {
			return n.Begin(n.site).texts(look.ToRead{Paths: []string{secretFile}, Private: private})[secretFile]
		}
		if got := read(false); !got.Public || got.Content != "a 1\n" {
			t.Fatalf("%+v", got)
		}
		hide(n)
		if got := read(false); got.Public || got.Content != "" || got.Withheld == "" || len(got.Lines) != look.LineDigest || read(true).Content != "a 1\n" {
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
	} {
		var q look.Consultation
		if c.own {
			q.Command = []string{"/opt/assist"}
		}
		got := l.withoutPrivateText(&q, []look.Report{{Config: c.config, Advice: []look.Advice{{Topic: "refused", Text: c.text}}}})[0].Advice[0].Text
		if c.want == "" && got != c.text || !strings.HasPrefix(got, c.want) {
			t.Errorf("%s became %s", c.text, got)
		}
	}
	if got := fmt.Sprint(l.withoutPrivateText(&look.Consultation{}, []look.Report{{Unknown: "Opensesame42 in /etc/shop/users"}})); strings.Contains(got, "sesame") {
		t.Error(got)
	}
}
