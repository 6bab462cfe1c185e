package nim

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// A Check is one requirement of a network installation.
type Check struct {
	ID, Title, Why, Fix string
	run                 func(f *Facts, h *found)
}

// Checks lists all checks. They are documented in docs/tasks/nim.md.
var Checks = []Check{
	{"N01", "the master's daemons run", "without them no client can boot from the network, or mount what it needs",
		"start it: startsrc -s NAME. bootps and tftp are lines in /etc/inetd.conf; remove the # and run refresh -s inetd", checkDaemons},
	{"N02", "ports answer", "an installation stops half way if a firewall blocks one of them", "start the daemon, or open the port in the firewall", checkPorts},
	{"N03", "boot images can be read by TFTP", "this is the first thing that a machine reads when it boots from the network",
		"allow UDP port 69 and the answers from higher ports, and allow /tftpboot in /etc/tftpaccess.ctl. If the file is missing, run nim -Fo check SPOT", checkReads},
	{"N04", "exports can be mounted", "a client gets its system over NFS", "check the names (N05), and the export with the command exportfs", checkMounts},
	{"N05", "names resolve in both directions", "the master exports to names, and NFS compares them with the address from which a client comes",
		"correct /etc/hosts or the name server, on the master and on the client", checkNames},
	{"N06", "levels fit: master, SPOT, image", "a master cannot serve a newer SPOT, and a SPOT cannot restore a newer image. This is often found out only after the disk was overwritten",
		"update the master, or make a SPOT of the image's level: clmgr add nim_resource NAME FROM=/path/to/AIX.iso", checkLevels},
	{"N07", "resources can be used", "NIM refuses operations with a resource that is not ready", "run nim -Fo check NAME, and read /var/adm/ras/nim.log", checkResources},
	{"N08", "there is free room", "NIM breaks off when a file system is full, and leaves half a resource", "make the file system larger: chfs -a size=+10G", checkRoom},
	{"N09", "clients are ready", "NIM begins nothing on a client while an earlier operation counts as running", "if nothing runs there any more: clmgr clear nim_client NAME", checkClients},
	{"N10", "no old entries in /etc/bootptab", "a machine that boots from the network by mistake would be installed again", "clmgr clear nim_client NAME", checkBoots},
	{"N11", "diskless clients can boot", "a diskless client mounts its root and its paging file from the master",
		"restore a lost directory from a backup. Initialise a new client with clmgr install nim_client NAME SPOT=name ROOT=name PAGING=name", checkDiskless},
}

// notSeen lists the things that only the machine being installed could check.
var notSeen = []string{"BOOTP between the master and each client's network (routers must forward it)", "levels of the images in each lpp_source",
	"the boot list and the network adapter of each client"}

const (
	fewMiB   = 10 << 10 // less may be too little for the next resource
	emptyMiB = 1 << 10
)

type found struct {
	check *Check
	list  []api.Finding
}

func (h *found) add(s api.Severity, object, format string, args ...any) {
	h.list = append(h.list, api.Finding{Check: h.check.ID, Title: h.check.Title, Severity: s, Object: object, Saw: fmt.Sprintf(format, args...), Why: h.check.Why, Fix: h.check.Fix})
}

// Judge builds a report from the facts. It does no I/O.
func Judge(f *Facts, now time.Time) api.VerifyReport {
	r := api.VerifyReport{Time: now, Subject: "the NIM master " + f.Master, Nodes: []string{f.Master}, Findings: []api.Finding{}}
	for i := range Checks {
		if f.sees(Checks[i].ID) { // otherwise Missed says why
			Checks[i].report(f, &r, "")
		}
	}
	r.NotChecked = append(f.missed(), notSeen...)
	return r
}

func (f *Facts) missed() (list []string) {
	for _, what := range slices.Sorted(maps.Keys(f.Missed)) {
		list = append(list, what+": "+f.Missed[what])
	}
	return list
}

// report runs the check and adds its findings. node is the node that gathered the facts, or empty if the report covers
// only one.
func (c *Check) report(f *Facts, r *api.VerifyReport, node string) {
	h := &found{check: c}
	c.run(f, h)
	if r.Checks++; len(h.list) == 0 {
		r.Passed++
	}
	for i := range h.list {
		h.list[i].Node = node
	}
	r.Findings = append(r.Findings, h.list...)
}

// sees reports whether a check has any facts to judge. A check without facts has not passed.
func (f *Facts) sees(check string) bool {
	switch check {
	case "N01":
		return len(f.Daemons) > 0
	case "N03":
		return len(f.Reads) > 0
	case "N04":
		return len(f.Mounts) > 0
	case "N08":
		return len(f.Free) > 0
	case "N10":
		return f.SawBoots
	case "N11":
		return f.Here
	}
	return true
}

func checkDaemons(f *Facts, h *found) {
	for _, name := range slices.Concat(daemons, subservers) {
		if runs, seen := f.Daemons[name]; seen && !runs {
			h.add(api.SeverityError, name, "it does not run")
		}
	}
}

