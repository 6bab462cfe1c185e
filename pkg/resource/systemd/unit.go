package systemd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// A unit holds the properties that systemd reports for a unit.
type unit struct {
	name          string
	id            string   // the primary name; the others are aliases
	names         []string // with its aliases
	load, error   string   // LoadState, LoadError
	active, sub   string
	file          string // UnitFileState
	fragment      string // its file
	dropIns       []string
	result        string
	cgroup        string
	outdated      bool          // its files have changed since systemd loaded them
	start, stop   time.Duration // its own timeouts; 0 if unknown
	main, control bool          // it has a main process; systemd runs one of its commands
	queued        bool          // systemd has a job for it
	prerequisite  bool          // it starts before the daemon, and stops after it
	activeAt      time.Duration // when it last became active, on the monotonic clock
	canReload     bool
	reloadFailed  bool
	revived       bool // Restart= has caused its last start

	oneshot      bool
	user         string
	refusesStart bool
	forbidsKill  bool     // SendSIGKILL=no
	commandLine  string   // of its main program
	commands     string   // of its start, as systemd shows them
	programs     []string // programs that its start needs
	later        []string // those that follow the main one, which may have made them
	settings     []string // the environment files without which its start fails
	requires     []string // the services without which it does not start
	environment  []string // all its environment files
	made         []string // the directories that systemd makes for it
	places       []string // the directories without which systemd does not start it
	logs         []string // the directories in /var/log that it may write
	otherRoot    bool     // its paths are not the machine's
	ownRoot      bool     // it has its own view of the file system

	wantedBy, requiredBy, triggeredBy, boundBy, parts []string
}

const properties = "Names,LoadState,LoadError,ActiveState,SubState,UnitFileState,FragmentPath,Result,ControlGroup," +
	"NeedDaemonReload,TimeoutStartUSec,TimeoutStopUSec,RefuseManualStart,ExecStartPre,ExecStart,ExecStartPost,RootDirectory,RootImage," +
	"BindPaths,BindReadOnlyPaths,WantedBy,RequiredBy,TriggeredBy,BoundBy,ConsistsOf,DropInPaths,Requires,BindsTo," +
	"EnvironmentFiles,Id,Type,User,Job,Before,ActiveEnterTimestampMonotonic,NRestarts,CanReload,ReloadResult,MainPID,ControlPID,SendSIGKILL," +
	"RuntimeDirectory,StateDirectory,CacheDirectory,LogsDirectory,WorkingDirectory,ReadWritePaths,ReadOnlyPaths"

// madeBelow says where systemd makes the directories of a property.
var madeBelow = map[string]string{"RuntimeDirectory": "/run", "StateDirectory": "/var/lib", "CacheDirectory": "/var/cache", "LogsDirectory": "/var/log"}

var errMissing = errors.New("internal error: the resource has no application")

func unitOf(r executor.Resource) (string, error) {
	if r.App == nil {
		return "", errMissing
	}
	n, err := cluster.ParseAgent(r.App.Agent)
	if err != nil {
		return "", err
	}
	if n.Class != cluster.AgentSystemd {
		return "", fmt.Errorf("internal error: %s is not a systemd unit", n)
	}
	return n.Type, nil
}

// show asks systemd for the unit.
func (x *Units) show(ctx context.Context, r executor.Resource) (unit, error) {
	name, err := unitOf(r)
	if err != nil {
		return unit{}, err
	}
	if executor.IsMonitor(ctx) {
		if u, ok := x.showTogether(ctx, name); ok {
			return u, nil
		}
	}
	list, err := x.showAll(ctx, executor.ScopeOf(r), executor.MonitorTimeout(ctx, r, askTimeout), []string{name})
	if err != nil {
		return unit{name: name}, err
	}
	return list[0], nil
}

