package aix

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// With reserve_policy=PR_exclusive, the driver registers the host's key and reserves a disk when it opens it. devrsrv
// cannot reserve, but a preempt passes an existing reservation on, so the disk is never free in between.

var (
	_ executor.DiskTaker = (*VolumeGroups)(nil)
	_ executor.KeyKeeper = (*VolumeGroups)(nil)
)

// Service actions of PERSISTENT RESERVE OUT.
const (
	preemptAndAbort   = "5"
	registerAndIgnore = "6"
)

// kindKeys is the scope of ExpelOthers. In the volume group's own scope it would make probes inconclusive.
const kindKeys executor.Kind = "disk_keys"

// exclusiveTypes has devrsrv's numbers, which differ from SCSI's, for the types that only their holder can write under
// once all other keys are gone.
var exclusiveTypes = map[string]int{"PR_WE": 1, "PR_EA": 2, "PR_WE_RO": 3, "PR_EA_RO": 4}

// A reservationReport is the output of devrsrv -c query about a persistent reservation.
type reservationReport struct {
	state, kind, own, holder string
	registered               []string
}

func parseReservationReport(text string) (rep reservationReport) {
	field := ""
	for line := range strings.Lines(text) {
		name, value, named := strings.Cut(line, ":")
		if named {
			field = strings.TrimSpace(name)
		} else {
			value = line // keys may go on in the next lines
		}
		words := strings.Fields(value)
		switch {
		case len(words) == 0:
		case field == "Registered PR Keys":
			rep.registered = append(rep.registered, words...)
		case !named:
		case field == "Device Reservation State":
			rep.state = strings.Join(words, " ")
		case field == "PR Type":
			rep.kind = words[0]
		case field == "ODM PR Key Value":
			rep.own = words[0]
		case field == "PR Holder Key Value":
			rep.holder = words[0]
		}
	}
	return rep
}

// keyValue returns the number that a key stands for, or 0, which is no key.
func keyValue(key string) uint64 {
	base := 10
	if digits, hex := strings.CutPrefix(strings.ToLower(key), "0x"); hex {
		key, base = digits, 16
	}
	n, err := strconv.ParseUint(key, base, 64)
	if err != nil {
		return 0
	}
	return n
}

// everyDisk is like ownDisks, but fails if the resource names a disk that this node lacks.
func (x *VolumeGroups) everyDisk(ctx context.Context, r executor.Resource) ([]pvInfo, error) {
	own, err := x.ownDisks(ctx, r)
	if err != nil {
		return nil, err
	}
	for _, id := range r.VolumeGroup.PhysicalVolumes {
		if !slices.ContainsFunc(own, func(p pvInfo) bool { return p.pvid == id }) {
			return nil, fmt.Errorf("lspv does not list the disk %s of volume group %s: check its paths with lspath, and run cfgmgr. "+
				"If it was removed, correct the volume group's PHYSICAL_VOLUMES", id, r.VolumeGroup.Name)
		}
	}
	return own, nil
}

// Keys implements executor.DiskTaker.
func (x *VolumeGroups) Keys(ctx context.Context, r executor.Resource) (map[string]string, error) {
	own, err := x.everyDisk(ctx, r)
	if err != nil {
		return nil, err
	}
	keys := map[string]string{}
	for _, p := range own {
		o := x.sys.ask(ctx, r, "lsattr", "-E", "-l", p.disk)
		if o.Err != nil {
			return nil, fmt.Errorf("read the attributes of %s: %w", p.disk, failed(o))
		}
		values := map[string]string{}
		for line := range strings.Lines(o.Output) {
			if f := strings.Fields(line); len(f) > 1 {
				values[f[0]] = f[1]
			}
		}
		key := keyValue(values["PR_key_value"])
		if values["reserve_policy"] != "PR_exclusive" || key == 0 {
			return nil, fmt.Errorf("disk %s is not set up for reservations. While it is not in use, run with a key that no other node has: "+
				"chdev -l %s -a PR_key_value=0xKEY -a reserve_policy=PR_exclusive", p.disk, p.disk)
		}
		keys[p.pvid] = fmt.Sprintf("%#x", key)
	}
	return keys, nil
}

