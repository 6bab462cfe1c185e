package shipped

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/check/drift/assistant"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
	"github.com/holdfast-ha/holdfast/pkg/platform/proc"
)

type helper struct {
	name    string
	program *regexp.Regexp
	answers map[drift.Question]func(*run)
}

var helpers = []helper{
	{"PostgreSQL", regexp.MustCompile(`/(postgres|postmaster)$`),
		map[drift.Question]func(*run){drift.Service: postgresService, drift.Settings: postgresSettings, drift.Data: postgresData}},
	{"MariaDB", regexp.MustCompile(`/(mariadbd|mysqld)$`),
		map[drift.Question]func(*run){drift.Service: mariaService, drift.Settings: mariaSettings, drift.Data: mariaData}},
	{"Redis", regexp.MustCompile(`/(redis|valkey|keydb)-(server|check-)[^/]*$`), // Debian's server is a link to its checker
		map[drift.Question]func(*run){drift.Service: redisService, drift.Settings: redisSettings, drift.Data: redisData}},
	{"nginx", regexp.MustCompile(`/nginx$`), map[drift.Question]func(*run){drift.Service: nginxService, drift.Settings: nginxSettings}},
	{"haproxy", regexp.MustCompile(`/haproxy$`), map[drift.Question]func(*run){drift.Service: haproxyService, drift.Settings: haproxySettings}},
}

// For returns the name of the assistant that answers this question for a program, or "".
func For(program string, q drift.Question) string {
	for _, h := range helpers {
		if h.program.MatchString(program) && h.answers[q] != nil {
			return h.name
		}
	}
	return ""
}

// HidesOptions reports whether the server of this assistant overwrites its command line.
func HidesOptions(name string) bool { return name == "Redis" }

// Main is the assistant with this name. It returns its exit status.
func Main(ctx context.Context, name string, in io.Reader, out io.Writer) int {
	ctx, cancel := context.WithTimeout(ctx, assistant.Limit)
	defer cancel()
	r := &run{ctx: ctx, out: out}
	at := slices.IndexFunc(helpers, func(h helper) bool { return h.name == name })
	if json.NewDecoder(in).Decode(&r.Order) != nil || at < 0 || helpers[at].answers[r.Question] == nil {
		fmt.Fprintln(out, "only clstrmgrd starts this command, with an order on its standard input")
		return assistant.Unknown
	}
	if r.Server.PID == 0 { // a standby has no server
		helpers[at].answers[r.Question](r)
		return r.status
	}
	machine, err := mtab.Read("self")
	server, other := mtab.Read(strconv.Itoa(r.Server.PID))
	if err = cmp.Or(err, other); err != nil {
		return r.decline("it cannot tell which files the server sees: " + err.Error())
	}
	return r.answerIfAlike(helpers[at].answers[r.Question], mountTables{machine, server})
}

// answerIfAlike gives an answer only if it rests on the files that the server sees.
func (r *run) answerIfAlike(answer func(*run), t mountTables) int {
	place := t.rearranged()
	if place == "" {
		var text strings.Builder
		trial := *r
		trial.out = &text
		answer(&trial)
		if place = t.differ(r.reliedOn(text.String())...); place == "" {
			fmt.Fprint(r.out, text.String())
			return trial.status
		}
	}
	return r.decline("the server sees other files in " + place + " than this machine does")
}

// decline says why nothing is checked. Each server is asked about its settings, so that answer alone has the reason.
func (r *run) decline(why string) int {
	if r.Question == drift.Settings {
		r.say(assistant.UnknownWord, why)
	} else {
		r.say(assistant.SkippedWord, "the running server")
	}
	return assistant.OK
}

// A run answers one order.
type run struct {
	assistant.Order
	ctx    context.Context //nolint:containedctx // it lasts for one call of Main
	out    io.Writer
	status int
	dir    string // where the tools run
}