// showAll queries several units at once. systemd answers in the same order, separated by empty lines.
func (x *Units) showAll(ctx context.Context, scope executor.Scope, limit time.Duration, names []string) ([]unit, error) {
	if len(names) == 0 {
		return nil, nil
	}
	what := "query systemd for unit " + strings.Join(names, ", ")
	c := x.command(scope, "show", limit, slices.Concat([]string{"--property=" + properties, "--"}, names))
	c.OutputLimit = executor.DefaultOutputLimit * len(names)
	o := x.runQuery(ctx, c)
	if o.Err != nil {
		return nil, fmt.Errorf("%s: %w", what, o.Err)
	}
	blocks := strings.Split(strings.TrimSpace(o.Output), "\n\n")
	if len(blocks) != len(names) {
		return nil, fmt.Errorf("%s: its answer has %d units instead of %d (%q)", what, len(blocks), len(names), o.LastLine())
	}
	units := make([]unit, len(names))
	for i, block := range blocks {
		units[i].name = names[i]
		for line := range strings.SplitSeq(block, "\n") {
			key, value, _ := strings.Cut(line, "=")
			units[i].set(key, value)
		}
		if units[i].load == "" || units[i].active == "" {
			return nil, fmt.Errorf("%s: its answer has no LoadState or no ActiveState (%q)", what, o.LastLine())
		}
	}
	return units, nil
}

// runQuery repeats a failed query for up to half of its time limit. systemd drops its callers while it executes itself
// anew, as in many package upgrades, and that says nothing about a unit.
func (x *Units) runQuery(ctx context.Context, c executor.Command) executor.Outcome {
	end := time.Now().Add(min(c.Timeout, askTimeout) / 2)
	for pause := 50 * time.Millisecond; ; pause *= 2 {
		o := x.o.Runner.Run(ctx, c)
		if o.Exit <= 0 || !time.Now().Before(end) {
			return o
		}
		if _, err := os.Stat(x.o.Runtime); err != nil { // this machine does not run systemd
			return o
		}
		if sleep.For(ctx, min(pause, time.Until(end))) != nil {
			return o
		}
	}
}

