package shipped

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/assistant"
	"github.com/holdfast-ha/holdfast/pkg/cause"
	"github.com/holdfast-ha/holdfast/pkg/host/users"
)

// usualOptionFiles are read if a node has them, unless the server is given a file of its own.
var usualOptionFiles = []string{"/etc/my.cnf", "/etc/mysql/my.cnf"}

// options asks for those that the next start would find in its files. The last of each name counts, except of plugins.
func (r *run) options(file string, more []string) (values map[string]string, complaint string, ok bool) {
	var args []string
	if file != "" {
		args = []string{"--defaults-file=" + file}
	}
	groups := "--mysqld" // all that the server reads; only MariaDB's tool knows this
	if !strings.HasSuffix(r.Server.Program, "mariadbd") {
		groups = "mysqld"
	}
	out, complaint, ok := r.tool(r.beside("my_print_defaults"), append(args, groups)...)
	values = map[string]string{}
	for _, option := range slices.Concat(strings.Split(out, "\n"), more) {
		name, value, _ := strings.Cut(strings.TrimPrefix(option, "--"), "=")
		if name = strings.TrimPrefix(strings.ReplaceAll(name, "-", "_"), "loose_"); strings.HasPrefix(name, "plugin_load") {
			name, value = "plugin_load", values["plugin_load"]+";"+value
		}
		values[name] = value
	}
	return values, firstLine(complaint), ok
}

// ownOptionFile returns the file that the server reads in place of the usual ones, or "".
func (r *run) ownOptionFile() string {
	for _, word := range r.arguments() {
		if file, ok := strings.CutPrefix(word, "--defaults-file="); ok {
			return file
		}
	}
	return ""
}

func mariaSettings(r *run) {
	const flush = "innodb_flush_log_at_trx_commit"
	r.Config = r.ownOptionFile()
	files := usualOptionFiles
	if r.Config != "" {
		files = []string{r.Config}
		r.say(assistant.ConfigWord, r.Config)
	}
	for _, path := range files {
		r.say(assistant.UsesWord, path)
	}
	values, complaint, ok := r.options(r.Config, r.arguments())
	if complaint != "" {
		r.warn(cause.StartInDoubt, "refused", "its configuration", "is refused by my_print_defaults: "+complaint)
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
		r.warn(cause.CommitsUnflushed, flush, setter(flush, r.optionFiles()), "sets "+flush+" to "+values[flush])
	}
}

func (r *run) optionFiles() []string {
	return append([]string{cmp.Or(r.Config, usualOptionFiles[1])}, withEnding(r.Files, ".cnf")...)
}

func mariaData(r *run) {
	if values, _, ok := r.options(r.Config, nil); ok && values["datadir"] != "" && !r.onStorage(cmp.Or(r.Config, "/")) {
		r.say(assistant.ChoiceWord, "datadir", setter("datadir", r.optionFiles()), resolved(values["datadir"]))
	}
}

// mariaService logs in as the server's own user, for whom an installation makes an account. The server keeps one
// connection for such a user when it is full.
func mariaService(r *run) {
	const tooMany = "ERROR 1040 "
	self, err := users.System.ByID(r.ctx, users.User, os.Geteuid())
	if !r.Clients || err != nil {
		return
	}
	args := []string{"--no-defaults", "--batch", "--skip-column-names", "--connect-timeout=3", "--user=" + self.Name,
		"--execute=select @@max_connections < variable_value from information_schema.global_status where variable_name = 'Threads_connected'"}
	if values, _, _ := r.options(r.ownOptionFile(), r.arguments()); values["socket"] != "" {
		args = append(args, "--socket="+values["socket"])
	}
	switch full, complaint, _ := r.tool(r.beside("mariadb", "mysql"), args...); {
	case strings.TrimSpace(full) == "1", strings.HasPrefix(complaint, tooMany):
		r.warn(cause.ClientsRefused, "full", "max_connections", "is reached, so only administrators can still connect")
	case complaint != "":
		r.say(assistant.UnknownWord, "it cannot log in as "+self.Name+": "+firstLine(complaint))
	}
}
