//go:build linux

package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// The machines use the recipes' network, which the host does not see.
const (
	subnet        = "10.78.1"
	clientAddress = subnet + ".254"
)

// A service is an application, with what its owner knows besides the recipe. The commands are shell scripts.
type service struct {
	recipe
	name    string // of its group and its disk
	page    string
	address string
	port    int

	settings string // the file with the owner's own settings
	install  string // on each machine: the state after "apt-get install", and those settings
	seed     string // on the first machine: the data from before the recipe
	request  string // on the client: writes and reads, and prints "served"

	tuning         string // one more line that is valid in the settings
	reload, reopen string // where it runs
	rotate         string // on any node. The package's file for logrotate does the same, and then reopen
	follow         string // prints new lines of its logs, until it is stopped
}

func nginx() *service {
	const address, settings = subnet + ".100", "/etc/nginx/conf.d/shop.conf"
	const curl, url = "curl -q --noproxy '*' -fsS -m 3 ", " http://" + address + "/uploads/note"
	return &service{name: "nginx", page: "nginx.md", address: address, port: 80, settings: settings,
		install: `echo '# The shop
server { listen 80; server_name ` + address + `; root /var/www/html; location /uploads/ { dav_methods PUT; } }' >` +
			settings + "; systemctl start nginx",
		seed:    "install -d -o www-data /var/www/html/uploads",
		request: curl + "-X PUT -d served" + url + " && " + curl + url,
		tuning:  "server_tokens off;",
		reload:  "systemctl reload nginx",
		reopen:  "systemctl kill --kill-who=main --signal=USR1 nginx",
		rotate:  "for f in /var/log/nginx/*.log; do mv $f $f.1; install -m 640 -o www-data -g adm /dev/null $f; done",
		follow:  "tail -qF -n 0 /var/log/nginx/access.log /var/log/nginx/error.log",
	}
}

func mariadb() *service {
	const address, settings = subnet + ".101", "/etc/mysql/mariadb.conf.d/80-shop.cnf"
	return &service{name: "mariadb", page: "mariadb.md", address: address, port: 3306, settings: settings,
		install: `printf '# The shop\n[mariadbd]\nskip-name-resolve\ninnodb_log_file_size = 8M\n' >` + settings +
			"; rm -rf /var/lib/mysql/*",
		seed: `mariadb-install-db --user=mysql --skip-test-db --cross-bootstrap; systemctl start mariadb
			mariadb -e "create database shop; create user shop identified by 'secret'; grant all on shop.* to shop;
				create table shop.notes (note text)"`,
		request: "mariadb --no-defaults --connect-timeout=3 -h " + address + " -u shop -psecret -N shop " +
			`-e "insert into notes values ('served'); select note from notes limit 1"`,
		tuning: "max_connections = 200",
		reload: "mariadb-admin reload",
		reopen: "mariadb-admin --local flush-error-log flush-engine-log flush-general-log flush-slow-log",
		rotate: "journalctl --rotate",
		follow: "journalctl -f -n 0 -o cat _SYSTEMD_UNIT=mariadb.service",
	}
}

func postgresql(version string) *service {
	const address = subnet + ".102"
	settings, unit := "/etc/postgresql/"+version+"/main/conf.d/shop.conf", "postgresql@"+version+"-main"
	log := "/var/log/postgresql/postgresql-" + version + "-main.log"
	return &service{name: "postgres", page: "postgresql.md", address: address, port: 5432, settings: settings,
		// With the client's address in each line, and without checkpoints, other lines in the log stand out.
		install: "rm -rf /etc/postgresql/* /var/lib/postgresql/*\n" +
			"pg_createcluster " + version + " main -- --no-sync\n" +
			`printf '%s\n' '# The shop' "log_line_prefix = '%m %h '" 'log_checkpoints = off' >` + settings,
		seed: "systemctl start " + unit + `; runuser -u postgres -- psql -v ON_ERROR_STOP=1 -c "
			create user shop password 'secret'; create table notes (note text); grant all on notes to shop"`,
		request: "PGPASSWORD=secret PGCONNECT_TIMEOUT=3 /usr/lib/postgresql/" + version + "/bin/psql -h " + address +
			` -U shop -d postgres -XqAt -c "insert into notes values ('served') returning note"`,
		tuning: "work_mem = 8MB",
		reload: "systemctl reload " + unit,
		reopen: "true",
		rotate: fmt.Sprintf("rm -f %[1]s.1; cp -p %[1]s %[1]s.1; truncate -cs 0 %[1]s", log),
		follow: "tail -qF -n 0 " + log,
	}
}

// loadServices reads the recipes of the three services.
func loadServices(pages string) ([]*service, error) {
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/postgres") // the pattern is valid
	if len(found) == 0 {
		return nil, errors.New("the server of PostgreSQL is not installed")
	}
	return readServices(pages, strings.Split(found[len(found)-1], "/")[4])
}

func readServices(pages, postgresVersion string) ([]*service, error) {
	all := []*service{nginx(), mariadb(), postgresql(postgresVersion)}
	for _, v := range all {
		text, err := os.ReadFile(filepath.Join(pages, v.page))
		if err != nil {
			return nil, err
		}
		if v.recipe, err = parseRecipe(string(text), v.name, v.address, postgresVersion); err != nil {
			return nil, fmt.Errorf("%s: %w", v.page, err)
		}
	}
	return all, nil
}

func names(services []*service) []string {
	var all []string
	for _, v := range services {
		all = append(all, v.name)
	}
	return all
}
