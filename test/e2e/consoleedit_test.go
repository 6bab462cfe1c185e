//go:build linux

package e2e

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/test/chromium"
)

var consoleAddress = regexp.MustCompile(`http://127\.0\.0\.1:8400(/\S+)`)

// follow activates a link or a button, with the keyboard alone, and waits for a page with these texts.
func (m *machine) follow(page *chromium.Window, label string, texts ...string) {
	m.t.Helper()
	page.Ready("main")
	page.Tab("document.activeElement.matches('a,button') && document.activeElement.textContent.startsWith('" + label + "')")
	m.enter(page, texts...)
}

func (m *machine) enter(page *chromium.Window, texts ...string) {
	m.t.Helper()
	page.Press("Enter", 13)
	for _, want := range texts {
		m.await("a page with "+want, func() string {
			text := page.Eval("document.readyState === 'complete' && !document.getAnimations().length ? document.body.innerText : ''")
			return lacks(strings.Contains(text, want), text+".")
		})
	}
}

// In the browser alone, an administrator sets up nginx, changes its monitor, undoes that, and finds the cause of an outage.
func TestConsoleSetsUpAService(t *testing.T) {
	t.Parallel()
	long(t)
	if _, err := os.Stat("/usr/sbin/nginx"); err != nil {
		t.Skip("nginx is not installed")
	}
	n1, n2 := shopOnTwoNodes(t)
	together([]*machine{n1, n2}, func(m *machine) { m.shell("systemctl disable --now nginx") })
	n1.shell("systemd-run --unit console -p StandardOutput=file:/run/console clmgr console PORT=8400")
	var address []string
	n1.await("the console prints its address", func() string {
		out, _ := n1.try("cat", "/run/console")
		address = consoleAddress.FindStringSubmatch(out)
		return lacks(address != nil, out+".")
	})
	page := chromium.Open(t, *pictures)
	page.Load("http://" + forward(t, n1.hw.Init(), "127.0.0.1:8400") + address[1])
	page.Until("document.querySelector('#groups a')")
	page.Views("real-first")

	n1.follow(page, "Set up", "Earlier definitions")
	page.Views("real-setup")
	n1.follow(page, "Add service", "more fields")
	page.Until(`document.querySelector('#l-AGENT option[value="systemd:nginx"]') && document.querySelector('#l-NETWORK option')`)
	page.Fill("NAME", "web")
	page.Fill("ADDRESS", "10.78.1.101")
	page.Fill("AGENT", "systemd:ngnix")
	page.Fill("PORT", "80")
	n1.enter(page, "has a mistake", "ngnix.service is not installed")
	page.Until("document.activeElement.name === 'AGENT'")
	page.Views("real-refused")
	page.Fill("AGENT", "systemd:nginx")
	n1.enter(page, "no service stops", "clmgr add resource_group web ADDRESS=10.78.1.101 AGENT=systemd:nginx PORT=80")
	page.Views("real-plan")
	n1.follow(page, "Make this change", "Done", "web is defined and active")
	page.Views("real-done")
	n2.ends("0", "curl -sI http://10.78.1.101/", "200 OK")

	n1.follow(page, "web", "Stop web")
	page.Views("real-group")
	n1.follow(page, "Change web_port", "MONITORINTERVAL")
	page.Fill("MONITORINTERVAL", "77")
	n1.enter(page, "→ 77")
	n1.follow(page, "Make this change", "Done")
	n2.ends("0", "clmgr query application_monitor web_port", `MONITORINTERVAL="77"`)
	n1.follow(page, "Go back to an earlier", "Earlier definitions")
	n1.follow(page, "Go back to it", "Show what would change")
	n1.follow(page, "Show what would change", "77 →")
	n1.follow(page, "Make this change", "Done")
	n2.ends("1", "clmgr query application_monitor web_port | grep 'INTERVAL=.77'")

	holder := map[bool]*machine{true: n1, false: n2}[strings.Contains(n1.shell("clmgr -a CURRENT_NODE query resource_group web"), "node1")]
	holder.shell("systemctl kill -s KILL nginx")
	n1.await("the outage is over", func() string {
		out, _ := n1.try("clmgr", "explain", "outage", "web")
		return lacks(strings.Contains(out, "That ended"), out+".")
	})
	n1.follow(page, "Availability", "Explain the longest")
	page.Views("real-availability")
	n1.follow(page, "Explain the longest", "web did not serve for", "Cause", "restarted its application")
	page.Views("real-outage")
	n1.follow(page, "Timeline", "outage for")
	page.Views("real-timeline")
	n1.follow(page, "What if", "If node2 fails")
	page.Views("real-whatif")
	n1.follow(page, "Events", "Older events")
	page.Views("real-events")
}
