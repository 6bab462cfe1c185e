package pgserver

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// units is where systemd links the enabled units. Tests replace it.
var units = "/etc/systemd/system"

var startsNotByItself = regexp.MustCompile(`(?m)^\s*(manual|disabled)\b`)

// BootStart says what starts the server outside the cluster, and returns the command against it.
func (l Layout) BootStart() (what, fix string) {
	unit := map[string]string{agentData: "postgresql", "/var/lib/pgsql/" + l.Version() + "/data": "postgresql-" + l.Version()}[l.Data]
	if version, name, ok := debianNames(l.Config); ok {
		file := filepath.Join(filepath.Dir(l.Config), "start.conf")
		if text, _ := readFile(file); !startsNotByItself.MatchString(text) {
			return file + " lets boots and package upgrades start the database", fmt.Sprintf("echo manual >%s && systemctl daemon-reload", file)
		}
		unit = "postgresql@" + version + "-" + name
	}
	if links, _ := filepath.Glob(filepath.Join(units, "*.wants", unit+".service")); unit != "" && len(links) > 0 {
		return "the unit " + unit + " starts the database at boot", "systemctl disable " + unit
	}
	return "", ""
}

// Checksums reports whether the data has checksums. pg_control has the answer at a place that depends on the version, so
// this reads the header of a page that every database has.
func (d Directory) Checksums() (on, known bool) {
	const offset = 8
	pages, _ := filepath.Glob(d.file("global/[1-9]*[0-9]"))
	for _, name := range pages {
		if page, _ := readFile(name); len(page) > offset+2 {
			return page[offset:offset+2] != "\x00\x00", true
		}
	}
	return false, false
}

// HasUnloggedRows reports whether an unlogged table may have rows. Such a table has an empty file that ends in _init,
// by which each recovery replaces it.
func (d Directory) HasUnloggedRows() bool {
	for _, pattern := range []string{"base/*/*_init", "pg_tblspc/*/*/*/*_init"} {
		forks, _ := filepath.Glob(d.file(pattern))
		for _, fork := range forks {
			empty, err1 := os.Lstat(fork)
			table, err2 := os.Lstat(strings.TrimSuffix(fork, "_init"))
			if err1 == nil && err2 == nil && empty.Size() == 0 && table.Size() > 0 {
				return true
			}
		}
	}
	return false
}

// CheckUnlogged returns an error if a start as a standby would lose rows that an ordinary start keeps.
func (d Directory) CheckUnlogged() error {
	if d.state() != shutDown || exists(d.file("standby.signal")) || !d.HasUnloggedRows() {
		return nil
	}
	return fmt.Errorf("%s has rows in unlogged tables, and the cluster's first start empties those. Start the server by hand, "+
		"run ALTER TABLE NAME SET LOGGED or TRUNCATE NAME for each table whose relpersistence in pg_class is u, and stop it again", d)
}
