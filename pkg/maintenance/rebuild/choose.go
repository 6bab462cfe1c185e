package rebuild

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// ErrGone means that a disk of the old system is missing and no replacement was named.
var ErrGone = errors.New("the disk is gone")

type goneError struct{ error }

func (goneError) Is(target error) bool { return target == ErrGone }

// A Target says where a disk of the old system is recreated.
type Target struct {
	Was string // its name in ReaR's layout
	Now string // the disk's name in this machine now
}

// Choose selects the system disks among those that the machine has now. layout lists the disks that ReaR would
// recreate. named is the serial number or WWN of a new disk that replaces a missing one, or empty. Choose either
// resolves all disks or fails, because ReaR would match any remaining ones by size.
func (r *Record) Choose(layout []string, now []Disk, named string) ([]Target, error) {
	if len(r.System) == 0 {
		return nil, fmt.Errorf("the record of node %s names no disk: make the rescue ISO again", r.Node)
	}
	for _, name := range layout {
		if !slices.ContainsFunc(r.System, func(d Disk) bool { return d.Name == name }) {
			return nil, fmt.Errorf("ReaR's layout also has the disk %s, which is not one of the system's disks (%s): make the rescue ISO again", name, names(r.System))
		}
	}
	var out []Target
	taken := map[string]bool{}
	for i := range r.System {
		old := &r.System[i]
		disk, err := r.find(old, now, named)
		if err != nil {
			return nil, err
		}
		switch {
		case taken[disk.Name]:
			return nil, fmt.Errorf("two disks of the old system would be made anew on %s", disk.Name)
		case disk.Size < old.Size:
			return nil, fmt.Errorf("the disk %s (%s) has %d MiB, but the old one had %d MiB: use one that is at least as large", disk.Name, disk.ID(), disk.Size>>20, old.Size>>20)
		}
		taken[disk.Name] = true
		if slices.Contains(layout, old.Name) {
			out = append(out, Target{old.Name, disk.Name})
		}
	}
	if len(out) == 0 {
		return nil, fmt.Errorf("ReaR's layout has no disk: make the rescue ISO again")
	}
	return out, nil
}

// find returns the disk that old describes, or its replacement.
func (r *Record) find(old *Disk, now []Disk, named string) (*Disk, error) {
	same, err := one(now, old.is, old.ID())
	if err != nil {
		return nil, err
	}
	if same != nil {
		return same, r.allows(same)
	}
	if named == "" {
		return nil, goneError{fmt.Errorf("this machine has no disk with the %s, where the system of node %s was. If the disk was replaced, name the new one by its serial number. The machine has: %s",
			old.ID(), r.Node, identities(now))}
	}
	fresh, err := one(now, func(d *Disk) bool { return d.Serial == named || d.WWN == named }, "serial number or WWN "+named)
	if err != nil {
		return nil, err
	}
	if fresh == nil {
		return nil, fmt.Errorf("this machine has no disk with the serial number or WWN %s. It has: %s", named, identities(now))
	}
	return fresh, r.allowsNew(fresh)
}

// one returns the only disk that fits. Two matches are either two paths to one disk or copies, and cannot be told
// apart.
func one(now []Disk, fits func(*Disk) bool, what string) (*Disk, error) {
	var found *Disk
	for i := range now {
		if !fits(&now[i]) {
			continue
		}
		if found != nil {
			return nil, fmt.Errorf("%s and %s both have the %s. Disconnect one of them (disks with several paths are not supported)", found.Name, now[i].Name, what)
		}
		found = &now[i]
	}
	return found, nil
}

// allows refuses a disk of the old system that has since been used for something else.
func (r *Record) allows(d *Disk) error {
	if err := r.readable(d); err != nil {
		return err
	}
	if foreign := r.ofCluster(d.Marks); len(foreign) > 0 {
		return fmt.Errorf("the disk %s (%s) carries %s, which belongs to the cluster or was on another disk. It is not overwritten", d.Name, d.ID(), list(foreign))
	}
	return nil
}

// allowsNew requires a new disk to be empty, or to hold only the leftovers of an earlier attempt.
func (r *Record) allowsNew(d *Disk) error {
	if i := slices.IndexFunc(r.Others, func(o Disk) bool { return d.is(&o) }); i >= 0 {
		return fmt.Errorf("the disk %s (%s) is not new: node %s had it beside its system disk, as %s. It is not overwritten", d.Name, d.ID(), r.Node, r.Others[i].Name)
	}
	if err := r.allows(d); err != nil {
		return err
	}
	var foreign []Mark
	own := false
	for _, m := range d.Marks {
		was := slices.ContainsFunc(r.System, func(o Disk) bool {
			return o.has(m) || m.Group != "" && slices.ContainsFunc(o.Marks, func(x Mark) bool { return x.Group == m.Group })
		})
		own = own || was
		if !was && !m.Table {
			foreign = append(foreign, m)
		}
	}
	if !own && len(foreign) == 0 {
		foreign = d.Marks
	}
	if len(foreign) > 0 {
		return fmt.Errorf("the disk %s (%s) is not empty: it carries %s. If nobody needs that, run wipefs -a %s, and start again", d.Name, d.ID(), list(foreign), d.Name)
	}
	return nil
}

func (r *Record) readable(d *Disk) error {
	if d.Fault != "" {
		return fmt.Errorf("the disk %s (%s) cannot be read, so nobody knows what is on it: %s", d.Name, d.ID(), d.Fault)
	}
	return nil
}

// Check refuses a record from which the disks could not be identified again. It runs on the node itself, while the node
// is healthy.
func (r *Record) Check() error {
	for i := range r.System {
		if d := &r.System[i]; d.Serial == "" && d.WWN == "" {
			return fmt.Errorf("the system disk %s has neither a serial number nor a WWN, so it could not be told from the cluster's disks. On a virtual machine, set a serial number", d.Name)
		}
	}
	_, err := r.Choose(diskNames(r.System), slices.Concat(r.System, r.Others), "")
	return err
}

func diskNames(disks []Disk) []string {
	var out []string
	for _, d := range disks {
		out = append(out, d.Name)
	}
	return out
}

func names(disks []Disk) string { return strings.Join(diskNames(disks), ", ") }

func identities(disks []Disk) string {
	var out []string
	for _, d := range disks {
		out = append(out, fmt.Sprintf("%s (%s, %d MiB)", d.Name, d.ID(), d.Size>>20))
	}
	if len(out) == 0 {
		return "no disk"
	}
	return strings.Join(out, ", ")
}
