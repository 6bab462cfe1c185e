//go:build linux

package e2e

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
	"github.com/holdfast-ha/holdfast/test/pgclient"
)

// clientsEnv makes this program act as several clients that each wait on a connection or, with "serve", as a server
// that never answers.
const clientsEnv = "HOLDFAST_TEST_CLIENTS"

const (
	plainService = "10.77.1.101" // with RESET_CONNECTIONS=false
	strayPort    = "9000"        // of a server that the cluster does not manage
	manyClients  = 1000
)

// connectionsGroup has an application behind both addresses.
const connectionsGroup = `service_ips:
  - {name: app_svc, address: 10.77.1.100, network: net1}
  - {name: plain_svc, address: 10.77.1.101, network: net1, no_connection_reset: true}
  - {name: db_svc, address: 10.77.1.102, network: net1}
application_controllers:
  - {name: app, start_script: /holdfast/bin/cllab, start_args: [app, start, --data, /shared/data, --listen, ":8080"],
     stop_script: /holdfast/bin/cllab, stop_args: [app, stop, --data, /shared/data, --listen, ":8080"]}
  - {name: db, start_script: /bin/su, start_args: [postgres, -c, "BIN/pg_ctl -D /pgdata/db -l /pgdata/db/log -o '-k /tmp' -w start"],
     stop_script: /bin/su, stop_args: [postgres, -c, "BIN/pg_ctl -D /pgdata/db -m fast stop"]}
resource_groups:
  - {name: app_rg, nodes: [node1, node2, node3], startup: OHN, fallover: FNPN, fallback: NFB, service_ips: [app_svc, plain_svc], applications: [app]}
`

// databaseGroup is a database, if this machine has one.
const databaseGroup = `  - {name: db_rg, nodes: [node1, node2, node3], startup: OHN, fallover: FNPN, fallback: NFB, service_ips: [db_svc], file_systems: [db_fs], applications: [db]}
file_systems:
  - {name: db_fs, device: /shared/pg.img, mount_point: /pgdata, type: ext4, options: loop}
`

// Clients that wait for an answer get a reset when it can no longer come: after a crash from the node that takes the
// address over, and before a planned move from the node that gives it up. Clients of an address with
// RESET_CONNECTIONS=false keep waiting.
func TestOldConnectionsAreReset(t *testing.T) {
	t.Parallel()
	s := setup{fence: true, body: connectionsGroup}
	bins, _ := filepath.Glob("/usr/lib/postgresql/*/bin")
	if len(bins) > 0 {
		s.body = strings.ReplaceAll(connectionsGroup+databaseGroup, "BIN", bins[len(bins)-1])
		s.files = []string{databaseImage(t, bins[len(bins)-1])}
	}
	w := begin(t, s)
	from := w.online(group)
	query := make(chan lab.Result, 1)
	if len(bins) > 0 {
		w.onlineOn("db_rg", from)
		go func() {
			r, _ := w.Lab.Run(w.ctx(), lab.ClientNode, bins[len(bins)-1]+"/psql", "-h", "10.77.1.102", "-U", "postgres", "-c", "select pg_sleep(600)")
			query <- r
		}()
	}
	c := w.startClients(fmt.Sprintf("%s:8080*%d %s:8080*20", service, manyClients, plainService))
	time.Sleep(2 * time.Second)
	check(t, w.Crash(w.ctx(), from))
	to := w.elsewhere(from)
	c.ended(t, service+":8080", manyClients)
	back := w.gained(to)
	t.Logf("after the crash of %s: the address is on %s, then the first client is reset after %v, the last one after %v", from, to,
		c.first(service+":8080").Sub(back).Round(time.Millisecond), c.last(service+":8080").Sub(back).Round(time.Millisecond))
	if len(bins) > 0 {
		select {
		case r := <-query:
			t.Logf("psql: exit status %d: %s", r.Code, strings.TrimSpace(r.Stderr))
			if r.Code == 0 {
				t.Errorf("the query ended without an error: %s", r.Stdout)
			}
		case <-time.After(patience):
			t.Error("the database's client still waits")
		}
	}
	if n := w.metric(to, "holdfast_connections_reset_total"); n < manyClients {
		t.Errorf("%s counts %v connections that were reset", to, n)
	}

	next := w.other(from, to)
	w.strayServer(to)
	d := w.startClients(fmt.Sprintf("%s:8080*%d %s:%s*50 %s:%s*20", service, manyClients, service, strayPort, plainService, strayPort))
	w.clmgr(next, "move", "resource_group", group, "NODE="+next)
	d.ended(t, service+":8080", manyClients)
	d.ended(t, service+":"+strayPort, 50)
	t.Logf("after the move to %s: the last client of the application ended %v, that of a server which was not stopped %v after the address was there", next,
		d.last(service+":8080").Sub(w.gained(next)).Round(time.Millisecond), d.last(service+":"+strayPort).Sub(w.gained(next)).Round(time.Millisecond))
	time.Sleep(time.Second) // the last waiting client would have been reset by now
	if n, m := c.count(plainService+":8080"), d.count(plainService+":"+strayPort); n+m > 0 {
		t.Errorf("with RESET_CONNECTIONS=false %d clients ended after the crash, %d after the move", n, m)
	}
}

