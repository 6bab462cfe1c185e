package shipped

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/check/drift/assistant"
)

// The log of a real Redis was deleted or turned off after "All is well", and the next start lost confirmed writes.
func TestRedis(t *testing.T) {
	s := newServer(t, "/usr/bin/redis-server")
	for s.port = 6400; s.port < clusterBus; s.port++ { // the assistant spares higher ports
		if l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", s.port)); err == nil {
			l.Close()
			break
		}
	}
	s.order.Files, s.order.Addresses[0] = []string{s.dir + "/r.conf"}, netip.AddrPortFrom(s.order.Addresses[0].Addr(), s.port)
	s.sh(`printf "appendonly yes\nbind 127.0.0.1\nport $PORT\nunixsocket $DIR/s\n" >r.conf; cd data; redis-server ../r.conf >../log 2>&1 &`)
	s.expect("", drift.Service, quiet)
	s.unchanged(`printf "logfile $DIR/new.log\npidfile $DIR/new.pid\ndbfilename new.rdb\n" >>r.conf`)
	for _, step := range [][2]string{
		{"r set a b", quiet},
		{"r bgrewriteaof", quiet},
		{"find data -name '*.aof' -delete", ".aof: " + stillWritten},
		{"r bgrewriteaof", quiet},
		{"r config set appendonly no", "/appendonly.aof: is not being written"},
		{"r config set appendonly yes", quiet},
		{"r config set requirepass x", quiet},
		{"r -a x config set maxclients 1; cd data; redis-cli -s ../s -a x blpop none 0 >/dev/null 2>&1 & true", "answers: ERR max number of clients"},
	} {
		s.expect(`r() { redis-cli -s s "$@"; }
			for i in $(seq 600); do r info persistence 2>&1 | grep -cE '^(loading|aof_rewrite_(in_progress|scheduled)):0|NOAUTH' | grep -q '[13]' && break; sleep 0.1; done
			`+step[0], drift.Service, step[1])
	}
}

func TestRedisSettings(t *testing.T) {
	const safe, log = "appendonly no\ndir DIR/data\nappendonly yes\nappendfsync always\n", "/data/appendonlydir/appendonly.aof"
	for _, c := range []struct{ text, included, options, open, want string }{
		{text: safe, open: log + ".1.incr.aof"},
		{text: safe, open: "/data/appendonly.aof"},
		{text: safe, want: "start_loses_data/log: " + log},
		{text: safe + "appenddirname new", open: log + ".1.incr.aof", want: "start_loses_data/log: /data/new/appendonly.aof"},
		{text: safe + "SLAVEOF old 6379", want: "start_loses_data/copy: replicaof in /r.conf"},
		{text: safe + "replicaof old 6379\nreplicaof NO ONE", open: log + ".1"},
		{text: safe + "include DIR/a*.conf", included: "replicaof old 1", want: "start_loses_data/copy: replicaof in /a.conf"},
		{text: "include DIR/a.conf\n" + safe, included: "appendonly no", open: log + ".1"},
		{text: "appendonly yes", open: log + ".1", want: "commits_unflushed/appendfsync: /r.conf: leaves appendfsync at everysec\n"},
		{text: "appendonly no", want: "commits_unflushed/appendonly: /r.conf: does not set appendonly to yes\n"},
		{text: "appendonly no\nsave \"\""},
		{text: "appendonly no", options: "--appendonly yes --requirepass x --appendfsync always", open: log + ".1"},
		{text: "appendonly no", options: "--save  --daemonize no"},
		{text: safe, options: "--replicaof old 6379", want: "start_loses_data/copy: replicaof in its command line"},
	} {
		dir := resolved(t.TempDir())
		for name, text := range map[string]string{"/r.conf": c.text, "/a.conf": c.included} {
			if err := os.WriteFile(dir+name, []byte(strings.ReplaceAll(text, "DIR", dir)+"\n"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		var out strings.Builder
		r := &run{ctx: t.Context(), out: &out, Files: []string{dir + "/a.conf", dir + "/r.conf"}, Open: []string{dir + c.open},
			Server: drift.Runner{Program: "/redis-server", Directory: dir + "/data"}, CommandLine: "/redis-server r.conf " + c.options,
			MountPoints: []string{dir + "/data"}}
		redisSettings(r)
		redisService(r)
		if got := strings.ReplaceAll(out.String(), dir, ""); !strings.Contains(got, c.want) || (c.want == "") != (r.status == assistant.OK) {
			t.Errorf("%q: %s", c.text, got)
		}
	}
}

// A unit's variable set appendfsync to always, and the warning quoted the file.
func TestRedisWithHiddenOptionsIsNotJudgedByItsFile(t *testing.T) {
	dir := resolved(t.TempDir())
	if err := os.WriteFile(dir+"/r.conf", []byte("appendonly yes\nappendfsync no\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		line, mentioned string
		known           bool
	}{
		{line: "/redis-server r.conf $ROPT"},
		{line: "/redis-server r.conf --daemonize no $ROPT"},
		{line: "/redis-server r.conf --appendfsync ${HOW}"},
		{line: "/redis-server r.conf --${NAME} always"},
		{line: "/redis-server r.conf --requirepass ${WORD}", known: true},
		{line: "/opt/wrapper", mentioned: "appendfsync"},
		{mentioned: "appendonly"},
		{mentioned: "daemonize", known: true},
	} {
		var out strings.Builder
		r := &run{ctx: t.Context(), out: &out, Files: []string{dir + "/r.conf"}, CommandLine: c.line, Mentioned: []string{c.mentioned},
			Server: drift.Runner{Program: "/redis-server", Directory: dir}, MountPoints: []string{dir}}
		redisSettings(r)
		redisService(r)
		if (r.status == assistant.Warning) != c.known || strings.Contains(out.String(), assistant.UnknownWord+": ") == c.known {
			t.Errorf("%+v: %s", c, &out)
		}
	}
}
