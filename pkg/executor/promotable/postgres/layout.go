// Package postgres knows a PostgreSQL server on this machine: where its files are, its role, its standbys, and how to
// repair its copy. The agents start, stop and promote it; this package only adds what they lack.
package postgres

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/cluster"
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
	Tmp     string // pgsql's directory for its lock and its settings; "" for pgsqlms
	// Primary is the connection string by which a standby reaches the primary.
	Primary string
	// Settings are those of the configuration files and the options.
	Settings Settings
	// Params are the agent's parameters, with the defaults that follow from the definition and from this machine.
	Params map[string]string
}

// A Place is what the definition says about an application's surroundings.
type Place struct {
	Self    string
	Nodes   []string
	Address string // the group's first service address
}

// DataOf returns an application's data directory, without reading a file.
func DataOf(a *cluster.ApplicationController) string {
	return filepath.Clean(cmp.Or(a.Params["datadir"], a.Params["pgdata"], agentData))
}

// Work returns the directory beside the data directory in which the state of a copy outlives a crash.
func (l Layout) Work() string { return l.Data + ".holdfast" }

// Find works out the layout of a promotable application. What is missing on this machine keeps the agent's default.
func Find(a *cluster.ApplicationController, p Place) Layout {
	l := Layout{Data: DataOf(a), Params: map[string]string{}}
	maps.Copy(l.Params, a.Params)
	if a.Agent == cluster.AgentPgsqlms {
		l.findPgsqlms(p)
	} else {
		l.Params["rep_mode"] = a.RepMode()
		l.findPgsql(p)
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

func (l *Layout) findPgsql(p Place) {
	l.User = cmp.Or(l.Params["pgdba"], "postgres")
	l.Config = l.fill("config", configOf(l.Data))
	l.Options = l.Params["start_opt"]
	l.Settings = readSettings(l.Config, l.Data, l.Options)
	l.Bin = filepath.Dir(l.fill("pgctl", filepath.Join(l.programs(), "pg_ctl")))
	if pgctl, err := filepath.EvalSymlinks(l.Params["pgctl"]); err == nil {
		l.Bin = filepath.Dir(pgctl)
	}
	l.fill("psql", filepath.Join(l.Bin, "psql"))
	l.Port = l.fill("pgport", cmp.Or(l.Settings["port"], "5432"))
	l.Host = cmp.Or(l.Params["pghost"], l.fill("socketdir", l.socketDirectory()))
	tmp := filepath.Join(l.Work(), "agent")
	if text, _ := readFile(l.Config); strings.Contains(text, "include '"+agentTmp+"/") { // the agent has run here before
		tmp = agentTmp
	}
	l.Tmp = l.fill("tmpdir", tmp)
	log := filepath.Join(l.Work(), "server.log")
	if version, name, ok := debianNames(l.Config); ok {
		log = fmt.Sprintf("/var/log/postgresql/postgresql-%s-%s.log", version, name)
	}
	l.Log = l.fill("logfile", log)
	// A node that the list lacked would stay current while the primary writes without it.
	l.Params["node_list"] = strings.Join(p.Nodes, " ")
	delete(l.Params, "restart_on_promote") // it keeps the timeline, and so hides from a former primary that it has diverged
	l.Primary = fmt.Sprintf("host=%s port=%s user=%s %s", l.fill("master_ip", p.Address), l.Port, cmp.Or(l.Params["repuser"], "postgres"),
		l.Params["primary_conninfo_opt"])
}

func (l *Layout) findPgsqlms(p Place) {
	l.User = cmp.Or(l.Params["system_user"], "postgres")
	l.Options = l.Params["start_opts"]
	pgdata := filepath.Clean(cmp.Or(l.Params["pgdata"], agentData))
	l.Config = optionSettings(l.Options)["config_file"]
	if l.Config == "" {
		if l.Config = configOf(pgdata); filepath.Dir(l.Config) != pgdata {
			l.Options += " -c config_file=" + l.Config
		}
	}
	l.Settings = readSettings(l.Config, l.Data, l.Options)
	l.Bin = l.fill("bindir", l.programs())
	l.Port = l.fill("pgport", cmp.Or(l.Settings["port"], "5432"))
	l.Host = l.fill("pghost", cmp.Or(l.socketDirectory(), "/var/run/postgresql"))
	l.Primary = l.Settings["primary_conninfo"]
	if l.Primary == "" && p.Address != "" {
		l.Primary = fmt.Sprintf("host=%s port=%s user=%s", p.Address, l.Port, l.User)
	}
	// The agent insists on the node's name, which a configuration that was copied from the primary lacks. A password
	// must not get into a command line.
	named := regexp.MustCompile(`\bapplication_name=` + regexp.QuoteMeta(p.Self) + `(\s|$)`)
	if l.Primary != "" && !named.MatchString(l.Primary) && !password.MatchString(l.Primary) {
		l.Options += " -c " + quote("primary_conninfo="+l.Primary+" application_name="+p.Self)
	}
	if l.Options != "" {
		l.Params["start_opts"] = strings.TrimSpace(l.Options)
	}
}

func quote(word string) string { return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'" }

func (l *Layout) socketDirectory() string {
	first, _, _ := strings.Cut(l.Settings["unix_socket_directories"], ",")
	return strings.TrimSpace(first)
}

// configOf returns the configuration file of a data directory.
func configOf(data string) string {
	inside := filepath.Join(data, "postgresql.conf")
	if exists(inside) {
		return inside
	}
	files, _ := filepath.Glob(debianConfigs)
	for _, f := range files {
		s := Settings{}
		if s.read(f); filepath.Clean(s["data_directory"]) == data {
			return f
		}
	}
	return inside
}

// debianNames returns the version and the name of a database cluster in Debian's layout.
func debianNames(config string) (version, name string, ok bool) {
	ok, _ = filepath.Match(debianConfigs, config)
	dir := filepath.Dir(config)
	return filepath.Base(filepath.Dir(dir)), filepath.Base(dir), ok
}

// Version returns the major version of the data, or of Debian's configuration while there is no data, or "".
func (l Layout) Version() string {
	if text, err := readFile(filepath.Join(l.Data, "PG_VERSION")); err == nil && strings.TrimSpace(text) != "" {
		return strings.TrimSpace(text)
	}
	if version, _, ok := debianNames(l.Config); ok {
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
