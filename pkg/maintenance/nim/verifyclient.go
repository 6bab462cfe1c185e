package nim

import (
	"context"
	"errors"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// DisklessFacts are what the master has for a diskless client.
type DisklessFacts struct {
	Host        string
	Resources   []Object
	Directories map[string]error // its own on the master: nil if they can be used
}

// lookDiskless gathers the resources and directories of the diskless clients.
func (m *Machine) lookDiskless(ctx context.Context, f *Facts) {
	for _, c := range f.Clients() {
		if !c.Diskless() {
			continue
		}
		what := "the directories of " + c.Name
		if !f.Here {
			f.Missed[what] = "only the master itself sees it"
			continue
		}
		has, err := m.allocated(ctx, c.Name)
		if err != nil {
			f.Missed[what] = err.Error()
			continue
		}
		d := DisklessFacts{c.Host(), has, map[string]error{}}
		for _, r := range has {
			dir := r.directoryOf(c.Name)
			switch {
			case dir == "":
			case r.Get("server") != "master":
				f.Missed[dir] = "it is on " + r.Get("server")
			default:
				files, err := os.ReadDir(dir)
				if t := r.Get("type"); err == nil && len(files) == 0 && (t == TypeRoot || t == TypePaging) {
					err = errors.New("it is empty") // IBM: dkls_init fills these two
				}
				d.Directories[dir] = err
			}
		}
		f.Diskless[c.Name] = d
	}
}

func checkDiskless(f *Facts, h *found) {
	for _, name := range slices.Sorted(maps.Keys(f.Diskless)) {
		d := f.Diskless[name]
		switch lacks := lacking(d.Resources); {
		case len(d.Resources) == 0:
			h.add(api.SeverityWarning, name, "it is not initialised")
		case len(lacks) > 0:
			h.add(api.SeverityError, name, "it has no resource of the type %s", strings.Join(lacks, " or "))
		case f.SawBoots && !slices.ContainsFunc(f.Boots, func(b string) bool { return short(b) == short(d.Host) }):
			h.add(api.SeverityWarning, name, "it is not in /etc/bootptab, so it can boot only by DHCP")
		}
		for _, dir := range slices.Sorted(maps.Keys(d.Directories)) {
			if err := d.Directories[dir]; err != nil {
				h.add(api.SeverityError, name, "its directory %s cannot be used: %v", dir, err)
			}
		}
	}
}

// VerifyClient lets NIM check whether a client runs, and reports that with the findings about this client.
func (m *Machine) VerifyClient(ctx context.Context, name string) (api.VerifyReport, error) {
	r := api.VerifyReport{Time: time.Now(), Findings: []api.Finding{}}
	c, err := m.Client(ctx, name)
	if err == nil {
		err = m.ping(ctx, name)
	}
	if err == nil {
		c, err = m.Client(ctx, name)
	}
	if err != nil {
		return r, err
	}
	f := newFacts()
	f.Here, f.Objects, f.Names[c.Host()] = true, []Object{*c}, m.resolve(ctx, c.Host())
	m.lookBoots(f)
	m.lookDiskless(ctx, f)
	r.Subject, r.Nodes = "the NIM client "+name+" ("+c.Get("Mstate")+")", []string{name}
	for i := range Checks {
		if id := Checks[i].ID; id == "N05" || id == "N09" && !c.Diskless() || id == "N11" && len(f.Diskless) > 0 {
			Checks[i].report(f, &r, "")
		}
	}
	r.NotChecked = f.missed()
	return r, nil
}
