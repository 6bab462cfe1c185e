package shipped

import (
	"bufio"
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/drift/assistant"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// Redis has no tool that reads its configuration. CONFIG GET needs a login, and would not say what the next start finds.

const maxIncluded = 100

// usualInRedis has the settings that decide what becomes of the data, with their values where no file names them.
var usualInRedis = map[string]string{"dir": ".", "dbfilename": "dump.rdb", "appendonly": "no", "appenddirname": "appendonlydir",
	"appendfilename": "appendonly.aof", "replicaof": "no", "appendfsync": "everysec", "no-appendfsync-on-rewrite": "no", "save": "usual", "tls-port": "0"}

var redisLine = regexp.MustCompile(`(?m)^[ \t]*([\w-]+)[ \t]+(?:"([^"\n]*)"|'([^'\n]*)'|([^\s=]\S*))`)

// A redisSetting has the first word of a value.
type redisSetting struct{ value, file string }

// A redisStart has the settings that the next start would find.
type redisStart struct {
	files    []string // the main one first
	settings map[string]redisSetting
	modules  []string
	options  []string // the settings of the command line, as lines of a file
	partial  bool     // its command line may have more
}

func (s *redisStart) get(name string) redisSetting {
	return cmp.Or(s.settings[name], redisSetting{usualInRedis[name], s.files[0]})
}

// read follows includes as Redis does: the last line counts.
func (s *redisStart) read(path string) {
	if len(s.files) >= maxIncluded || slices.Contains(s.files, path) {
		return
	}
	s.files = append(s.files, path)
	s.parse(string(read(path, maxFile)), path)
}

// override adds the settings of a command line, which count more than the files. It keeps none that may be a secret.
func (s *redisStart) override(options []string) {
	for _, option := range options {
		if name, _, _ := strings.Cut(option, " "); countsInRedis(name) && !strings.Contains(option, "$") {
			if !strings.Contains(option, " ") { // its value is empty
				option += ` ""`
			}
			s.options = append(s.options, option)
			s.parse(option, "its command line")
		}
	}
}

// redisOptions finds them in the command line of the process, which Redis usually overwrites, or else in that of its unit.
// known is false if a variable or a script may add one that counts.
func (r *run) redisOptions() (options []string, known bool) {
	line := strings.Join(r.arguments(), " ")
	if known = strings.Contains(line, "--") || strings.Contains(line, ".conf"); !known {
		if program, _, _ := strings.Cut(r.CommandLine, " "); resolved(program) == r.Server.Program {
			line = r.CommandLine
			known = !strings.Contains(variableValue.ReplaceAllStringFunc(line, func(option string) string {
				if name, _, _ := strings.Cut(option[len(" --"):], " "); countsInRedis(name) {
					return option
				}
				return ""
			}), "$")
		} else {
			known = !slices.ContainsFunc(r.Mentioned, countsInRedis)
		}
	}
	for _, option := range strings.Split(" "+line, " --")[1:] {
		options = append(options, strings.TrimSpace(option))
	}
	return options, known
}

// variableValue matches an option whose value is a unit's variable in braces, which always gives exactly one word.
var variableValue = regexp.MustCompile(` --[\w-]+ [^\s$]*\$\{\w+\}`)

func countsInRedis(name string) bool {
	name = strings.ToLower(name)
	_, known := usualInRedis[name]
	return known || slices.Contains([]string{"slaveof", "include", "loadmodule"}, name)
}

func (s *redisStart) parse(text, path string) {
	for _, m := range redisLine.FindAllStringSubmatch(text, -1) {
		name, value := strings.Replace(strings.ToLower(m[1]), "slaveof", "replicaof", 1), m[2]+m[3]+m[4]
		switch usual, known := usualInRedis[name]; {
		case name == "include":
			files, _ := filepath.Glob(value) // a wrong pattern matches nothing
			for _, file := range files {
				s.read(file)
			}
		case name == "loadmodule":
			s.modules = append(s.modules, value)
		case usual == "no" || usual == "everysec":
			s.settings[name] = redisSetting{strings.ToLower(value), path}
		case known:
			s.settings[name] = redisSetting{value, path}
		}
	}
}

// redisStart returns nil unless there is one configuration. Redis overwrites its command line, so that does not name it.
func (r *run) redisStart() *redisStart {
	var found []*redisStart
	for _, path := range withEnding(r.Files, ".conf") {
		if slices.ContainsFunc(found, func(s *redisStart) bool { return slices.Contains(s.files, path) }) {
			continue
		}
		s := &redisStart{settings: map[string]redisSetting{}}
		if s.read(path); len(s.settings) > 0 {
			found = append(slices.DeleteFunc(found, func(part *redisStart) bool { return slices.Contains(s.files, part.files[0]) }), s)
		}
	}
	if len(found) != 1 {
		return nil
	}
	options, known := r.redisOptions()
	found[0].override(options)
	found[0].partial = !known
	return found[0]
}

func (r *run) keepsDataOnStorage(s *redisStart) bool {
	return r.onStorage(r.Server.Directory) || r.onStorage(s.get("dir").value)
}

// logOf returns the log that the next start would load, and whether the server has it open. Since version 7 it consists
// of several files, in a directory of its own.
func (r *run) logOf(s *redisStart) (log string, open bool) {
	dir, name := s.get("dir").value, s.get("appendfilename").value
	if !filepath.IsAbs(dir) {
		dir = r.Server.Directory
	}
	log, single := resolved(filepath.Join(dir, s.get("appenddirname").value, name)), resolved(filepath.Join(dir, name))
	if open = slices.ContainsFunc(r.Open, func(p string) bool { return p == single || strings.HasPrefix(p, log+".") }); exists(single) {
		return single, open
	}
	return log, open
}

func redisSettings(r *run) {
	s := r.redisStart()
	if s == nil {
		r.say(assistant.UnknownWord, "it cannot tell which file configures the server. Name that in CONFIG=")
		return
	}
	r.say(assistant.ConfigWord, s.files[0])
	for _, path := range slices.Concat(s.files, s.modules) {
		r.say(assistant.UsesWord, path)
	}
	if s.partial {
		r.say(assistant.UnknownWord, "a variable or a script may give the server options, which it hides. With \"set-proc-title no\" it shows them")
		return
	}
	for _, option := range s.options {
		r.say(assistant.OptionWord, option)
	}
	if !r.keepsDataOnStorage(s) {
		return
	}
	r.choices(s)
	if x := s.get("appendonly"); x.value != "yes" {
		if _, logs := r.logOf(s); s.get("save").value != "" || logs { // a cache is told to save nothing at all
			r.warn(problem.CommitsUnflushed, "appendonly", x.file, "does not set appendonly to yes")
		}
		return
	}
	for name, lax := range map[string][]string{"appendfsync": {"no", "everysec"}, "no-appendfsync-on-rewrite": {"yes"}} {
		if x := s.get(name); slices.Contains(lax, x.value) {
			r.warn(problem.CommitsUnflushed, name, x.file, "leaves "+name+" at "+x.value)
		}
	}
}

func redisData(r *run) {
	s := &redisStart{settings: map[string]redisSetting{}}
	s.read(r.Config)
	s.override(r.Options)
	r.choices(s)
}

func (r *run) choices(s *redisStart) {
	for _, name := range []string{"appenddirname", "appendfilename", "appendonly", "dbfilename", "dir", "replicaof"} {
		if x := s.get(name); filepath.Clean(x.value) != usualInRedis[name] && !r.onStorage(s.files[0]) {
			if filepath.IsAbs(x.value) { // a server that rewrites its configuration resolves links
				x.value = resolved(x.value)
			}
			r.say(assistant.ChoiceWord, name, x.file, filepath.Clean(x.value))
		}
	}
}

func redisService(r *run) {
	for _, file := range r.Deleted { // it never keeps its log open without a name. The files of a rewrite begin with "temp-"
		if strings.HasSuffix(file.Path, ".aof") && !strings.HasPrefix(filepath.Base(file.Path), "temp-") && r.onStorage(file.Path) {
			r.warn(problem.StartLosesData, problem.TopicFile, file.Path, stillWritten)
		}
	}
	s := r.redisStart()
	if s == nil {
		return
	}
	if !s.partial {
		r.nextLoad(s)
	}
	for _, at := range r.Addresses {
		if r.Clients && fmt.Sprint(at.Port()) != s.get("tls-port").value && at.Port() < clusterBus {
			r.ping(at)
			return
		}
	}
}

// nextLoad warns if a start would not load the data that the server has now.
func (r *run) nextLoad(s *redisStart) {
	if r.keepsDataOnStorage(s) {
		log, open := r.logOf(s)
		if x := s.get("replicaof"); x.value != "no" {
			r.warn(problem.StartLosesData, problem.TopicCopy, "replicaof in "+x.file, "makes a start replace the data with that of "+x.value)
		} else if x := s.get("appendonly"); x.value == "yes" && !open && !r.MoreOpen {
			r.warn(problem.StartLosesData, problem.TopicLog, log, "is not being written, but "+x.file+" makes a start load nothing else")
		}
	} else if dump := s.get("dbfilename").value; len(r.MountPoints) > 0 && exists(filepath.Join(r.Server.Directory, dump)) {
		r.warn(problem.DataOutside, "", r.Server.Directory, "is where the application saves "+dump) // a start loads it, however old it is
	}
}

// clusterBus is what Redis adds to its port for the one on which its servers talk to each other.
const clusterBus = 10000

// ping needs no login, because a server that refuses everybody says so first.
func (r *run) ping(at netip.AddrPort) {
	c, err := (&net.Dialer{Timeout: time.Second}).DialContext(r.ctx, "tcp", at.String())
	if err != nil {
		return // the daemon watches the port
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(time.Second)) // a TCP connection has deadlines
	_, _ = fmt.Fprint(c, "PING\r\n")               // a server that refuses may have closed it already
	line, _ := bufio.NewReaderSize(c, headSize).ReadSlice('\n')
	if code, _, _ := strings.Cut(string(line), " "); strings.HasPrefix(code, "-") && code != "-NOAUTH" && code != "-NOPERM" {
		sentence, _, _ := strings.Cut(strings.TrimSpace(string(line[1:])), ". ")
		r.warn(problem.ClientsRefused, code[1:], fmt.Sprint("port ", at.Port()), "answers: "+sentence)
	}
}