func (r *run) say(words ...string) {
	fmt.Fprintln(r.out, strings.ReplaceAll(strings.Join(words, ": "), "\n", " "))
}

// warn gives advice. Waivers of release 4f6b9466 hold a digest of the text, so those that it had must stay as they are.
func (r *run) warn(k *problem.Kind, topic, subject, text string) {
	r.say(strings.TrimSuffix(k.Code+"/"+topic, "/"), subject, text)
	r.status = assistant.Warning
}

// tool runs one of the application's programs. complaint is what it has printed as an error, if it has failed by itself.
func (r *run) tool(program string, args ...string) (output, complaint string, ok bool) {
	var out, errs bytes.Buffer
	cmd := exec.CommandContext(r.ctx, program, args...)
	cmd.Stdout, cmd.Stderr, cmd.Dir = &out, &errs, r.dir
	err := cmd.Run()
	if cmd.ProcessState == nil || !cmd.ProcessState.Exited() {
		r.say(assistant.UnknownWord, fmt.Sprintf("%s gave no answer: %v", program, err))
		return "", "", false
	}
	if err != nil {
		complaint = cmp.Or(strings.TrimSpace(errs.String()), err.Error())
	}
	return out.String(), complaint, err == nil
}

// beside returns the first of these tools that was installed with the server.
func (r *run) beside(names ...string) string {
	for _, name := range names {
		for _, dir := range []string{".", "../bin"} {
			if path := filepath.Join(filepath.Dir(r.Server.Program), dir, name); exists(path) {
				return path
			}
		}
	}
	return names[0]
}

// arguments returns those of the server.
func (r *run) arguments() []string {
	words := strings.Split(strings.TrimRight(proc.System.CommandLine(r.Server.PID), "\x00"), "\x00")
	return words[1:]
}

// variables returns the server's environment, if it may be read.
func (r *run) variables() map[string]string {
	all := map[string]string{}
	for variable := range strings.SplitSeq(string(read(proc.System.Path(r.Server.PID, "environ"), maxFile)), "\x00") {
		if name, value, ok := strings.Cut(variable, "="); ok {
			all[name] = value
		}
	}
	return all
}

// onStorage reports whether a path leads to the group's own file systems.
func (r *run) onStorage(path string) bool {
	path = resolved(path)
	return slices.ContainsFunc(r.MountPoints, func(point string) bool { return path == point || strings.HasPrefix(path, point+"/") })
}

// setter returns the last of the files that has a line for a setting, or else the first file. A tool gives only the value.
func setter(name string, files []string) string {
	line := regexp.MustCompile(`(?im)^\s*(loose[-_])?` + strings.ReplaceAll(regexp.QuoteMeta(name), "_", "[-_]") + `[ \t=]`)
	for _, path := range slices.Backward(files) {
		if line.Match(read(path, maxFile)) {
			return path
		}
	}
	return files[0]
}

const maxFile = 1 << 20

// read returns the beginning of a regular file, or nothing.
func read(path string, most int64) []byte {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil
	}
	defer f.Close()
	if info, err := f.Stat(); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	text, _ := io.ReadAll(io.LimitReader(f, most)) // what is missing proves nothing
	return text
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// resolved follows the links of as much of a path as exists, so that a standby without the disk gets the same result.
func resolved(path string) string {
	if end, err := filepath.EvalSymlinks(path); err == nil {
		return end
	}
	if dir := filepath.Dir(path); dir != path {
		return filepath.Join(resolved(dir), filepath.Base(path))
	}
	return path
}

func firstLine(text string) string {
	line, _, _ := strings.Cut(strings.TrimSpace(text), "\n")
	return line
}

func withEnding(paths []string, endings ...string) []string {
	return slices.DeleteFunc(slices.Clone(paths), func(path string) bool { return !slices.Contains(endings, filepath.Ext(path)) })
}

const stillWritten = "is deleted, but the application still writes to it"
