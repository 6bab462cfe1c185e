package pgserver

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// The agents' own defaults.
const (
	agentData = "/var/lib/pgsql/data"
	agentTmp  = "/var/lib/pgsql/tmp"
)

// debianConfigs matches the configuration files of Debian's layout. Tests replace it.
var debianConfigs = "/etc/postgresql/*/*/postgresql.conf"

// A Layout says where an application's server is, and how to reach it and its primary.
type Layout struct {
	Data    string // the data directory
	Config  string // postgresql.conf
	Bin     string
	User    string
	Host    string // a socket's directory or an address; "" for the default of psql
	Port    string
	Options string // of the server, as shell words
	Log     string // the server's log file, if known
	Tmp     string // the directory of the agent pgsql, if the configuration includes files from it
	Self    string // this node
	// Pgsql means that the parameters are those of pgsql, not of pgsqlms.
	Pgsql, Synchronous bool
	// Primary is the connection string by which a standby reaches the primary.
	Primary string
	// Settings are those of the configuration files and the options.
	Settings Settings
	// Params are the agent's parameters, with the defaults that follow from the definition and from this machine.
	Params map[string]string
	// Defined are those that stand in the definition. Root can trust only these.
	Defined map[string]string
	// Files is the configuration that all this follows from. If Unread says why it cannot be read now, it is the last
	// good one. Without one it is Incomplete.
	Files      Configuration
	Unread     error
	Incomplete bool

	own      string // see Place.Own
	database string // of new sessions, if it is not the cluster's usual one
}

// A Place is what the definition says about an application's surroundings.
type Place struct {
	Self    string
	Nodes   []string
	Address string // the group's first service address where the primary is
	Own     string // that on this node, if it is another
}

// DataOf returns an application's data directory, without reading a file.
func DataOf(a *cluster.ApplicationController) string {
	return filepath.Clean(cmp.Or(a.Params["datadir"], a.Params["pgdata"], agentData))
}

// service returns the address at which this server would be reached as the primary.
func (l Layout) service() string { return cmp.Or(l.own, connectionValue(l.Primary, "host")) }

// Work returns the directory beside the data directory in which the state of a copy outlives a crash.
func (l Layout) Work() string { return l.Data + ".holdfast" }

// Find works out the layout of a promotable application. What is missing on this machine keeps the agent's default.
func Find(a *cluster.ApplicationController, p Place) Layout {
	return FindOr(a, p, func() *Configuration { return nil })
}

// FindOr is like Find, but asks for the last good configuration if the files cannot be read. That may be nil.
func FindOr(a *cluster.ApplicationController, p Place, last func() *Configuration) Layout {
	l := Layout{Data: DataOf(a), Params: map[string]string{}, Defined: a.Params, Self: p.Self, own: p.Own,
		Pgsql: a.Agent != cluster.AgentPgsqlms, Synchronous: a.RepMode() == "sync"}
	maps.Copy(l.Params, a.Params)
	if !l.Pgsql {
		l.findPgsqlms(p, last)
	} else {
		l.Params["rep_mode"] = a.RepMode()
		l.findPgsql(p, last)
	}
	return l
}

// fill gives a parameter a default, and returns its value.
func (l *Layout) fill(name, value string) string {
	if l.Params[name] == "" && value != "" {
		l.Params[name] = value
	}
	return l.Params[name]
}

func (l *Layout) findPgsql(p Place, last func() *Configuration) {
	l.User = cmp.Or(l.Params["pgdba"], "postgres")
	l.configure(l.Params["config"], l.Data, last)
	l.Params["config"], l.Options = l.Config, l.Params["start_opt"]
	l.Settings = l.Files.Settings.withOptions(l.Options)
	l.Bin = filepath.Dir(l.fill("pgctl", filepath.Join(l.programs(), "pg_ctl")))
	if pgctl, err := filepath.EvalSymlinks(l.Params["pgctl"]); err == nil {
		l.Bin = filepath.Dir(pgctl)
	}
	l.fill("psql", filepath.Join(l.Bin, "psql"))
	l.Port = l.fill("pgport", cmp.Or(l.Settings["port"], "5432"))
	l.Host = cmp.Or(l.Params["pghost"], l.fill("socketdir", l.socketDirectory()))
	l.Tmp = l.Files.AgentDirectory
	l.fill("tmpdir", cmp.Or(l.Tmp, filepath.Join(l.Work(), "agent")))
	l.Log = l.fill("logfile", l.defaultLog())
	l.Params["node_list"] = strings.Join(p.Nodes, " ")
	l.Primary = fmt.Sprintf("host=%s port=%s user=%s %s", l.fill("master_ip", p.Address), l.Port, cmp.Or(l.Params["repuser"], "postgres"),
		l.Params["primary_conninfo_opt"])
}

func (l *Layout) findPgsqlms(p Place, last func() *Configuration) {
	l.User = cmp.Or(l.Params["system_user"], "postgres")
	l.Options = l.Params["start_opts"]
	pgdata := filepath.Clean(cmp.Or(l.Params["pgdata"], agentData))
	named := optionSettings(l.Options)["config_file"]
	if l.configure(named, pgdata, last); named == "" && filepath.Dir(l.Config) != pgdata {
		l.Options += " -c config_file=" + executor.ShellWord(l.Config)
	}
	l.Settings = l.Files.Settings.withOptions(l.Options)
	l.Bin = l.fill("bindir", l.programs())
	l.Port = l.fill("pgport", cmp.Or(l.Settings["port"], "5432"))
	l.Host = l.fill("pghost", cmp.Or(l.socketDirectory(), "/var/run/postgresql"))
	l.Primary = l.Settings["primary_conninfo"]
	if l.Primary == "" && p.Address != "" {
		l.Primary = fmt.Sprintf("host=%s port=%s user=%s", p.Address, l.Port, l.User)
	}
	l.Log = l.defaultLog()
	if l.Options != "" {
		l.Params["start_opts"] = strings.TrimSpace(l.Options)
	}
}

