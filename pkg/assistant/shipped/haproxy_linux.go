package shipped

import (
	"encoding/csv"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/assistant"
	"github.com/holdfast-ha/holdfast/pkg/cause"
)

var (
	statsSocket = regexp.MustCompile(`(?m)^\s*stats\s+socket\s+(?:unix@)?(/\S+)`)
	alert       = regexp.MustCompile(`(?m)^\[ALERT\][^:]*: (?:config : )?(.*)`)
)

// haproxyFiles returns what the server was given with -f: files or directories.
func (r *run) haproxyFiles() (paths []string) {
	words := r.arguments()
	for i := 1; i < len(words); i++ {
		if words[i-1] == "-f" && filepath.IsAbs(words[i]) {
			paths = append(paths, words[i])
		}
	}
	return paths
}

func haproxySettings(r *run) {
	args := []string{"-c"}
	for _, path := range r.haproxyFiles() {
		args = append(args, "-f", path)
		r.say(assistant.UsesWord, path)
	}
	if len(args) == 1 {
		r.say(assistant.UnknownWord, "its command line names no configuration by an absolute path")
		return
	}
	// The configuration may use the variables of its unit.
	for variable := range strings.SplitSeq(string(read(fmt.Sprintf("/proc/%d/environ", r.Server.PID), maxFile)), "\x00") {
		if name, value, ok := strings.Cut(variable, "="); ok && !strings.HasPrefix(name, "HAPROXY_M") && name != "NOTIFY_SOCKET" && !strings.HasPrefix(name, "LD_") {
			_ = os.Setenv(name, value) // it refuses only an empty name
		}
	}
	if _, complaint, _ := r.tool(r.Server.Program, args...); complaint != "" {
		if m := alert.FindStringSubmatch(complaint); m != nil {
			complaint = m[1]
		}
		r.warn(cause.StartInDoubt, "refused", "its configuration", "is refused by haproxy -c: "+firstLine(complaint))
	}
}

// haproxyService asks the statistics socket, if there is one. A connection to a port might be passed on to a database.
func haproxyService(r *run) {
	var socket []string
	for _, path := range r.haproxyFiles() {
		if socket == nil {
			socket = statsSocket.FindStringSubmatch(string(read(path, maxFile)))
		}
	}
	if socket == nil || !r.Clients {
		return
	}
	c, err := (&net.Dialer{Timeout: time.Second}).DialContext(r.ctx, "unix", socket[1])
	if err != nil {
		r.say(assistant.UnknownWord, err.Error())
		return
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(3 * time.Second)) // a socket has deadlines
	fmt.Fprintln(c, "show stat -1 3 -1")               // frontends and backends
	table := csv.NewReader(io.LimitReader(c, maxFile))
	table.FieldsPerRecord = -1
	rows, _ := table.ReadAll() // half an answer shows nothing
	const name, kind, status = 0, 1, 17
	states := map[string][]string{}
	for _, row := range rows {
		if len(row) > status && row[name] != "stats" {
			states[row[kind]] = append(states[row[kind]], row[status])
		}
	}
	if list := states["FRONTEND"]; len(list) > 0 && !slices.Contains(list, "OPEN") {
		r.warn(cause.ClientsRefused, "frontends", "each frontend", "is full or stopped")
	} else if list := states["BACKEND"]; len(list) > 0 && !slices.ContainsFunc(list, func(s string) bool { return s != "DOWN" }) {
		r.warn(cause.ClientsRefused, "backends", "no backend", "has a server that is up")
	}
}
