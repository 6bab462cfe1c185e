//go:build linux

package e2e

import (
	"archive/tar"
	"compress/gzip"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"errors"
	"io"
	"math/big"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
)

// A machine outside the cluster can use a certificate that the cluster has issued for it. It can do what its role
// allows, even when a node is down, and its actions are recorded under its name. Deleted, expired, foreign and node
// certificates are refused and counted.
func TestWorkstation(t *testing.T) {
	t.Parallel()
	w := begin(t, setup{nodes: 3, fence: true, noAutoBoot: true})
	w.nodesAre("NORMAL")
	tool := func(file, name string, args ...string) lab.Result {
		t.Helper()
		argv := append([]string{"env", "HOLDFAST_ACCESS=" + w.SharedPath(file), "HOME=/nonexistent", filepath.Join(*binDir, name)}, args...)
		r, err := w.Lab.Run(w.ctx(), lab.ClientNode, argv...)
		check(t, err)
		return r
	}
	clmgr := func(file string, args ...string) lab.Result { t.Helper(); return tool(file, "clmgr", args...) }
	w.expect("made", w.run("node1", "clmgr", "add", "client", "alice", "ROLE=admin", "FILE=/shared/alice.json"), 0, "client alice has the role admin until")
	w.clmgr("node2", "add", "client", "otto", "ROLE=operate", "TTL=2d", "FILE=/shared/otto.json")
	w.clmgr("node3", "add", "client", "vera", "ROLE=view", "FILE=/shared/vera.json")
	w.clmgr("node3", "add", "client", "eve", "ROLE=view", "TTL=3", "FILE=/shared/eve.json")
	w.refused("node1", 1, []string{"client alice has a certificate"}, "add", "client", "alice", "ROLE=view", "FILE=/shared/again.json")
	if _, err := os.Stat(w.SharedPath("again.json")); err == nil {
		t.Error("a file is left by a client that was not made")
	}
	if fi, err := os.Stat(w.SharedPath("alice.json")); err != nil || fi.Mode().Perm() != 0o600 {
		t.Errorf("%v, %v", fi.Mode(), err)
	}

	w.expect("clRGinfo", tool("vera.json", "clRGinfo"), 0, group, "ONLINE")
	w.expect("clstat", tool("vera.json", "clstat", "-o"), 0, group)
	w.expect("a node by its name", clmgr("vera.json", "--connect", "node3", "-a", "NAME", "query", "cluster"), 0, "e2e")
	w.expect("an address", clmgr("vera.json", "--connect", "10.77.1.2:6191", "query", "node"), 0, "node1", "node2", "node3")
	w.expect("a viewer", clmgr("vera.json", "move", "resource_group", group, "NODE=node2"), 1, `client:vera only has the role "view"`)
	w.expect("an operator", clmgr("otto.json", "modify", "cluster", "FREE_COMMANDS=yes"), 1, `client:otto only has the role "operate"`)
	w.expect("an operator moves", clmgr("otto.json", "move", "resource_group", group, "NODE=node2"), 0, group+" is ONLINE on node2")
	w.expect("an administrator", clmgr("alice.json", "modify", "resource_group", group, "PRIORITY=5"), 0)
	w.expect("this machine is no node", clmgr("alice.json", "-f", "delete", "cluster"), 1, "works only on the node itself")
	w.expect("nor has it logs", clmgr("alice.json", "view", "log", "cluster.log"), 1, "works only on the node itself")
	w.expect("nor locks", clmgr("alice.json", "lock", "run", "x", "--", "true"), 125, "works only on the node itself")
	w.await("the record names the certificate", func() string {
		out := w.clmgr("node3", "query", "audit", "USER=client:otto")
		return lacks(strings.Contains(out, "move app_rg on node2: done at") && strings.Contains(out, "CN=otto,OU=operate") && strings.Contains(out, "from 10.77.1."), out)
	})

	t.Run("Prometheus", func(t *testing.T) { // as in docs/tasks/monitoring.md, with curl in place of Prometheus
		w.expect("made", w.run("node1", "clmgr", "add", "client", "prometheus", "ROLE=view", "FILE=/shared/shop.pem"), 0, "for Prometheus, curl and other programs")
		curl := func(file, path string) lab.Result {
			t.Helper()
			r, err := w.Lab.Run(w.ctx(), lab.ClientNode, "curl", "--silent", "--show-error", "--max-time", "10", "--cert", w.SharedPath(file), "--key", w.SharedPath(file),
				"--cacert", w.SharedPath("shop.pem"), "--connect-to", "holdfast:6191:10.77.1.2:6191", "https://holdfast:6191"+path)
			check(t, err)
			return r
		}
		w.expect("its metrics", curl("shop.pem", "/v1/metrics"), 0, `holdfast_cluster_info{cluster="e2e"`, `holdfast_node_up{node="node3"} 1`)
		w.expect("no more than its role", curl("shop.pem", "/v1/state"), 0, `"forbidden"`)
		w.clmgr("node1", "delete", "client", "prometheus")
		w.await("the deleted one is not let in", func() string {
			r := curl("shop.pem", "/v1/metrics")
			return lacks(r.Code != 0 && r.Stdout == "", r.Stdout)
		})
	})

	t.Run("others' certificates", func(t *testing.T) {
		var a client.Access
		text, err := os.ReadFile(w.SharedPath("alice.json"))
		check(t, err)
		check(t, json.Unmarshal(text, &a))
		write := func(name string, change func(*client.Access)) string {
			b := a
			b.Nodes = slices.Clone(a.Nodes)
			change(&b)
			text, err := json.Marshal(b)
			check(t, err)
			check(t, os.WriteFile(w.SharedPath(name), text, 0o600))
			return name
		}
		node := write("node.json", func(b *client.Access) {
			b.Certificate = w.must("node2", "cat", "/var/lib/holdfast/identity/node.pem")
			b.Key = w.must("node2", "cat", "/var/lib/holdfast/identity/node-key.pem")
		})
		w.expect("a node's", clmgr(node, "query", "cluster"), 1, "the cluster refuses this certificate")
		foreign := write("foreign.json", func(b *client.Access) { b.Certificate, b.Key = selfMade(t, "holdfast-client://"+a.UUID+"/alice") })
		w.expect("a foreign CA's", clmgr(foreign, "query", "cluster"), 1, "the cluster refuses this certificate")
		other := write("other.json", func(b *client.Access) { b.CA, _ = selfMade(t, "") })
		w.expect("a CA that is not the cluster's", clmgr(other, "query", "cluster"), 1, "is not trusted", "does not belong to cluster e2e")
		swapped := write("swapped.json", func(b *client.Access) {
			b.Nodes[0].Addresses, b.Nodes[1].Addresses = b.Nodes[1].Addresses, b.Nodes[0].Addresses
		})
		w.expect("another node", clmgr(swapped, "--connect", "node1", "query", "cluster"), 1, "node node2 answers at the address of node node1")
		without := write("without.json", func(b *client.Access) { b.Nodes = b.Nodes[:1] })
		w.expect("no member", clmgr(without, "--connect", "10.77.1.2", "query", "cluster"), 1, "the access file does not list node node2")
		check(t, os.Chmod(w.SharedPath(foreign), 0o644))
		w.expect("a file that others may read", clmgr(foreign, "query", "cluster"), 1, "chmod 600")
	})

	w.expect("deleted", clmgr("alice.json", "delete", "client", "vera"), 0, "the certificate of vera is revoked")
	w.await("no node lets the deleted one in", func() string {
		for _, n := range w.nodes {
			if r := clmgr("vera.json", "--connect", n, "query", "cluster"); r.Code != 1 || !strings.Contains(r.Stderr, "the cluster refuses this certificate") {
				return n + ": " + r.Stdout + r.Stderr
			}
		}
		return ""
	})
	w.await("the expired one is not let in", func() string {
		r := clmgr("eve.json", "query", "cluster")
		return lacks(r.Code == 1 && strings.Contains(r.Stderr, "expired at"), r.Stdout+r.Stderr)
	})
	if refused := w.metric("node1", `holdfast_refused_connections_total{reason="client"}`); refused < 2 { // the node's, and vera's
		t.Errorf("%v refused connections of clients are counted", refused)
	}
	if refused := w.metric("node1", `holdfast_refused_connections_total{reason="unknown"}`); refused < 1 {
		t.Errorf("%v refused connections of strangers are counted", refused)
	}
	w.expect("listed", w.run("node3", "clmgr", "-v", "query", "client"), 0, `NAME="alice"`, `ROLE="admin"`, `BY="root`, `LAST_USE="2`, `NAME="eve"`, `STATE="EXPIRED"`)
	if out := w.clmgr("node3", "query", "client"); out != "alice\neve\notto\n" {
		t.Errorf("the clients: %q", out)
	}
	w.clmgr("node1", "modify", "fence_device", "power", "PARAMS=passwd:Gr33nH0rse")
	secrets := w.plantSecrets("node2")
	check(t, w.Crash(w.ctx(), "node1"))
	w.await("another node answers", func() string {
		r := clmgr("otto.json", "query", "node")
		return lacks(r.Code == 0 && strings.Contains(r.Stdout, "node1"), r.Stdout+r.Stderr)
	})
	w.nodesAre("DEAD", "node1")
	dir := t.TempDir()
	w.expect("an operator", clmgr("otto.json", "manage", "logs", "collect", "DIRECTORY="+dir), 1, `"admin"`)
	w.expect("the logs", clmgr("alice.json", "manage", "logs", "collect", "DIRECTORY="+dir), 1, "does not contain the logs of 1 of 3 nodes", "node1: ", "node2: ", "node3: ")
	list, err := filepath.Glob(filepath.Join(dir, "*"))
	check(t, err)
	if len(list) != 1 { // the operator has created none
		t.Fatalf("archives: %v", list)
	}
	collected(t, list[0], secrets)
}

