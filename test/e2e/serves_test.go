//go:build linux

package e2e

import (
	"fmt"
	"strings"
	"testing"
)

// tierScript starts or stops a server on the address $2. It listens after $3 seconds, and answers only if the URL $4 does.
const tierScript = `#!/bin/sh
case $1 in
start) setsid /usr/bin/python3 /etc/holdfast/tier.py "$2" "$3" $4 </dev/null >/dev/null 2>&1 & echo $! >"/run/tier.$2" ;;
stop) [ ! -e "/run/tier.$2" ] || kill "$(cat "/run/tier.$2")"; rm -f "/run/tier.$2" ;;
esac
`

const tierServer = `import http.server, sys, time, urllib.request
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        try:
            for url in sys.argv[3:]:
                urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=5)
            self.send_response(200)
        except OSError:
            self.send_response(502)
        self.end_headers()
http.server.HTTPServer.server_bind = http.server.socketserver.TCPServer.server_bind # which asks no name server
time.sleep(float(sys.argv[2]))
http.server.ThreadingHTTPServer((sys.argv[1], 8080), Handler).serve_forever()
`

// The middle one of three tiers listens 8 s after its start.
func TestClientsGetAnswersOnceCheckEndsWithZero(t *testing.T) {
	t.Parallel()
	long(t)
	w := begin(t, setup{nodes: 5, fence: true, body: "resource_groups:\n  - {name: idle, nodes: [node1, node2, node3]}\n",
		share: map[string]string{"tier": tierScript, "tier.py": tierServer}})
	for _, node := range w.up() {
		w.must(node, "install", "/shared/tier", "/shared/tier.py", "/etc/holdfast")
	}
	answers := func(after string) {
		t.Helper()
		if r := w.run("client", "curl", "-sS", "--noproxy", "*", "-m", "10", "-w", "%{http_code}", "http://10.77.1.113:8080/"); r.Stdout != "200" {
			t.Fatalf("after %s, a client of the front gets %q %s", after, r.Stdout, r.Stderr)
		}
	}
	behind := ""
	for i, name := range []string{"db", "app", "web"} {
		address := fmt.Sprint("10.77.1.11", i+1)
		w.clmgr("node1", "add", "resource_group", name, "NODES=node1,node2,node3", "ADDRESS="+address, "PORT=8080",
			strings.TrimSpace(fmt.Sprint("START=/etc/holdfast/tier start ", address, " ", 8*(i%2), " ", behind)), "STOP=/etc/holdfast/tier stop "+address)
		behind = "http://" + address + ":8080/"
	}
	answers("add")
	w.clmgr("node1", "add", "dependency", "PARENT=db", "CHILD=app")
	w.clmgr("node1", "add", "dependency", "PARENT=app", "CHILD=web")
	w.clmgr("node1", "move", "resource_group", "db", "NODE=node2", "CHILDREN=restart")
	answers("a move")

	check := func() (int, string) {
		r := w.run("node3", "clmgr", "check", "resource_group", "web")
		return r.Code, r.Stdout
	}
	recovers := func(from string) {
		t.Helper()
		w.await("check is critical after "+from, func() string {
			if code, said := check(); code != 2 {
				return said
			}
			return ""
		})
		w.await("check ends with 0 after "+from, func() string {
			if code, said := check(); code != 0 {
				return said
			}
			return ""
		})
		answers(from)
	}
	w.must(w.online("app"), "sh", "-c", "kill -KILL $(cat /run/tier.10.77.1.112)")
	recovers("a crash of the application")
	if err := w.Crash(w.ctx(), "node2"); err != nil {
		t.Fatal(err)
	}
	recovers("a crash of the node")
}