// gained returns when the node got the service address, as the watcher saw it.
func (w *world) gained(node string) (at time.Time) {
	w.t.Helper()
	for _, e := range w.holders() {
		if e.Event == "gained" && e.Node == node {
			at = e.Time
		}
	}
	if at.IsZero() {
		w.t.Fatalf("the watcher did not see %s on %s", service, node)
	}
	return at
}

// strayServer runs a server on a node that accepts connections and is not stopped with the group.
func (w *world) strayServer(node string) {
	w.t.Helper()
	ready := w.helper(node, "serve", func(string) {})
	<-ready
}

// helper runs this program on a node until the test ends. The channel is closed when the program reports that it is
// ready. All other output goes to line.
func (w *world) helper(node, order string, line func(string)) <-chan struct{} {
	w.t.Helper()
	exe, err := os.Executable()
	check(w.t, err)
	r, out, err := os.Pipe()
	check(w.t, err)
	ctx, cancel := context.WithCancel(context.Background())
	done, ready := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		_, _ = lab.Client{Dir: w.Dir}.Exec(ctx, node, []string{exe}, lab.ExecOptions{Stdout: out, Stderr: os.Stderr, Env: []string{clientsEnv + "=" + order}})
		out.Close()
	}()
	w.t.Cleanup(func() { cancel(); <-done })
	go func() {
		defer r.Close()
		once := sync.OnceFunc(func() { close(ready) })
		defer once()
		for s := bufio.NewScanner(r); s.Scan(); {
			if s.Text() == "ready" {
				once()
				continue
			}
			line(s.Text())
		}
	}()
	return ready
}

// waiters are clients in one process, each of which waits for an answer.
type waiters struct {
	mu   sync.Mutex
	ends map[string][]time.Time // by the address that they use, in order
}

// startClients starts clients, given as ADDRESS*NUMBER, and returns when all of them are waiting.
func (w *world) startClients(order string) *waiters {
	w.t.Helper()
	c := &waiters{ends: map[string][]time.Time{}}
	ready := w.helper(lab.ClientNode, order, func(line string) {
		address, at, _ := strings.Cut(line, " ")
		nano, err := strconv.ParseInt(at, 10, 64)
		if err != nil {
			return
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		c.ends[address] = append(c.ends[address], time.Unix(0, nano))
	})
	select {
	case <-ready:
	case <-time.After(patience):
		w.t.Fatal("the clients are not all connected")
	}
	for address, ends := range c.ends {
		w.t.Fatalf("%d clients of %s do not wait", len(ends), address)
	}
	return c
}

func (c *waiters) count(address string) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.ends[address])
}

func (c *waiters) first(address string) time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.ends[address][0]
}

func (c *waiters) last(address string) time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.ends[address][len(c.ends[address])-1]
}

// ended waits until all clients of an address have finished.
func (c *waiters) ended(t *testing.T, address string, want int) {
	t.Helper()
	for end := time.Now().Add(15 * time.Second); c.count(address) < want; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("%d of %d clients of %s still wait", want-c.count(address), want, address)
		}
	}
}

// wait is the main function of the client process.
func wait(order string) int {
	if order == "serve" {
		return accept()
	}
	if rest, ok := strings.CutPrefix(order, insertRows); ok {
		address, name, _ := strings.Cut(rest, " ")
		pgclient.Run(context.Background(), address, name, os.Stdout) // until it is killed
	}
	var all sync.WaitGroup
	for word := range strings.FieldsSeq(order) {
		address, number, _ := strings.Cut(word, "*")
		n, err := strconv.Atoi(number)
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		for range n {
			c, err := (&net.Dialer{KeepAlive: -1}).Dial("tcp", address) // otherwise Go's keepalive would notice after 15 seconds
			if err == nil && !strings.HasSuffix(address, ":"+strayPort) {
				_, err = io.WriteString(c, "hello\n")
				if err == nil {
					_, err = bufio.NewReader(c).ReadString('\n')
				}
			}
			if err != nil {
				fmt.Fprintln(os.Stderr, err)
				return 1
			}
			all.Go(func() {
				_, err := c.Read(make([]byte, 1))
				fmt.Printf("%s %d\n", address, time.Now().UnixNano())
				if !errors.Is(err, io.EOF) {
					_ = c.Close()
				}
			})
		}
	}
	fmt.Println("ready")
	all.Wait()
	return 0
}

// accept is a server that keeps its connections open and never answers.
func accept() int {
	l, err := net.Listen("tcp", ":"+strayPort)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	fmt.Println("ready")
	var kept []net.Conn
	for {
		c, err := l.Accept()
		if err != nil {
			return len(kept)
		}
		kept = append(kept, c)
	}
}
