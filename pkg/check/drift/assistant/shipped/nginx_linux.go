package shipped

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/drift/assistant"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/platform/proc"
)

var (
	dumpedFile = regexp.MustCompile(`(?m)^# configuration file (.*):$`)
	// passesOn matches the blocks whose ports pass a connection on before the client has said anything.
	passesOn = regexp.MustCompile(`(?m)^\s*(stream|mail)\s*\{`)
	// nginxPrefix is what it writes before a message. Its times and process numbers would make each warning a new one.
	nginxPrefix = regexp.MustCompile(`^.*?\[\w+\] (\d+#\d+: )?`)
)

// nginxOption matches one that has a value, which may follow other letters and need not be a word of its own.
var nginxOption = regexp.MustCompile(`(?s)^-q*([cegp])(.*)`)

// nginxOptions returns those with which the server runs. ok is false if its title has had no room for all.
func nginxOptions(commandLine string) (args []string, ok bool) {
	words := strings.Split(strings.TrimRight(commandLine, "\x00 "), "\x00")
	if title, isMaster := strings.CutPrefix(words[0], "nginx: master process "); isMaster {
		words = wordsOfTitle(title)
	}
	for i := 1; i < len(words); i++ {
		m := nginxOption.FindStringSubmatch(words[i])
		if m == nil {
			continue
		}
		if m[2] == "" && i+1 < len(words) {
			i++
			m[2] = words[i]
		}
		if args = append(args, "-"+m[1], m[2]); m[2] == "" && m[1] != "g" || m[1] == "g" && !endsDirective(m[2]) {
			return nil, false
		}
	}
	return args, true
}

// wordsOfTitle undoes the joining of a command line with blanks. nginx has no words but options and their values.
func wordsOfTitle(title string) (words []string) {
	var letter string // of the option whose value is being read
	for i, word := range strings.Split(title, " ") {
		last := len(words) - 1
		switch {
		case i == 0:
			words = []string{word}
		case !strings.HasPrefix(word, "-"), letter == "g" && !endsDirective(words[last]):
			words[last] = strings.TrimPrefix(words[last]+" "+word, " ")
		default:
			if m := nginxOption.FindStringSubmatch(word); m != nil {
				words, letter = append(words, "-"+m[1], m[2]), m[1]
			} else {
				words, letter = append(words, word), ""
			}
		}
	}
	return words
}

func endsDirective(text string) bool {
	text = strings.TrimSpace(text)
	return text == "" || strings.HasSuffix(text, ";")
}

// nginxSettings has the program test its configuration, as its reload would. That test opens the logs, and gives the
// temporary directories to the configured user.
func nginxSettings(r *run) {
	args, ok := nginxOptions(proc.System.CommandLine(r.Server.PID))
	if !ok {
		r.say(assistant.UnknownWord, "the title of its process does not show all its options")
		return
	}
	r.dir = r.Server.Directory // for a relative prefix
	dump, complaint, _ := r.tool(r.Server.Program, append([]string{"-T", "-q"}, args...)...)
	if complaint != "" {
		r.warn(problem.StartInDoubt, "refused", "its configuration", "is refused by nginx -t: "+nginxPrefix.ReplaceAllString(firstLine(complaint), ""))
	}
	for i, m := range dumpedFile.FindAllStringSubmatch(dump, -1) {
		if !filepath.IsAbs(m[1]) {
			m[1] = filepath.Join(r.dir, m[1])
		}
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
	r.warn(problem.ClientsRefused, "full", fmt.Sprint("port ", r.Addresses[0].Port()), "closes each new connection at once; see worker_connections and the error log")
}