// plantSecrets writes secrets that must never leave a node into its logs, and returns them along with all nodes' keys.
func (w *world) plantSecrets(node string) []string {
	w.t.Helper()
	token := w.clmgr(node, "add", "token", "node3")
	secrets := []string{"Gr33nH0rse", "Tr0ub4dor", strings.TrimSpace(token[strings.Index(token, "TOKEN=")+len("TOKEN="):])}
	for _, n := range w.nodes {
		for _, file := range []string{"ca-key.pem", "node-key.pem", "gossip.key"} {
			for line := range strings.Lines(w.must(n, "cat", "/var/lib/holdfast/identity/"+file)) {
				if line = strings.TrimSpace(line); !strings.HasPrefix(line, "-----") {
					secrets = append(secrets, line)
				}
			}
		}
	}
	text := "fence_x --password Tr0ub4dor\nthe device wants Gr33nH0rse\ntoken " + secrets[2] + "\n" + w.must(node, "cat", "/var/lib/holdfast/identity/node-key.pem") +
		w.must(node, "cat", "/var/lib/holdfast/identity/gossip.key") + "the last line\n"
	w.must(node, "sh", "-c", `printf %s "$1" >> /var/log/holdfast/log/planted.log`, "sh", text)
	return secrets
}

// collected checks that a log archive has the required files and none of the secrets.
func collected(t *testing.T, path string, secrets []string) {
	t.Helper()
	f, err := os.Open(path)
	check(t, err)
	defer f.Close()
	z, err := gzip.NewReader(f)
	check(t, err)
	files := map[string]string{}
	for r := tar.NewReader(z); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		check(t, err)
		text, err := io.ReadAll(r)
		check(t, err)
		_, name, _ := strings.Cut(h.Name, "/")
		files[name] = string(text)
	}
	for name, text := range files {
		for _, s := range secrets {
			if strings.Contains(text, s) {
				t.Errorf("%s has the secret %.12q...", name, s)
			}
		}
	}
	for name, want := range map[string]string{
		"SUMMARY.json": `"collected": false`, "node2/INDEX.json": `"node": "node2"`, "node3/state/definition.yaml": "passwd: ", "node2/state/state.json": `"format":`,
		"node3/state/raft.json": `"servers"`, "node2/state/gossip.json": "net1", "node3/state/events.json": "node_dead", "node2/state/status.json": `"nodes"`,
		"node2/metrics.txt": "holdfast_refused_connections_total", "node3/system/meminfo": "MemTotal", "node2/logs/log/planted.log": "the last line",
		"node3/logs/adm/audit.log": "POST /v1/", "node2/logs/adm/cluster.log": "node_down", "node3/state/facts.json": `"`, "node2/node.yaml": "state_dir", "node3/stacks.txt": "goroutine",
	} {
		if !strings.Contains(files[name], want) {
			t.Errorf("%s lacks %q: %.200q", name, want, files[name])
		}
	}
	t.Logf("%d files, %d secrets looked for", len(files), len(secrets))
}

// selfMade returns a self-signed certificate and its key, as PEM.
func selfMade(t testing.TB, name string) (cert, key string) {
	t.Helper()
	k, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	check(t, err)
	tmpl := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "alice", SerialNumber: "9"}, NotBefore: time.Now().Add(-time.Hour),
		NotAfter: time.Now().Add(time.Hour), ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}, IsCA: name == "", BasicConstraintsValid: true}
	if name != "" {
		u, err := url.Parse(name)
		check(t, err)
		tmpl.URIs = []*url.URL{u}
	}
	der, err := x509.CreateCertificate(rand.Reader, tmpl, tmpl, k.Public(), k)
	check(t, err)
	pk, err := x509.MarshalPKCS8PrivateKey(k)
	check(t, err)
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})), string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: pk}))
}