// queryReservation avoids an exclusive open (-e), which could make a varyon on this node fail.
func (x *VolumeGroups) queryReservation(ctx context.Context, r executor.Resource, disk string) (reservationReport, error) {
	o := x.sys.ask(ctx, r, "devrsrv", "-c", "query", "-e", "-l", disk)
	if o.Err != nil {
		return reservationReport{}, fmt.Errorf("disk %s of volume group %s does not answer: %w", disk, r.VolumeGroup.Name, failed(o))
	}
	return parseReservationReport(o.Output), nil
}

func (x *VolumeGroups) readReservation(ctx context.Context, r executor.Resource, p pvInfo) (executor.Reservation, error) {
	rep, err := x.queryReservation(ctx, r, p.disk)
	switch {
	case err != nil:
	case !strings.HasPrefix(rep.state, "PR EXCLUSIVE"):
		err = fmt.Errorf("disk %s of volume group %s has no exclusive persistent reservation (devrsrv shows %q)", p.disk, r.VolumeGroup.Name, rep.state)
	case exclusiveTypes[rep.kind] == 0 || keyValue(rep.holder) == 0 || keyValue(rep.own) == 0:
		err = fmt.Errorf("the output of devrsrv -c query -e -l %s is not understood: type %q, holder's key %q, own key %q", p.disk, rep.kind, rep.holder, rep.own)
	}
	return executor.Reservation{Disk: p.disk, ID: p.pvid, Holder: rep.holder, Own: rep.own, Type: exclusiveTypes[rep.kind]}, err
}

// Reservations implements executor.DiskTaker.
func (x *VolumeGroups) Reservations(ctx context.Context, r executor.Resource) ([]executor.Reservation, error) {
	if _, err := x.Keys(ctx, r); err != nil {
		return nil, err
	}
	own, err := x.everyDisk(ctx, r)
	if err != nil {
		return nil, err
	}
	var out []executor.Reservation
	for _, p := range own {
		found, err := x.readReservation(ctx, r, p)
		if err != nil {
			return nil, err
		}
		out = append(out, found)
	}
	return out, nil
}

var pvidWord = regexp.MustCompile(`\b[0-9a-f]{16}`)

// Preempt implements executor.DiskTaker.
func (x *VolumeGroups) Preempt(ctx context.Context, r executor.Resource, found []executor.Reservation) error {
	if len(found) == 0 {
		return fmt.Errorf("no disk of volume group %s is known", r.VolumeGroup.Name)
	}
	for _, f := range found {
		if err := x.preemptDisk(ctx, r, f); err != nil {
			return err
		}
	}
	// Only now can this node read whether the holder has added disks.
	o := x.sys.ask(ctx, r, "lqueryvg", "-p", found[0].Disk, "-P")
	members := map[string]bool{}
	for _, id := range pvidWord.FindAllString(o.Output, -1) {
		members[id] = true
	}
	if o.Err != nil {
		return fmt.Errorf("list the disks of volume group %s with lqueryvg: %w", r.VolumeGroup.Name, failed(o))
	}
	if !members[found[0].ID] {
		return fmt.Errorf("the output of lqueryvg -p %s -P is not understood: it lacks the disk's own PVID", found[0].Disk)
	}
	for _, f := range found {
		delete(members, f.ID)
	}
	if len(members) > 0 {
		return fmt.Errorf("volume group %s has disks that this node does not count to it: %s. Add them to its PHYSICAL_VOLUMES",
			r.VolumeGroup.Name, strings.Join(slices.Sorted(maps.Keys(members)), ", "))
	}
	for _, f := range found { // last, because closing a disk may have ended its reservation
		if err := x.checkHeld(ctx, r, f.Disk); err != nil {
			return err
		}
	}
	return nil
}

