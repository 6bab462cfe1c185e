//go:build linux

package e2e

import (
	"context"
	"crypto/tls"
	"flag"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
	"github.com/holdfast-ha/holdfast/test/chromium"
)

var (
	pictures  = flag.String("pictures", "", "the tests of the console: a directory for pictures of the pages")
	loginLink = regexp.MustCompile(`https://\S+`)
)

// forward forwards a local port to an address in the network of a process, and returns the port's address.
func forward(t testing.TB, pid int, address string) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	var work sync.WaitGroup
	t.Cleanup(func() { _ = l.Close(); work.Wait() })
	work.Go(func() {
		for outer, err := l.Accept(); err == nil; outer, err = l.Accept() {
			var inner net.Conn
			if inNetworkOf(pid, func() (err error) { inner, err = net.Dial("tcp", address); return err }) != nil {
				_ = outer.Close()
				continue
			}
			context.AfterFunc(t.Context(), func() { _ = outer.Close() })
			work.Go(func() { _, _ = io.Copy(inner, outer); _ = inner.Close() })
			work.Go(func() { _, _ = io.Copy(outer, inner); _ = outer.Close() })
		}
	})
	return l.Addr().String()
}

// sharedConsole runs a shared console on a node as the user nobody until the lab stops, and returns its URL.
func (w *world) sharedConsole(node string) string {
	w.t.Helper()
	st, err := w.Lab.Status(w.ctx())
	check(w.t, err)
	url := "https://" + forward(w.t, st.Nodes[slices.IndexFunc(st.Nodes, func(n lab.NodeStatus) bool { return n.Name == node })].PID, "127.0.0.1:8443")
	check(w.t, os.Mkdir(w.SharedPath("web"), 0o700))
	w.clmgr(node, "add", "client", "web", "ROLE=console", "URL="+url, "FILE=/shared/web/access.json")
	cert, key := selfMade(w.t, "")
	check(w.t, os.WriteFile(w.SharedPath("web/site.pem"), []byte(cert+key), 0o600))
	w.must(node, "sh", "-c", `chown -R 65534 /shared/web && cd /shared/web &&
		setsid -f setpriv --reuid=65534 --regid=65534 --clear-groups \
		clmgr console access.json LISTEN=127.0.0.1:8443 CERTIFICATE=site.pem KEY=site.pem >log 2>&1 </dev/null`)
	w.await("the console listens", func() string {
		out := w.must(node, "cat", "/shared/web/log")
		return lacks(strings.Contains(out, "listens on"), out)
	})
	return url
}

// phone returns a browser without JavaScript. Each call makes one request, and fails the test if the page lacks a text.
func phone(t *testing.T) func(method, url, form, want string) {
	t.Helper()
	jar, err := cookiejar.New(nil)
	check(t, err)
	c := &http.Client{Jar: jar, Timeout: patience, Transport: &http.Transport{DisableKeepAlives: true,
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true, MaxVersion: tls.VersionTLS12}}}
	return func(method, url, form, want string) {
		t.Helper()
		req, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(form))
		check(t, err)
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		res, err := c.Do(req)
		check(t, err)
		defer res.Body.Close()
		text, err := io.ReadAll(res.Body)
		if err != nil || !strings.Contains(string(text), want) {
			t.Errorf("%s %s: %s, %v, without %q:\n%s", method, url, res.Status, err, want, text)
		}
	}
}

