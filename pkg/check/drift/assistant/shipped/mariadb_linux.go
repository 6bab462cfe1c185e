package shipped

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/check/drift/assistant"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/platform/users"
)

// usualOptionFiles are read if a node has them, unless the server is given a file of its own.
var usualOptionFiles = []string{"/etc/my.cnf", "/etc/mysql/my.cnf"}

// The options that choose which files and groups are read. They must come first on a command line.
const noFiles, ownFile, extraFile, groupSuffix = "--no-defaults", "--defaults-file=", "--defaults-extra-file=", "--defaults-group-suffix="

// tooMany matches the error of a full server. Newer clients quote it inside another.
var tooMany = regexp.MustCompile(`\b1040 (\(|- )`)

// noSocket matches the error of a client that has not reached the server (ENOENT, ECONNREFUSED), which so has logged nothing.
var noSocket = regexp.MustCompile(`^ERROR 2002 .*\((2|111)\)`)

// learnOptionFiles sets Config and Options as the server has them. It fails if a file cannot be found.
func (r *run) learnOptionFiles() bool {
	variables := r.variables()
	if r.Config, r.Options = "", nil; variables["MYSQL_GROUP_SUFFIX"] != "" {
		r.Options = []string{groupSuffix + variables["MYSQL_GROUP_SUFFIX"]}
	}
	for _, name := range []string{"MYSQL_HOME", "MARIADB_HOME"} { // each may have a my.cnf
		if dir := variables[name]; dir != "" {
			_ = os.Setenv(name, dir) // it refuses only an empty name
		}
	}
	for _, word := range r.arguments() {
		name, value, _ := strings.Cut(word, "=")
		if name += "="; (name == ownFile || name == extraFile) && !filepath.IsAbs(value) {
			if value = filepath.Join(variables["PWD"], value); !filepath.IsAbs(value) || !exists(value) { // the server has left that directory
				r.say(assistant.UnknownWord, "its command line names an option file by a relative path")
				return false
			}
		}
		switch {
		case name == ownFile:
			r.Config = value
		case word == noFiles:
			r.Options = []string{word}
			return true
		case name == extraFile, name == groupSuffix:
			r.Options = append(slices.DeleteFunc(r.Options, func(o string) bool { return strings.HasPrefix(o, name) }), name+value)
		}
	}
	return true
}

// extraFiles returns the file that the server reads beside the others, if any.
func (r *run) extraFiles() (paths []string) {
	for _, option := range r.Options {
		if path, ok := strings.CutPrefix(option, extraFile); ok {
			paths = append(paths, path)
		}
	}
	return paths
}

// options asks for those that the next start would find in its files. The last of each name counts, except of plugins.
func (r *run) options(more []string) (values map[string]string, complaint string, ok bool) {
	args := slices.Clone(r.Options)
	if r.Config != "" {
		args = slices.Insert(args, 0, ownFile+r.Config)
	}
	groups := "--mysqld" // all that the server reads; only MariaDB's tool knows this
	if !strings.HasSuffix(r.Server.Program, "mariadbd") {
		groups = "mysqld"
	}
	out, complaint, ok := r.tool(r.beside("my_print_defaults"), append(args, groups)...)
	values = map[string]string{}
	all := slices.Concat(strings.Split(out, "\n"), more)
	for i, option := range all {
		name, value, joined := strings.Cut(strings.TrimPrefix(option, "--"), "=")
		if !joined && i+1 < len(all) && !strings.HasPrefix(all[i+1], "-") {
			value = all[i+1]
		}
		if name = strings.TrimPrefix(strings.ReplaceAll(name, "-", "_"), "loose_"); strings.HasPrefix(name, "plugin_load") {
			name, value = "plugin_load", values["plugin_load"]+";"+value
		}
		values[name] = value
	}
	return values, firstLine(complaint), ok
}