func checkPorts(f *Facts, h *found) {
	for _, what := range slices.Sorted(maps.Keys(f.Ports)) {
		if err := f.Ports[what]; err != nil {
			s := api.SeverityError
			if strings.HasPrefix(what, "nimsh") { // a client that is to be reinstalled need not answer
				s = api.SeverityWarning
			}
			h.add(s, "", "%s does not answer: %v", what, err)
		}
	}
}

func checkReads(f *Facts, h *found) {
	for _, file := range slices.Sorted(maps.Keys(f.Reads)) {
		if err := f.Reads[file]; err != nil {
			h.add(api.SeverityError, file, "%v", err)
		}
	}
}

func checkMounts(f *Facts, h *found) {
	for _, dir := range slices.Sorted(maps.Keys(f.Mounts)) {
		if err := f.Mounts[dir]; err != nil {
			h.add(api.SeverityError, dir, "it cannot be mounted: %v", err)
		}
	}
}

func short(host string) string {
	name, _, _ := strings.Cut(host, ".")
	return strings.ToLower(name)
}

func checkNames(f *Facts, h *found) {
	for _, host := range slices.Sorted(maps.Keys(f.Names)) {
		switch n := f.Names[host]; {
		case n.Err != nil:
			h.add(api.SeverityError, host, "it does not resolve: %s", causeOf(n.Err))
		case len(n.Back) == 0:
			h.add(api.SeverityError, host, "its address %s does not resolve to a name", n.Address)
		case !slices.ContainsFunc(n.Back, func(b string) bool { return short(b) == short(host) }):
			h.add(api.SeverityError, host, "its address %s resolves to %s", n.Address, n.Back[0])
		}
	}
}

// causeOf returns an error's text without the advice and the command, for findings that have their own.
func causeOf(err error) string {
	if t, ok := errors.AsType[*Trouble](err); ok {
		return t.Text
	}
	return err.Error()
}

// checkLevels checks that the levels satisfy master >= SPOT >= image. A master cannot have clients or SPOTs newer than
// itself (IBM support 1137322).
func checkLevels(f *Facts, h *found) {
	newest := Level{}
	for i := range f.Objects {
		o := &f.Objects[i]
		if o.Get("type") != TypeSPOT {
			continue
		}
		l := o.Level()
		if l.Newer(f.Level) {
			h.add(api.SeverityError, o.Name, "the SPOT has level %s, but the master has %s", l, f.Level)
		}
		if o.Ready() && (!newest.Known() || l.Newer(newest)) {
			newest = l
		}
	}
	for i := range f.Objects {
		if o := &f.Objects[i]; o.Get("type") == TypeImage {
			switch l := o.Level(); {
			case !l.Known():
				h.add(api.SeverityWarning, o.Name, "NIM does not know the level of the image")
			case !newest.Known():
				h.add(api.SeverityError, o.Name, "there is no SPOT with which this image could be restored")
			case l.Newer(newest):
				h.add(api.SeverityError, o.Name, "the image has level %s, but the newest SPOT has %s", l, newest)
			}
		}
	}
}

func checkResources(f *Facts, h *found) {
	spot, source := false, false
	for i := range f.Objects {
		o := &f.Objects[i]
		if o.Get("class") != ClassResources {
			continue
		}
		if r := o.Get("Rstate"); r != "" && !o.Ready() {
			h.add(api.SeverityError, o.Name, "the %s is %q", o.Get("type"), r)
			continue
		}
		spot = spot || o.Get("type") == TypeSPOT
		source = source || o.Get("type") == TypeImage || o.Get("type") == TypeSource && o.Get("simages") == "yes"
	}
	if !spot {
		h.add(api.SeverityError, "", "there is no SPOT that can be used, so no machine can boot")
	}
	if !source {
		h.add(api.SeverityError, "", "there is neither an image (mksysb) nor an lpp_source with simages=yes, so there is nothing to install")
	}
}

func checkRoom(f *Facts, h *found) {
	for _, dir := range slices.Sorted(maps.Keys(f.Free)) {
		switch free := f.Free[dir]; {
		case free < emptyMiB:
			h.add(api.SeverityError, dir, "only %d MiB are free", free)
		case free < fewMiB:
			h.add(api.SeverityWarning, dir, "only %.1f GiB are free; a new level of AIX needs about 10 GiB", float64(free)/1024)
		}
	}
}

func checkClients(f *Facts, h *found) {
	for _, c := range f.Clients() {
		if c.Diskless() { // N11 judges it. The advice here would delete its files
			continue
		}
		if !c.Ready() {
			h.add(api.SeverityWarning, c.Name, "its state is %q", c.Get("Cstate"))
		} else if c.Get("Cstate_result") == "failure" {
			h.add(api.SeverityWarning, c.Name, "its last operation has failed")
		}
	}
}

func checkBoots(f *Facts, h *found) {
	for _, host := range f.Boots {
		i := slices.IndexFunc(f.Clients(), func(c *Object) bool { return short(c.Host()) == short(host) })
		switch {
		case i < 0:
			h.add(api.SeverityWarning, host, "it is in /etc/bootptab, but NIM has no such client")
		case f.Clients()[i].Ready() && !f.Clients()[i].Diskless(): // a diskless client needs its entry for each boot
			h.add(api.SeverityWarning, host, "it is in /etc/bootptab, but no installation is prepared")
		}
	}
}