// People log in with single-use links, and act under their own names and roles. A login survives the loss of the node
// that the console uses, and its page closes when the login is deleted. The console can do nothing on its own.
func TestSharedConsole(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("only root can run the console as another user")
	}
	t.Parallel()
	w := begin(t, setup{fence: true, noAutoBoot: true})
	from := w.online(group)
	to := w.other(from)
	w.refused("node1", 1, []string{"no shared console"}, "add", "login", "alice", "ROLE=operate")
	url := w.sharedConsole("node3")
	w.refused("node3", 1, []string{`only has the role "console"`},
		"--access", "/shared/web/access.json", "query", "node")

	link := loginLink.FindString(w.clmgr("node3", "add", "login", "vera", "ROLE=view"))
	vera, other := phone(t), phone(t)
	other("GET", link, "", "Log in") // as a messaging app does for its preview
	vera("GET", link, "", "Log in")
	vera("POST", link, "", group)
	vera("POST", link, "", group) // a second tap
	other("POST", link, "", "This link does not work")
	other("GET", url+"/1/", "", "You are not logged in")
	vera("GET", url+"/1/what-if", "", "runs on node")

	page := chromium.Open(t, *pictures)
	page.Call("Security.setIgnoreCertificateErrors", map[string]any{"ignore": true}, nil)
	page.Size(360, 640)
	page.Load(loginLink.FindString(w.clmgr("node2", "add", "login", "alice", "ROLE=operate", "TTL=12h")))
	page.Ready("form button")
	page.Fits("the page of a link")
	page.Picture("login")
	page.DoubleClick("form button")
	page.Until("document.querySelector('#groups a')")
	move := url + "/1/do?op=move&n=" + group + "&to=" + to
	page.Load(move)
	page.Ready("form button")
	vera("POST", move, "id="+page.Eval("document.querySelector('[name=id]').value"), "needs the role operate")
	page.DoubleClick("form button")
	w.onlineOn(group, to)
	page.Until("document.querySelector('h1')?.innerText === 'Done'")
	if out := w.clmgr("node3", "query", "audit", "USER=login:alice"); strings.Count(out, "move "+group) != 1 {
		t.Errorf("the audit log does not have one move by alice:\n%s", out)
	}
	w.expect("the list", w.run("node3", "clmgr", "query", "client", "alice"), 0, `LOGIN="used"`)

	pages := &tour{Window: page, w: w, home: url + "/1/"}
	pages.visit("group?n="+group, "shared-group", "MOUNT_POINT", "on record")
	pages.visit("availability", "shared-availability", "Time without service", "alice, until")
	pages.visit("group?n="+group, "shared-choices", "Move "+group+" to "+from)
	pages.visit("protection", "shared-protection", "None are defined", "To verify now")

	page.Load(url)
	page.Until("document.querySelector('#nodes')")
	check(t, w.Crash(w.ctx(), "node1"))
	crashed := time.Now()
	w.await("the page shows the crash", func() string {
		text := page.Eval("document.body.innerText")
		return lacks(strings.Contains(text, "2 of 3 nodes up"), text)
	})
	t.Logf("the crash of the node that was asked is on the page after %v", time.Since(crashed))
	page.Picture("shared")
	page.Well()
	w.elsewhere("node1")
	w.clmgr("node3", "delete", "login", "alice")
	page.Until("document.querySelector('h1')?.innerText === 'You are not logged in'")
	vera("GET", url+"/1/", "", "Log out")
	vera("POST", url+"/logout", "", "You are logged out")
	vera("GET", url+"/1/", "", "You are not logged in")
	if out := w.clmgr("node3", "query", "client"); strings.Contains(out, "vera") {
		t.Errorf("the cluster still has the login:\n%s", out)
	}
}

// An administrator follows docs/tasks/console.md with the packages and systemd, and a browser trusts the
// certificate. A login outlives a restart of the console.
func TestSharedConsoleGuide(t *testing.T) {
	long(t)
	t.Parallel()
	_, file := page(t)
	file = regexp.MustCompile(`(?m)^nodes: .*`).
		ReplaceAllString(file, "nodes: [{name: node1, addresses: {lan: 10.78.1.1/24}}]")
	m := founded(t, 1, strings.Replace(file, "[node1, node2, node3]", "[node1]", 1))[0]
	if _, err := m.try("systemctl", "is-enabled", "holdfast-console"); err == nil {
		t.Error("the console is on by default")
	}
	needPrograms(t, "certutil", "openssl")
	m.shell(`cd /root && new='openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 30' &&
		$new -keyout ca.key -out ca.pem -subj /CN=Example && $new -CA ca.pem -CAkey ca.key -keyout key.pem -out certificate.pem -subj /CN=ha.example.com \
			-addext subjectAltName=DNS:ha.example.com -addext basicConstraints=CA:FALSE -addext extendedKeyUsage=serverAuth`)
	var out string
	for _, step := range stepBlock.FindAllStringSubmatch(readGuide(t, "docs/tasks/console.md").text, -1) {
		out = m.must("sh", "-ec", "cd /root\n"+step[1])
	}
	listens := func() {
		m.await("the console listens", func() string {
			text, err := m.try("curl", "-sSk", "https://"+m.address()+":8443/")
			return lacks(err == nil, text+".")
		})
	}
	listens()
	page := chromium.OpenSite(t, "ha.example.com:8443", forward(t, m.hw.Init(), m.address()+":8443"), m.must("cat", "/root/ca.pem"))
	page.Load(loginLink.FindString(out))
	page.Ready("form button")
	page.DoubleClick("form button")
	page.Until("isSecureContext && document.querySelector('#groups')?.innerText.includes('shop_rg') && document.querySelector('nav').innerText.includes('alice, until')")
	m.must("systemctl", "stop", "holdfast-console")
	page.Until("document.title.startsWith('? No news')")
	m.must("systemctl", "start", "holdfast-console")
	listens()
	page.Until("document.getElementById('lost').hidden && !document.title.startsWith('?')")
}
