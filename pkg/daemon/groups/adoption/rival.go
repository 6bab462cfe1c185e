package adoption

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/proc"
)

// The code in rival*.go finds other cluster managers on this machine, Pacemaker and keepalived, whose configuration has
// resources of Holdfast's groups. It reads their files and the list of processes, and runs nothing.

// The managers that this package knows.
const (
	Pacemaker  = "Pacemaker"
	Keepalived = "keepalived"
)

// A Claim says that another manager's configuration has a resource of a group.
type Claim struct {
	Manager  string `json:"manager"`
	Group    string `json:"group"`
	Resource string `json:"resource"` // for example "address 10.1.1.10"
	Runs     bool   `json:"runs,omitempty"`
	Enabled  bool   `json:"enabled,omitempty"` // it starts at boot
	Idle     bool   `json:"idle,omitempty"`    // it was told to leave all that it has of the group alone
}

// Acts reports whether the manager would start or stop the resource now.
func (c Claim) Acts() bool { return c.Runs && !c.Idle }

// Present reports whether the manager runs, or will after a boot.
func (c Claim) Present() bool { return c.Runs || c.Enabled }

// Sentence describes the claim of a manager that is present.
func (c Claim) Sentence() string {
	how := "starts at boot"
	switch {
	case c.Acts():
		how = "runs"
	case c.Runs:
		how = "runs in maintenance mode"
	}
	return fmt.Sprintf("%s %s, and also has %s of group %s", c.Manager, how, c.Resource, c.Group)
}

// Remedy says how to end the claim without stopping the service.
func (c Claim) Remedy() string {
	switch {
	case c.Manager == Keepalived && c.Runs:
		return "End keepalived, on the standby first. This leaves its addresses in place: " +
			"systemctl disable keepalived; systemctl kill -s STOP keepalived; systemctl kill -s KILL keepalived"
	case c.Manager == Keepalived:
		return "Run: systemctl disable keepalived"
	case c.Acts():
		return "Put Pacemaker into maintenance mode: crm_attribute --name maintenance-mode --update true"
	}
	return "Switch Pacemaker off on all nodes: systemctl disable --now pacemaker corosync"
}

// A manager is how one program is found.
type manager struct {
	name, file, process, unit string
	// read returns a function that names a resource of a group which the configuration has too, or "".
	read func(root fs.FS, file string) (finder, error)
}

type finder func(d *cluster.Definition, g *cluster.ResourceGroup) (resource string, idle bool)

const cibFile = "var/lib/pacemaker/cib/cib.xml"

var managers = []manager{
	{Pacemaker, cibFile, "pacemakerd", "pacemaker.service", readCIB},
	{Keepalived, "etc/keepalived/keepalived.conf", "keepalived", "keepalived.service", readKeepalived},
}

// findRivals lists the claims on the groups of a definition, at most one for each manager and group. root is the machine's
// file system. The error names managers that are present, and whose configuration cannot be read.
func findRivals(root fs.FS, d *cluster.Definition) ([]Claim, error) {
	var claims []Claim
	var errs []error
	for _, m := range managers {
		find, err := m.read(root, m.file)
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) { // only root manages resources
			continue
		}
		c := Claim{Manager: m.name, Runs: runs(root, m.process), Enabled: enabled(root, m.unit)}
		if err != nil {
			if c.Present() {
				errs = append(errs, fmt.Errorf("read which resources %s has, from /%s: %w", m.name, m.file, err))
			}
			continue
		}
		for i := range d.ResourceGroups {
			g := &d.ResourceGroups[i]
			if c.Resource, c.Idle = find(d, g); c.Resource != "" {
				c.Group = g.Name
				claims = append(claims, c)
			}
		}
	}
	return claims, errors.Join(errs...)
}

// SBDRuns reports whether Pacemaker's sbd has the watchdog, or takes it at boot. Its unit starts only with corosync. On a
// machine that never had a deadman, the deadman's unit also leaves the watchdog to a cluster that is started by hand.
func SBDRuns(root fs.FS) bool {
	exists := func(file string) bool { _, err := fs.Stat(root, file); return err == nil }
	return runs(root, "sbd") || enabled(root, "sbd.service") &&
		(enabled(root, "corosync.service") || enabled(root, "pacemaker.service") || exists(cibFile) && !exists("var/lib/holdfast/had-deadman"))
}

// runs reports whether a living process has this name.
func runs(root fs.FS, name string) bool {
	dirs, _ := fs.Glob(root, "proc/[0-9]*") // the managers run only on Linux, which has it
	return slices.ContainsFunc(dirs, func(dir string) bool {
		text, _ := fs.ReadFile(root, dir+"/stat") // the process may have ended
		stat := proc.ParseStat(string(text))
		return stat.Alive && stat.Command == name
	})
}

func enabled(root fs.FS, unit string) bool {
	for _, kind := range []string{"*.wants", "*.requires"} {
		// A pattern for the name too, so that the link is listed and not followed.
		if links, _ := fs.Glob(root, path.Join("etc/systemd/system", kind, "["+unit[:1]+"]"+unit[1:])); len(links) > 0 {
			return true
		}
	}
	return false
}
