//go:build linux

package e2e

import (
	"os"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
	"github.com/holdfast-ha/holdfast/test/chromium"
)

// A tour drives a browser through the personal console of a lab.
type tour struct {
	*chromium.Window
	w    *world
	home string
}

func (c *tour) open(node string) {
	c.Load("about:blank")
	c.says("")
	c.Load(c.w.console(node))
	c.says("Groups")
	c.home = c.Eval("location.href")
}

// says waits until the page has all the texts.
func (c *tour) says(texts ...string) {
	c.w.t.Helper()
	c.w.await("the page says "+strings.Join(texts, ", "), func() string {
		page := strings.Join(strings.Fields(c.Eval("document.readyState === 'complete' ? document.body.innerText : ''")), " ")
		for _, text := range texts {
			if !strings.Contains(page, text) {
				return page + "."
			}
		}
		return ""
	})
}

// visit loads a page, and checks it at desktop and phone size.
func (c *tour) visit(path, picture string, texts ...string) {
	c.w.t.Helper()
	c.Load(c.home + path)
	c.says(texts...)
	c.Ready("main")
	c.Views(picture)
	c.Size(360, 640)
}

func (c *tour) operate(query, picture string, plan ...string) {
	c.w.t.Helper()
	c.visit("do?"+query, picture, plan...)
	c.Ready("form button")
	c.DoubleClick("form button")
	c.says("Done")
}

// The test visits the console of two nodes when all is well, during a crash and on an isolated node. make pictures
// saves the screenshots.
func TestConsoleTour(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("the store of the backup needs root")
	}
	t.Parallel()
	c := &tour{Window: chromium.Open(t, *pictures)}
	const policies = "startup: OFAN, fallover: FNPN, fallback: NFB"
	both := []string{"node1", "node2"}
	w := begin(t, setup{nodes: 2, noAutoBoot: true, noWatch: true, share: map[string]string{"unit.sh": unitScript},
		units: []unit{{"mail_rg", both, policies}, {"web_rg", both, policies}}})
	c.w = w
	w.whole()
	w.place("node1")
	w.share("vault", 64)
	w.clmgr("node1", "add", "backup", "conf", "STORE=/run/vault", "FILES=/etc/hosts", "RETRY=0")
	w.clmgr("node1", "start", "backup", "conf")
	w.run("node1", "clmgr", "verify", "cluster")

	const verified = "ed at " // passed or failed, depending on the machine
	c.open("node2")
	c.visit("", "well", "3 of 3 groups online", "3 of 3 answer", "Repository disk votes, hosted by node", "Backups up to date", verified)
	c.visit("group?n="+group, "group", "MOUNT_POINT", "/app", "STARTSCRIPT", service)
	c.visit("node?n=node2", "node", group+" runs on node1")
	c.visit("protection", "protection", "conf of node1 last good image", volume)
	c.operate("op=restart&n="+group, "restart", "restart the applications of "+group+" on node1")
	c.operate("op=suspend&n="+group, "suspend", "nothing takes over")
	c.operate("op=resume&n="+group, "resume", "No group stops or starts")
	c.visit("do?op=move&to=node2&n="+group, "move", "start "+group+" on node2")

	w.clmgr("node1", "delete", "backup", "conf")
	w.clmgr("node1", "delete", "store", "vault")
	w.must("node2", "umount", "/run/vault") // the lab cannot stop a node whose loop device others are using
	w.must("node1", "umount", "/run/vault")
	check(t, w.Crash(w.ctx(), "node1"))
	c.Load(c.home)
	w.await("node1 is missed on the repository disk too", func() string {
		text := c.Eval("document.body.innerText")
		return lacks(strings.Contains(text, "node1 does not answer") || strings.Contains(text, "node1 is down"), text+".")
	})
	c.visit("", "crash", "1 of 2 nodes up", verified)
	w.elsewhere("node1")
	c.visit("", "down", "3 of 3 groups online", "node1 is down", "no node could take over "+group+", mail_rg and web_rg if node2 fails")
	if cards := c.Eval("[...document.querySelectorAll('article')].filter(e => /is down|vote/.test(e.innerText)).length"); cards != "1" {
		t.Errorf("%s cards for one crash:\n%s", cards, c.Eval("document.body.innerText"))
	}

	check(t, w.Boot(w.ctx(), "node1"))
	w.whole()
	c.open("node1") // it was down, and gets the history from node2
	c.visit("timeline?last=hour", "timeline", "outage for", "node1 stopped answering")
	check(t, w.Cut(w.ctx(), "node1", "", lab.Both))
	c.visit("", "isolated", "The state is not known")
	if marks := c.Eval("document.querySelectorAll('i.ok').length"); marks != "0" {
		t.Errorf("an isolated node shows %s things as well:\n%s", marks, c.Eval("document.body.innerText"))
	}
	c.visit("node?n=node1", "isolated-node", "Addresses")
	c.Well()
}