func mariaSettings(r *run) {
	const flush = "innodb_flush_log_at_trx_commit"
	if !r.learnOptionFiles() {
		return
	}
	files := usualOptionFiles
	if r.Config != "" {
		files = []string{r.Config}
		r.say(assistant.ConfigWord, r.Config)
	} else if slices.Contains(r.Options, noFiles) {
		files = nil
	}
	for _, path := range slices.Concat(files, r.extraFiles()) {
		r.say(assistant.UsesWord, path)
	}
	for _, option := range r.Options {
		r.say(assistant.OptionWord, option)
	}
	values, complaint, ok := r.options(r.arguments())
	if complaint != "" {
		r.warn(problem.StartInDoubt, "refused", "its configuration", "is refused by my_print_defaults: "+complaint)
	}
	if !ok {
		return
	}
	for plugin := range strings.SplitSeq(values["plugin_load"], ";") {
		name := strings.TrimSuffix(plugin[strings.LastIndex(plugin, "=")+1:], ".so") + ".so" // PLUGIN=FILE
		for _, dir := range []string{"lib/plugin", "lib/mysql/plugin", "lib64/mysql/plugin", "lib64/mariadb/plugin"} {
			if path := filepath.Join(cmp.Or(values["plugin_dir"], filepath.Join(r.Server.Program, "../..", dir)), name); exists(path) {
				r.say(assistant.UsesWord, path)
				break
			}
		}
	}
	if len(r.MountPoints) == 0 {
		return
	}
	if mariaData(r); values[flush] == "0" || values[flush] == "2" {
		r.warn(problem.CommitsUnflushed, flush, setter(flush, r.optionFiles()), "sets "+flush+" to "+values[flush])
	}
}

func (r *run) optionFiles() []string {
	return slices.Concat([]string{cmp.Or(r.Config, usualOptionFiles[1])}, withEnding(r.Files, ".cnf"), r.extraFiles())
}

func mariaData(r *run) {
	if slices.ContainsFunc(append(r.extraFiles(), cmp.Or(r.Config, "/")), r.onStorage) {
		return
	}
	if values, _, ok := r.options(nil); ok && values["datadir"] != "" {
		r.say(assistant.ChoiceWord, "datadir", setter("datadir", r.optionFiles()), resolved(values["datadir"]))
	}
}

// isMariaDB says so if the server is MySQL, which makes no such account and would log each try. Both may be called mysqld.
func (r *run) isMariaDB() bool {
	if strings.HasSuffix(r.Server.Program, "mariadbd") {
		return true
	}
	version, _, _ := r.tool(r.Server.Program, noFiles, "--version")
	if !strings.Contains(version, "-MariaDB") {
		r.say(assistant.UnknownWord, "it logs in only to MariaDB, because MySQL has no account for it")
		return false
	}
	return true
}

// mariaService logs in as the server's own user, for whom an installation makes an account. The server keeps one
// connection for such a user when it is full.
func mariaService(r *run) {
	self, err := users.System.ByID(r.ctx, users.User, os.Geteuid())
	if !r.Clients || err != nil || !r.learnOptionFiles() || !r.isMariaDB() {
		return
	}
	args := []string{"--no-defaults", "--batch", "--skip-column-names", "--connect-timeout=3", "--user=" + self.Name,
		"--execute=select @@max_connections < variable_value from information_schema.global_status where variable_name = 'Threads_connected'"}
	if values, _, _ := r.options(r.arguments()); values["socket"] != "" {
		args = append(args, "--socket="+values["socket"])
	}
	switch full, complaint, _ := r.tool(r.beside("mariadb", "mysql"), args...); {
	case strings.TrimSpace(full) == "1", tooMany.MatchString(complaint):
		r.warn(problem.ClientsRefused, "full", "max_connections", "is reached, so only administrators can still connect")
	case noSocket.MatchString(complaint):
		r.say(assistant.SkippedWord, "its connections", firstLine(complaint))
	case complaint != "":
		r.say(assistant.UnknownWord, "it cannot log in as "+self.Name+": "+firstLine(complaint))
	}
}