func (l *Layout) defaultLog() string {
	if version, name, ok := debianNames(l.Config); ok {
		return fmt.Sprintf("/var/log/postgresql/postgresql-%s-%s.log", version, name)
	}
	return filepath.Join(l.Work(), "server.log")
}

// socketDirectories returns those of the next start. A running server says itself where it listens.
func (l Layout) socketDirectories() []string { return splitList(l.Settings["unix_socket_directories"]) }

func (l *Layout) socketDirectory() string { return append(l.socketDirectories(), "")[0] }

var (
	versionNumber = regexp.MustCompile(`^[0-9]+(\.[0-9]+)?$`)
	plainValue    = regexp.MustCompile(`^(-c config_file=)?(/?\w[\w.:@-]*)*$`)
)

// ParamsForRoot returns the parameters for a program that runs as root. A value that the server's files have chosen
// must be a plain word or path, and a socket's directory must be a usual one.
func (l Layout) ParamsForRoot() map[string]string {
	out := maps.Clone(l.Params)
	maps.DeleteFunc(out, func(name, value string) bool {
		socket := name == "socketdir" || name == "pghost"
		return name != "node_list" && !plainValue.MatchString(value) || socket && value != "/tmp" && !usualSockets.MatchString(value)
	})
	for name, value := range l.Defined {
		out[name] = cmp.Or(out[name], value)
	}
	return out
}

// configure reads the named configuration, or else that of the data directory.
func (l *Layout) configure(named, data string, last func() *Configuration) {
	file, unsure := named, error(nil)
	if file == "" {
		file, unsure = l.configOf(data, last)
	}
	l.Files, l.Unread = l.readConfiguration(file)
	if l.Unread = cmp.Or(l.Unread, unsure); l.Unread != nil {
		if good := last(); good != nil && good.File == file {
			l.Files = *good
		} else {
			l.Incomplete = true
		}
	}
	l.Config = file
}

// CheckSettings returns an error if a start or a repair would rest on a part of the configuration.
func (l Layout) CheckSettings() error {
	if l.Incomplete {
		return fmt.Errorf("its configuration cannot be read as the user %s: %w", l.User, l.Unread)
	}
	return nil
}

// configOf returns the configuration file of a data directory. The error means that it may be one that does not answer.
// The files of the machine's other servers cannot keep it from being found.
func (l Layout) configOf(data string, last func() *Configuration) (_ string, unsure error) {
	inside := filepath.Join(data, "postgresql.conf")
	if exists(inside) {
		return inside, nil
	}
	files, _ := filepath.Glob(debianConfigs)
	var others, unread []string
	for _, f := range files {
		text, err := newReader(l.rights).read(f)
		switch dir, named := maps.Collect(settingsIn(text))["data_directory"]; {
		case err != nil:
			if unread = append(unread, f); errors.Is(err, ErrNoAnswer) {
				unsure = err
			}
		case named && filepath.Clean(dir) == data && !l.leadsElsewhere(f, data):
			return f, nil
		default:
			others = append(others, f)
		}
	}
	for _, f := range others { // an included file may name the directory
		p := newParser(l.rights)
		if err := p.parseFile(f, 0); filepath.Clean(p.Settings["data_directory"]) == data {
			return f, nil
		} else if err != nil {
			unread = append(unread, f)
		}
	}
	if len(unread) > 0 {
		if good := last(); good != nil && slices.Contains(unread, good.File) {
			return good.File, nil
		}
	}
	return inside, unsure
}

// leadsElsewhere reports whether a file includes one that names another data directory.
func (l Layout) leadsElsewhere(file, data string) bool {
	p := newParser(l.rights)
	return p.parseFile(file, 0) == nil && filepath.Clean(p.Settings["data_directory"]) != data
}

// debianNames returns the version and the name of a database cluster in Debian's layout.
func debianNames(config string) (version, name string, ok bool) {
	ok, _ = filepath.Match(debianConfigs, config)
	dir := filepath.Dir(config)
	return filepath.Base(filepath.Dir(dir)), filepath.Base(dir), ok
}

// Version returns the major version of the data, or of Debian's configuration while there is no data, or "".
func (l Layout) Version() string {
	if text, err := readFile(filepath.Join(l.Data, "PG_VERSION")); err == nil && versionNumber.MatchString(strings.TrimSpace(text)) {
		return strings.TrimSpace(text)
	}
	if version, _, ok := debianNames(l.Config); ok && versionNumber.MatchString(version) {
		return version
	}
	return ""
}

// programs returns the directory of the programs that fit the data. Without data it takes the newest.
func (l *Layout) programs() string {
	for _, pattern := range []string{"/usr/lib/postgresql/%s/bin/pg_ctl", "/usr/pgsql-%s/bin/pg_ctl", "/usr/lib/postgresql%s/bin/pg_ctl"} {
		if found, _ := filepath.Glob(fmt.Sprintf(pattern, cmp.Or(l.Version(), "[1-9][0-9]"))); len(found) > 0 {
			return filepath.Dir(found[len(found)-1])
		}
	}
	return "/usr/bin"
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
