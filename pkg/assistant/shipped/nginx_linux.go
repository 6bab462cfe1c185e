package shipped

import (
	"errors"
	"fmt"
	"net"
	"os"
	"regexp"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/assistant"
	"github.com/holdfast-ha/holdfast/pkg/cause"
	"github.com/holdfast-ha/holdfast/pkg/internal/proc"
)

var (
	dumpedFile = regexp.MustCompile(`(?m)^# configuration file (/.*):$`)
	// passesOn matches the blocks whose ports pass a connection on before the client has said anything.
	passesOn = regexp.MustCompile(`(?m)^\s*(stream|mail)\s*\{`)
	// nginxPrefix is what it writes before a message. Its times and process numbers would make each warning a new one.
	nginxPrefix = regexp.MustCompile(`^.*?\[\w+\] (\d+#\d+: )?`)
)

// nginxSettings has the program test its configuration, as its reload would.
func nginxSettings(r *run) {
	args := []string{"-T", "-q"}
	title := strings.Fields(strings.ReplaceAll(proc.System.CommandLine(r.Server.PID), "\x00", " "))
	for i := 1; i < len(title); i++ {
		if title[i-1] == "-c" || title[i-1] == "-p" {
			args = append(args, title[i-1], title[i])
		}
	}
	dump, complaint, _ := r.tool(r.Server.Program, args...)
	if complaint != "" {
		r.warn(cause.StartInDoubt, "refused", "its configuration", "is refused by nginx -t: "+nginxPrefix.ReplaceAllString(firstLine(complaint), ""))
	}
	for i, m := range dumpedFile.FindAllStringSubmatch(dump, -1) {
		if r.say(assistant.UsesWord, m[1]); i == 0 && !passesOn.MatchString(dump) {
			r.say(assistant.ConfigWord, m[1]) // only then may the assistant connect
		}
	}
}

// nginxService opens a connection and says nothing, which leaves no line in a log. A server without free connections closes it.
func nginxService(r *run) {
	if !r.Clients || r.Config == "" || len(r.Addresses) == 0 {
		return
	}
	for _, at := range r.Addresses {
		c, err := (&net.Dialer{Timeout: time.Second}).DialContext(r.ctx, "tcp", at.String())
		if err != nil {
			return // the daemon watches the port
		}
		_ = c.SetDeadline(time.Now().Add(100 * time.Millisecond)) // a TCP connection has deadlines
		_, err = c.Read(make([]byte, 1))
		if c.Close(); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
			return
		}
	}
	r.warn(cause.ClientsRefused, "full", fmt.Sprint("port ", r.Addresses[0].Port()), "closes each new connection at once; see worker_connections and the error log")
}