func (u *unit) set(key, value string) {
	switch key {
	case "Id":
		u.id = strings.Join(parseNames(value), "")
	case "ActiveEnterTimestampMonotonic":
		micros, _ := strconv.ParseInt(value, 10, 64)
		u.activeAt = time.Duration(micros) * time.Microsecond
	case "NRestarts": // a requested start resets it
		u.revived = value != "" && value != "0"
	case "MainPID":
		u.main = value != "" && value != "0"
	case "ControlPID":
		u.control = value != "" && value != "0"
	case "Job":
		u.queued = value != "" && value != "0"
	case "Before":
		u.prerequisite = slices.ContainsFunc(parseNames(value), func(name string) bool {
			return name == "holdfast.service" || name == "holdfast-prerequisites.target" || name == "resource-agents-deps.target"
		})
	case "Type":
		u.oneshot = value == "oneshot"
	case "User":
		u.user = value
	case "Names":
		u.names = parseNames(value)
	case "LoadState":
		u.load = value
	case "LoadError":
		u.error = value
	case "ActiveState":
		u.active = value
	case "SubState":
		u.sub = value
	case "UnitFileState":
		u.file = value
	case "FragmentPath":
		u.fragment = value
	case "DropInPaths":
		u.dropIns = parseList(value)
	case "Requires", "BindsTo":
		for _, name := range parseNames(value) {
			if strings.HasSuffix(name, ".service") {
				u.requires = append(u.requires, name)
			}
		}
	case "Result":
		u.result = value
	case "CanReload":
		u.canReload = value == "yes"
	case "ReloadResult":
		u.reloadFailed = value != "" && value != "success"
	case "ControlGroup":
		u.cgroup = value
	case "NeedDaemonReload":
		u.outdated = value == "yes"
	case "TimeoutStartUSec":
		u.start = parseSpan(value)
	case "TimeoutStopUSec":
		u.stop = parseSpan(value)
	case "SendSIGKILL":
		u.forbidsKill = value == "no"
	case "RefuseManualStart":
		u.refusesStart = value == "yes"
	case "ExecStartPre", "ExecStart", "ExecStartPost": // one line each: { path=/bin/x ; argv[]=/bin/x -a ; ignore_errors=no ; ... }
		u.commands += value + "\n"
		if _, words, _ := strings.Cut(value, " ; argv[]="); key == "ExecStart" {
			u.commandLine, _, _ = strings.Cut(words, " ; ignore_errors=")
		}
		path, _, _ := strings.Cut(strings.TrimPrefix(value, "{ path="), " ; ")
		switch {
		case !filepath.IsAbs(path), strings.HasPrefix(path, "/run/"), !strings.Contains(value, " ; ignore_errors=no ; "):
		case key == "ExecStartPost":
			u.later = append(u.later, path)
		default:
			u.programs = append(u.programs, path)
		}
	case "EnvironmentFiles": // one line each: /etc/default/x (ignore_errors=no). An earlier command may write one in /run.
		path, needed := strings.CutSuffix(value, " (ignore_errors=no)")
		if needed && strings.HasPrefix(path, "/etc/") && !strings.ContainsAny(path, "*?[") {
			u.settings = append(u.settings, path)
		}
		if path = strings.TrimSuffix(path, " (ignore_errors=yes)"); strings.HasPrefix(path, "/etc/") && !strings.ContainsAny(path, "*?[") {
			u.environment = append(u.environment, path)
		}
	case "RuntimeDirectory", "StateDirectory", "CacheDirectory", "LogsDirectory":
		for name := range strings.FieldsSeq(value) {
			u.made = append(u.made, filepath.Join(madeBelow[key], name))
			if key == "LogsDirectory" {
				u.logs = append(u.logs, filepath.Join(madeBelow[key], name))
			}
		}
	case "WorkingDirectory": // one that may be missing has a sign before it, here and below
		if filepath.IsAbs(value) {
			u.places = append(u.places, filepath.Clean(value))
		}
	case "ReadWritePaths", "ReadOnlyPaths":
		for path := range strings.FieldsSeq(value) {
			if dir := strings.TrimLeft(path, "-+"); key == "ReadWritePaths" && isLog(dir) {
				u.logs = append(u.logs, dir)
			}
			if filepath.IsAbs(path) {
				u.places = append(u.places, filepath.Clean(path))
			}
		}
	case "RootDirectory", "RootImage", "BindPaths", "BindReadOnlyPaths":
		u.ownRoot = u.ownRoot || value != ""
		u.otherRoot = u.otherRoot || value != "" && strings.HasPrefix(key, "Root")
	case "WantedBy":
		u.wantedBy = parseNames(value)
	case "RequiredBy":
		u.requiredBy = parseNames(value)
	case "TriggeredBy":
		u.triggeredBy = parseNames(value)
	case "BoundBy":
		u.boundBy = parseNames(value)
	case "ConsistsOf":
		u.parts = parseNames(value)
	}
}

// parseNames reads a list of units, and sorts it.
func parseNames(s string) []string {
	names := parseList(s)
	slices.Sort(names)
	return names
}

// parseList reads a list of names or paths. Newer versions of systemd quote those that have a backslash.
func parseList(s string) []string {
	names := strings.Fields(s)
	for i, name := range names {
		if plain, err := strconv.Unquote(name); err == nil {
			names[i] = plain
		}
	}
	return names
}

// parseSpan parses a duration as systemd prints it, such as "1min 30s". It returns 0 for invalid input.
func parseSpan(s string) time.Duration {
	if s == "infinity" || strings.Contains(s, "month") || strings.Contains(s+" ", "y ") {
		return unlimited
	}
	units := map[string]time.Duration{"us": time.Microsecond, "ms": time.Millisecond, "s": time.Second, "min": time.Minute, "h": time.Hour,
		"d": 24 * time.Hour, "w": 7 * 24 * time.Hour}
	var sum time.Duration
	for word := range strings.FieldsSeq(s) {
		number := strings.TrimRight(word, "abcdefghijklmnopqrstuvwxyz")
		f, err := strconv.ParseFloat(number, 64)
		unit, ok := units[word[len(number):]]
		if err != nil || !ok || f < 0 || f > 1e6 {
			return 0
		}
		sum += time.Duration(f * float64(unit))
	}
	return sum
}