func (x *VolumeGroups) reserveOut(ctx context.Context, r executor.Resource, f executor.Reservation, action, key, other string) executor.Outcome {
	return x.sys.run(ctx, step{r: r, op: "devrsrv", timeout: 3 * x.sys.o.QueryTimeout, command: "devrsrv",
		args: []string{"-c", "prout", "-s", action, "-r", key, "-k", other, "-t", strconv.Itoa(f.Type), "-l", f.Disk}})
}

// ExpelOthers implements executor.KeyKeeper. It does not register, so it fails once this node has been preempted itself.
func (x *VolumeGroups) ExpelOthers(ctx context.Context, r executor.Resource) (disks []string, err error) {
	own, err := x.ownDisks(ctx, r)
	r.Kind = kindKeys
	for _, p := range own {
		rep, unread := x.queryReservation(ctx, r, p.disk)
		key := keyValue(rep.own)
		if err = errors.Join(err, unread); key == 0 || keyValue(rep.holder) != key {
			continue
		}
		for _, other := range slices.Compact(slices.Sorted(slices.Values(rep.registered))) { // each path has an entry
			if keyValue(other) == key {
				continue
			}
			disks = append(disks, p.disk)
			if o := x.reserveOut(ctx, r, executor.Reservation{Disk: p.disk, Type: exclusiveTypes[rep.kind]}, preemptAndAbort, rep.own, other); o.Err != nil {
				err = errors.Join(err, fmt.Errorf("remove the key %s from disk %s: %w", other, p.disk, failed(o)))
			}
		}
	}
	return slices.Compact(disks), err
}

// preemptDisk names the holder's key, so it fails if the disk has changed hands since it was read. It preempts this
// node's own key too, because a cloned partition may have the same.
func (x *VolumeGroups) preemptDisk(ctx context.Context, r executor.Resource, f executor.Reservation) error {
	order := func(action, key, other string) executor.Outcome { return x.reserveOut(ctx, r, f, action, key, other) }
	x.sys.log.Warn("taking a disk from another node", "disk", f.Disk, "volume_group", r.VolumeGroup.Name, "key", f.Holder)
	// IBM's page lists this action, but the usage text does not. A devrsrv without it may register by itself.
	registered := order(registerAndIgnore, "0", f.Own)
	o := order(preemptAndAbort, f.Own, f.Holder)
	switch {
	case o.Err == nil:
		return nil
	case registered.Err != nil:
		return fmt.Errorf("preempt disk %s: %w; register with it: %w", f.Disk, failed(o), failed(registered))
	}
	return fmt.Errorf("preempt disk %s: %w", f.Disk, failed(o))
}

// checkHeld reads back that this node holds the disk, and that no other key is registered.
func (x *VolumeGroups) checkHeld(ctx context.Context, r executor.Resource, disk string) error {
	rep, err := x.queryReservation(ctx, r, disk)
	if err != nil {
		return err
	}
	own := keyValue(rep.own)
	foreign := slices.ContainsFunc(rep.registered, func(key string) bool { return keyValue(key) != own })
	if !strings.HasPrefix(rep.state, "PR EXCLUSIVE") || own == 0 || keyValue(rep.holder) != own || len(rep.registered) == 0 || foreign {
		return fmt.Errorf("disk %s is not reserved for this node alone: devrsrv shows %q, the holder %q and the keys %q",
			disk, rep.state, rep.holder, strings.Join(rep.registered, " "))
	}
	return nil
}

// takeOver replaces the exclusive reservation of a node that is gone with this node's. Clearing it would leave the disk
// open for a moment to a node whose disks were taken.
func (x *VolumeGroups) takeOver(ctx context.Context, r executor.Resource, p pvInfo) error {
	found, err := x.readReservation(ctx, r, p)
	if err == nil {
		err = x.preemptDisk(ctx, r, found)
	}
	if err != nil {
		return err
	}
	return x.checkHeld(ctx, r, p.disk)
}
