package pgserver

import (
	"os"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/platform/safepath"
)

// mostTablespaces bounds the search in a directory that the database's user can fill.
const mostTablespaces = 1000

// Places are the directories in which a copy's data lies.
type Places struct {
	Data, WAL   string
	Tablespaces []string
}

// All lists the places.
func (p Places) All() []string { return append([]string{p.Data, p.WAL}, p.Tablespaces...) }

// Places follows the links to the data. A link that root must not follow leads nowhere.
func (d Directory) Places() Places {
	p := Places{Data: safepath.Place(string(d))}
	d = Directory(p.Data)
	p.WAL = safepath.Place(d.file("pg_wal"))
	dir, err := safepath.Open(d.file("pg_tblspc"), os.O_RDONLY|unix.O_DIRECTORY)
	if err != nil { // there is no copy yet
		return p
	}
	defer dir.Close()
	names, _ := dir.Readdirnames(mostTablespaces)
	for _, name := range names {
		p.Tablespaces = append(p.Tablespaces, safepath.Place(d.file("pg_tblspc/"+name)))
	}
	return p
}
