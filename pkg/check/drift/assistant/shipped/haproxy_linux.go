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

	"github.com/holdfast-ha/holdfast/pkg/check/drift/assistant"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

var (
	statsSocket = regexp.MustCompile(`(?m)^\s*stats\s+socket\s+(?:unix@)?(/\S+)`)
	alert       = regexp.MustCompile(`(?m)^\[ALERT\][^:]*: (?:config : )?(.*)`)
)

// haproxyOptions returns the server's configuration, as files or directories, and the options that change how it is read.
// It leaves out those that concern a running process, such as -sf, which would end it.
func (r *run) haproxyOptions() (paths, options []string) {
	r.dir = r.Server.Directory
	for words := r.arguments(); len(words) > 0; words = words[1:] {
		switch word := words[0]; {
		case word == "--":
			paths, words = append(paths, words[1:]...), words[len(words)-1:]
		case word == "-W", word == "-Ws":
			options = append(options, "-W")
		case slices.Contains([]string{"-dr", "-dG", "-dV", "-dW"}, word):
			options = append(options, word)
		case len(words) == 1:
		case word == "-f":
			paths, words = append(paths, words[1]), words[1:]
		case word == "-C" && filepath.IsAbs(words[1]):
			r.dir, words = words[1], words[1:]
		case slices.Contains([]string{"-L", "-m", "-n", "-N"}, word):
			options, words = append(options, word, words[1]), words[1:]
		}
	}
	for i, path := range paths {
		if !filepath.IsAbs(path) {
			if paths[i] = filepath.Join(r.dir, path); !exists(paths[i]) { // the server may have left that directory
				return nil, nil
			}
		}
	}
	return paths, options
}

func haproxySettings(r *run) {
	paths, options := r.haproxyOptions()
	if len(paths) == 0 {
		r.say(assistant.UnknownWord, "its command line names no configuration by an absolute path")
		return
	}
	args := append([]string{"-c"}, options...)
	for _, path := range paths {
		args = append(args, "-f", path)
		r.say(assistant.UsesWord, path)
	}
	for name, value := range r.variables() { // the configuration may use those of its unit
		if !strings.HasPrefix(name, "HAPROXY_M") && name != "NOTIFY_SOCKET" && !strings.HasPrefix(name, "LD_") {
			_ = os.Setenv(name, value) // it refuses only an empty name
		}
	}
	if _, complaint, _ := r.tool(r.Server.Program, args...); complaint != "" {
		if m := alert.FindStringSubmatch(complaint); m != nil {
			complaint = m[1]
		}
		r.warn(problem.StartInDoubt, "refused", "its configuration", "is refused by haproxy -c: "+firstLine(complaint))
	}
}

// haproxyService asks the statistics socket, if there is one. A connection to a port might be passed on to a database.
func haproxyService(r *run) {
	var socket []string
	paths, _ := r.haproxyOptions()
	for _, path := range paths {
		if socket == nil {
			socket = statsSocket.FindStringSubmatch(string(read(path, maxFile)))
		}
	}
	if socket == nil || !r.Clients {
		return
	}
	c, err := (&net.Dialer{Timeout: time.Second}).DialContext(r.ctx, "unix", socket[1])
	if err != nil {
		r.say(assistant.SkippedWord, "its statistics", err.Error()) // the file may name a socket that only the next reload makes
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
		r.warn(problem.ClientsRefused, "frontends", "each frontend", "is full or stopped")
	} else if list := states["BACKEND"]; len(list) > 0 && !slices.ContainsFunc(list, func(s string) bool { return s != "DOWN" }) {
		r.warn(problem.ClientsRefused, "backends", "no backend", "has a server that is up")
	}
}
