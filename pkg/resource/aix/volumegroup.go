package aix

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// VolumeGroups is the executor of volume groups. It uses plain varyonvg and varyoffvg or, if the definition asks for it
// and RSCT's group services run, enhanced concurrent mode, active here and passive elsewhere.
//
// LVM marks on the disks that a volume group is varied on, and a crash leaves that mark behind. It is overridden (-O)
// only when the last holder is proven to be gone (executor.Proof). Safety does not depend on the mark: the lease and
// the fence ensure that only one node has the volume group.
type VolumeGroups struct {
	sys *System
	// failedDisks has the disks that LVM gave up because they did not answer, and not on an administrator's order.
	failedDisks *executor.Holdings[bool]
	syncs       syncQueue
	// changing is held for reading by each LVM command of ours, and for writing during the search for other people's.
	changing  sync.RWMutex
	importing sync.Mutex // importvg picks a major number and rewrites /etc/filesystems
}

var (
	_ executor.Executor = (*VolumeGroups)(nil)
	_ executor.Watcher  = (*VolumeGroups)(nil)
)

// VolumeGroups returns the executor of volume groups.
func (s *System) VolumeGroups() *VolumeGroups {
	return &VolumeGroups{sys: s, failedDisks: executor.NewHoldings[bool](s.o.Runner, executor.KindVolumeGroup, s.log),
		syncs: syncQueue{turn: make(chan struct{}, 1)}}
}

// Kind returns executor.KindVolumeGroup.
func (x *VolumeGroups) Kind() executor.Kind { return executor.KindVolumeGroup }

// Message IDs, as documented.
const (
	idNotVariedOn = "0516-010" // must be varied on
	idNoGroup     = "0516-306" // not in the ODM
	idNoQuorum    = "0516-052" // cannot be varied on without a quorum
	idNoCopies    = "0516-013" // no good copies of the descriptor area
	idNotOpened   = "0516-024" // a disk cannot be opened
	idOpenVolume  = "0516-012" // a logical volume must be closed
	idLocked      = "0516-1201"
	idElsewhere   = "0516-1972" // varied on at another node; ID from memory, so used only for advice
)

// Validate checks that the volume group is known here or can be imported, and that its mode is available.
func (x *VolumeGroups) Validate(ctx context.Context, r executor.Resource) error {
	g := r.VolumeGroup
	if g == nil {
		return errMissing("volume group")
	}
	if err := x.sys.need("lsvg", "lspv", "varyonvg", "varyoffvg", "importvg", "chvg"); err != nil {
		return err
	}
	var errs []error
	if g.Mode == cluster.VolumeGroupEnhanced {
		errs = append(errs, x.groupServices(ctx, r))
	}
	known, err := x.known(ctx, r)
	switch {
	case err != nil:
		errs = append(errs, err)
	case known:
	case !g.AutoImport:
		errs = append(errs, fmt.Errorf("this node does not know volume group %s: %s", g.Name, importAdvice(r)))
	default:
		_, err := x.ownDisks(ctx, r)
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// groupServices checks that RSCT's group services are available, because enhanced concurrent mode needs them.
func (x *VolumeGroups) groupServices(ctx context.Context, r executor.Resource) error {
	for _, name := range []string{"cthags", "grpsvcs"} {
		o := x.sys.ask(ctx, r, "lssrc", "-s", name)
		for _, s := range parseLssrc(o.Output) {
			if s.name == name && s.status == "active" {
				return nil
			}
		}
	}
	return fmt.Errorf("volume group %s cannot be used in enhanced concurrent mode because RSCT group services (cthags) are not active on this "+
		"node; set its mode to %s", r.VolumeGroup.Name, cluster.VolumeGroupExclusive)
}

// known reports whether the volume group is in this node's ODM.
func (x *VolumeGroups) known(ctx context.Context, r executor.Resource) (bool, error) {
	o := x.sys.ask(ctx, r, "lsvg")
	if o.Err != nil {
		return false, fmt.Errorf("list the volume groups: %w", failed(o))
	}
	return slices.Contains(strings.Fields(o.Output), r.VolumeGroup.Name), nil
}

// ownDisks finds the volume group's disks on this node: hdisk numbers differ between nodes, PVIDs do not.
func (x *VolumeGroups) ownDisks(ctx context.Context, r executor.Resource) ([]pvInfo, error) {
	g := r.VolumeGroup
	o := x.sys.ask(ctx, r, "lspv")
	if o.Err != nil {
		return nil, fmt.Errorf("list the disks: %w", failed(o))
	}
	own := slices.DeleteFunc(parseLspv(o.Output), func(p pvInfo) bool {
		return p.group != g.Name && (p.pvid == "" || !slices.Contains(g.PhysicalVolumes, p.pvid))
	})
	switch {
	case len(own) > 0:
		return own, nil
	case len(g.PhysicalVolumes) == 0:
		return nil, fmt.Errorf("no disk of this node belongs to volume group %s, and the definition does not name its disks (physical_volumes)", g.Name)
	}
	return nil, fmt.Errorf("no disk of volume group %s is on this node: lspv shows none of the PVIDs %s", g.Name, strings.Join(g.PhysicalVolumes, ", "))
}

// disk picks the disk from which to read the volume group's description: if possible, one that answers and is current.
func (x *VolumeGroups) disk(ctx context.Context, r executor.Resource) (string, error) {
	own, err := x.ownDisks(ctx, r)
	if err != nil {
		return "", err
	}
	at := slices.IndexFunc(own, func(p pvInfo) bool {
		return !slices.Contains(executor.OutdatedDisks(ctx), p.pvid) && x.answers(ctx, r, p.disk)
	})
	return own[max(at, 0)].disk, nil
}

// answers reports whether the disk's descriptor area can be read.
func (x *VolumeGroups) answers(ctx context.Context, r executor.Resource, disk string) bool {
	return x.sys.ask(ctx, r, "lqueryvg", "-p", disk, "-T").Err == nil
}

// change runs an LVM command that changes something. A group's volume groups are changed side by side.
func (x *VolumeGroups) change(ctx context.Context, r executor.Resource, op, command string, args ...string) executor.Outcome {
	if command == "importvg" {
		x.importing.Lock()
		defer x.importing.Unlock()
	}
	x.changing.RLock()
	defer x.changing.RUnlock()
	return x.sys.do(ctx, r, op, command, args...)
}

// Probe checks which volume groups are varied on here in active mode. Output that bypasses the lock (lsvg -L) may be
// stale, so it is used only for the description, never for the status.
func (x *VolumeGroups) Probe(ctx context.Context, r executor.Resource) executor.Result {
	g := r.VolumeGroup
	if g == nil {
		return unknown(errMissing("volume group"))
	}
	if err := x.sys.atWork(r); err != nil {
		return unknown(err)
	}
	o := x.sys.ask(ctx, r, "lsvg", "-o")
	if o.Err != nil {
		return unknown(fmt.Errorf("list the varied-on volume groups: %w", failed(o)))
	}
	names := strings.Fields(o.Output)
	if slices.ContainsFunc(names, isMessage) {
		return unknown(fmt.Errorf("list the varied-on volume groups: %w", failed(o)))
	}
	if !slices.Contains(names, g.Name) {
		return say(executor.Stopped, "volume group %s is not varied on", g.Name)
	}
	return x.describe(ctx, r)
}

func (x *VolumeGroups) describe(ctx context.Context, r executor.Resource) executor.Result {
	g := r.VolumeGroup
	o := x.sys.ask(ctx, r, "lsvg", "-L", g.Name)
	info, err := parseLsvg(o.Output)
	switch {
	case has(o, idNotVariedOn):
		return say(executor.Stopped, "volume group %s is not varied on", g.Name)
	case o.Err != nil || err != nil:
		return say(executor.Running, "volume group %s is varied on", g.Name) // according to lsvg -o
	case info.permission == "passive-only":
		return say(executor.Stopped, "volume group %s is varied on in passive mode only", g.Name)
	case info.permission == "read-only":
		return say(executor.Degraded, "volume group %s is varied on, but read-only", g.Name)
	case info.active >= 0 && info.total > info.active:
		return say(executor.Running, "volume group %s is varied on; %d of its %d disks are missing", g.Name, info.total-info.active, info.total)
	}
	return say(executor.Running, "volume group %s is varied on", g.Name)
}

// Start imports or refreshes the volume group, clears a stale lock, and varies it on.
func (x *VolumeGroups) Start(ctx context.Context, r executor.Resource) executor.Result {
	before := x.Probe(ctx, r)
	if before.Status == executor.Degraded {
		return because(before, fmt.Errorf("the volume group was not varied on: %s", before.Detail))
	}
	if before.Status != executor.Stopped {
		return before
	}
	g := r.VolumeGroup
	if g.Mode == cluster.VolumeGroupEnhanced {
		if err := x.groupServices(ctx, r); err != nil {
			return because(before, err)
		}
	}
	defer x.sys.holdTests(ctx, r)()
	fail := func(err error) executor.Result { return because(x.Probe(context.WithoutCancel(ctx), r), err) }
	known, err := x.known(ctx, r)
	how := ""
	switch {
	case err != nil:
	case !known:
		err = x.importGroup(ctx, r)
	default:
		if err = x.sameInODM(ctx, r); err != nil {
			break
		}
		if err = x.unlock(ctx, r); err == nil {
			x.refresh(ctx, r)
			how, err = x.varyOn(ctx, r)
		}
	}
	if err != nil {
		return fail(err)
	}
	res := x.Probe(ctx, r)
	if res.Status != executor.Running {
		return because(res, fmt.Errorf("volume group %s was varied on but cannot be used: %s", g.Name, res.Detail))
	}
	if err := x.checkComplete(ctx, r); err != nil {
		return fail(errors.Join(err, x.Stop(ctx, r).Err))
	}
	res.Detail += how
	return res
}

// importGroup imports an unknown volume group and varies it on. importvg resets quorum and automatic varyon to their
// defaults, so both are set again: a cluster's volume group must not come up at boot, and a mirrored one must not go
// offline when half of its disks are lost.
func (x *VolumeGroups) importGroup(ctx context.Context, r executor.Resource) error {
	g := r.VolumeGroup
	if !g.AutoImport {
		return fmt.Errorf("this node does not know volume group %s: %s", g.Name, importAdvice(r))
	}
	disk, err := x.disk(ctx, r)
	if err != nil {
		return err
	}
	if err := x.sameOnDisk(ctx, r, disk); err != nil {
		return err
	}
	args := []string{"-y", g.Name, disk}
	if g.MajorNumber > 0 {
		args = append([]string{"-V", strconv.Itoa(g.MajorNumber)}, args...)
	}
	args = append(override(ctx), args...)
	x.sys.log.Warn("importing a volume group that this node does not know", "volume_group", g.Name, "disk", disk)
	o := x.change(ctx, r, "importvg", "importvg", args...)
	if o.Err != nil && unreadable(o) && len(x.breakReserves(ctx, r)) > 0 {
		if err := x.sameOnDisk(ctx, r, disk); err != nil { // it was unreadable until now
			return err
		}
		o = x.change(ctx, r, "importvg", "importvg", args...)
	}
	if o.Err != nil {
		if err := x.checkUnreserved(ctx, r); err != nil {
			return err
		}
		return fmt.Errorf("import volume group %s from %s: %w%s", g.Name, disk, failed(o), heldElsewhere(o, "importvg -O -y "+g.Name+" "+disk, g.Name))
	}
	if x.Probe(ctx, r).Status != executor.Running { // the import does not vary on enhanced concurrent capable groups
		if _, err := x.varyOn(ctx, r); err != nil {
			return err
		}
	}
	args = []string{"-a", "n"}
	if parts, err := x.readPartitions(ctx, r, g.Name); err != nil || parts.mirrored() {
		args = append(args, "-Q", "n")
	}
	if o := x.change(ctx, r, "chvg", "chvg", append(args, g.Name)...); o.Err != nil {
		return fmt.Errorf("volume group %s was imported, but this node would vary it on at boot; switch that off with chvg -a n: %w", g.Name, failed(o))
	}
	return nil
}

// unlock clears a lock left behind by a killed LVM command. It leaves the lock alone if the command may still be
// running.
func (x *VolumeGroups) unlock(ctx context.Context, r executor.Resource) error {
	if !x.locked(ctx, r) {
		return nil
	}
	defer x.syncs.pause(ctx)() // our own syncvg of another volume group would pass for the lock's owner
	return x.removeLock(ctx, r)
}

// locked reports whether the volume group stays locked. If lsvg fails for another cause, the next command shows that.
func (x *VolumeGroups) locked(ctx context.Context, r executor.Resource) bool {
	o := x.sys.run(ctx, step{r: r, op: "look", timeout: x.sys.o.LockTimeout, look: true, command: "lsvg", args: []string{r.VolumeGroup.Name}})
	return has(o, idLocked) && o.Err != nil
}

// removeLock removes the volume group's lock, unless an LVM command runs on this node.
func (x *VolumeGroups) removeLock(ctx context.Context, r executor.Resource) error {
	g := r.VolumeGroup
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("volume group %s is locked: %w", g.Name, context.Cause(ctx))
	}
	at, err := x.lvmAtWork(ctx, r)
	if err != nil {
		return fmt.Errorf("volume group %s is locked, but the processes that may hold the lock cannot be listed: %w", g.Name, err)
	}
	if at != "" {
		return fmt.Errorf("volume group %s is locked while %s runs on this node: wait until it has ended, or end it and run chvg -u %s", g.Name, at, g.Name)
	}
	x.sys.log.Warn("removing the lock of a volume group because no LVM command runs", "volume_group", g.Name)
	if o := x.change(ctx, r, "chvg", "chvg", "-u", g.Name); o.Err != nil {
		return fmt.Errorf("remove the lock of volume group %s: %w", g.Name, failed(o))
	}
	return nil
}

// lvmCommands take the lock of a volume group. Most are shell scripts that call programs with an l prefix (lextendlv).
var lvmCommands = strings.Fields(`varyonvg varyoffvg importvg exportvg chvg extendvg reducevg mkvg mklv rmlv chlv extendlv mirrorvg unmirrorvg
	syncvg synclv resynclv migratepv replacepv mklvcopy rmlvcopy redefinevg synclvodm savevg restvg reorgvg splitvg joinvg mkvg4vp chfs crfs rmfs
	changevg createvg deletevg createlv deletelv changelv reducelv migratepp migratelp installpv deletepv copylv`)

// lvmAtWork returns the name of an LVM command running on this node. A script may appear as its shell, with its own
// name only among the arguments (/bin/ksh /usr/sbin/extendvg datavg hdisk3). A false match only leaves a lock in place
// needlessly, but a missed one can destroy the volume group.
func (x *VolumeGroups) lvmAtWork(ctx context.Context, r executor.Resource) (string, error) {
	// Lock would hold up all other volume groups behind one command that hangs.
	for !x.changing.TryLock() {
		if err := sleep.For(ctx, 50*time.Millisecond); err != nil {
			return "", err
		}
	}
	defer x.changing.Unlock()
	o := x.sys.ask(ctx, r, "ps", "-e", "-o", "args")
	if o.Err != nil {
		return "", failed(o)
	}
	for line := range strings.Lines(o.Output) {
		words := strings.Fields(line)
		for _, w := range words[:min(len(words), 3)] {
			name := w[strings.LastIndexByte(w, '/')+1:]
			if slices.Contains(lvmCommands, name) || slices.Contains(lvmCommands, strings.TrimPrefix(name, "l")) {
				return name, nil
			}
		}
	}
	return "", nil
}

// refresh picks up changes that another node made while it held the volume group (the lazy update). It does so if the
// timestamps on the disks and in the ODM differ, or if either is unreadable. A failure does not prevent the varyon.
func (x *VolumeGroups) refresh(ctx context.Context, r executor.Resource) {
	g := r.VolumeGroup
	disk, err := x.disk(ctx, r)
	if err != nil {
		return // the varyon will report it
	}
	here := x.sys.ask(ctx, r, "getlvodm", "-T", g.Name)
	there := x.sys.ask(ctx, r, "lqueryvg", "-p", disk, "-T")
	if here.Err == nil && there.Err == nil && strings.TrimSpace(here.Output) == strings.TrimSpace(there.Output) {
		return
	}
	if o := x.change(ctx, r, "importvg", "importvg", "-L", g.Name, "-n", disk); o.Err != nil {
		x.sys.log.Warn("this node could not read the changes to a volume group", "volume_group", g.Name, "disk", disk, "cause", failed(o).Error())
		return
	}
	x.sys.log.Info("this node has read the changes to a volume group", "volume_group", g.Name, "disk", disk)
}

// unreadable reports whether disks did not respond, which another node's reserve can cause. The disks' states decide. The
// messages, whose choice is undocumented, count where LVM could not read enough to list the disks.
func unreadable(o executor.Outcome) bool {
	return len(missingAtVaryon(o.Output)) > 0 || has(o, idNoQuorum) || has(o, idNoCopies) || has(o, idNotOpened)
}

// varyOn varies the volume group on. If disks do not respond, it breaks a departed node's reserves, once. If disks are
// missing, it continues only with FORCED_VARYON. It returns a clause for the operator's message.
func (x *VolumeGroups) varyOn(ctx context.Context, r executor.Resource) (string, error) {
	g := r.VolumeGroup
	args := varyOnArguments(ctx, g)
	o := x.change(ctx, r, "varyonvg", "varyonvg", args...)
	if o.Err == nil {
		return "", nil
	}
	if unreadable(o) {
		if broken := x.breakReserves(ctx, r); len(broken) > 0 {
			x.refresh(ctx, r) // the disks were unreadable until now
			if o = x.change(ctx, r, "varyonvg", "varyonvg", args...); o.Err == nil {
				return "; the disk reserve of another node was broken on " + strings.Join(broken, ", "), nil
			}
		}
	}
	if !unreadable(o) {
		return "", fmt.Errorf("vary on volume group %s: %w%s", g.Name, failed(o), heldElsewhere(o, "varyonvg -O "+g.Name, g.Name))
	}
	if err := x.checkUnreserved(ctx, r); err != nil {
		return "", err
	}
	lost := cmp.Or(strings.Join(missingAtVaryon(o.Output), ", "), "varyonvg does not name them")
	if !g.Forced {
		return "", fmt.Errorf("vary on volume group %s: disks are missing (%s): %w; map them to this node and run cfgmgr. "+
			"If they are lost and the other disks mirror them, set forced_varyon",
			g.Name, lost, failed(o))
	}
	if err := x.checkForce(ctx, r, missingAtVaryon(o.Output)); err != nil {
		x.sys.log.Error("a volume group is not forced on", "volume_group", g.Name, "missing", lost, "varyonvg", failed(o).Error())
		return "", err // without varyonvg's long output, which would crowd the cause out of the status
	}
	x.sys.log.Error("forcing the vary-on of a volume group with missing disks", "volume_group", g.Name, "missing", lost)
	if o = x.change(ctx, r, "varyonvg", "varyonvg", append([]string{"-f"}, args...)...); o.Err != nil {
		return "", fmt.Errorf("force the vary-on of volume group %s: %w", g.Name, failed(o))
	}
	return "; forced, without " + lost, nil
}

// varyOnArguments leaves out the synchronisation (-n), which RepairMirrors does while the service runs.
func varyOnArguments(ctx context.Context, g *executor.VolumeGroup) []string {
	if g.Mode == cluster.VolumeGroupEnhanced {
		return []string{"-n", "-c", "-A", "-O", g.Name}
	}
	return append(override(ctx), "-n", g.Name)
}

// override returns the flag that takes a volume group from a holder that has not varied it off, if that holder is
// proven to be gone.
func override(ctx context.Context) []string {
	if executor.Proof(ctx) == "" {
		return nil
	}
	return []string{"-O"}
}

// heldElsewhere returns advice for a command that was refused because the disks name another holder.
func heldElsewhere(o executor.Outcome, command, group string) string {
	if !has(o, idElsewhere) {
		return ""
	}
	return fmt.Sprintf("; vary it off on the node that has it. If that node is certainly down, run here: %s; varyoffvg %s", command, group)
}

// missingAtVaryon lists the disks that varyonvg could not use, each with its name and PVID.
func missingAtVaryon(output string) []string {
	var out []string
	for line := range strings.Lines(output) {
		f := strings.Fields(strings.TrimPrefix(strings.TrimSpace(line), "PV Status:"))
		if at := slices.IndexFunc(f, func(state string) bool { return state == "PVMISSING" || state == "PVNOTFND" }); at > 0 {
			out = append(out, strings.Join(f[:at], " "))
		}
	}
	return out
}

// breakReserves breaks other nodes' reservations on the volume group's disks. The start runs under a proof that the
// other holder is gone, but a reserve outlives its node.
func (x *VolumeGroups) breakReserves(ctx context.Context, r executor.Resource) []string {
	if ctx.Value(ownerLives{}) != nil {
		return nil
	}
	var out []string
	o := x.sys.ask(ctx, r, "lspv")
	for _, p := range parseLspv(o.Output) {
		if p.group != r.VolumeGroup.Name && (p.group != "" || p.pvid == "" || !slices.Contains(r.VolumeGroup.PhysicalVolumes, p.pvid)) {
			continue
		}
		q := x.sys.ask(ctx, r, "devrsrv", "-c", "query", "-l", p.disk)
		state, open := parseReservation(q.Output)
		if q.Err != nil || open || !mayBreak(ctx, state) {
			continue
		}
		x.sys.log.Warn("breaking the disk reserve of another node", "disk", p.disk, "volume_group", r.VolumeGroup.Name)
		if err := x.breakReserve(ctx, r, p, state); err != nil {
			x.sys.log.Error("the disk reserve of another node cannot be broken", "disk", p.disk, "cause", err.Error())
			continue
		}
		out = append(out, p.disk)
	}
	return out
}

// Stop varies the volume group off, or back to passive mode. That fails while a logical volume is open, and the error
// names the holder.
func (x *VolumeGroups) Stop(ctx context.Context, r executor.Resource) executor.Result {
	before := x.Probe(ctx, r)
	if before.Status == executor.Stopped || before.Status == executor.Unknown {
		return before
	}
	g := r.VolumeGroup
	if err := x.unlock(ctx, r); err != nil {
		return because(before, err)
	}
	command, args := "varyoffvg", []string{g.Name}
	if g.Mode == cluster.VolumeGroupEnhanced {
		command, args = "varyonvg", []string{"-n", "-c", "-P", g.Name}
	}
	o := x.change(ctx, r, "varyoffvg", command, args...)
	after, cancel := iostall.WithTimeout(context.WithoutCancel(ctx), 2*x.sys.o.QueryTimeout)
	defer cancel()
	res := x.Probe(after, r)
	if res.Status == executor.Stopped && (o.Err == nil || !errors.Is(o.Err, executor.ErrStuck)) {
		return res
	}
	err := fmt.Errorf("vary off volume group %s: %s", g.Name, res.Detail)
	if o.Err != nil {
		err = fmt.Errorf("vary off volume group %s: %w%s", g.Name, failed(o), x.openVolumes(after, r, o))
	}
	return because(res, err)
}

// openVolumes names the logical volumes that keep a volume group from being varied off.
func (x *VolumeGroups) openVolumes(ctx context.Context, r executor.Resource, o executor.Outcome) string {
	if !has(o, idOpenVolume) {
		return ""
	}
	var open []string
	for _, lv := range parseVolumes(x.sys.ask(ctx, r, "lsvg", "-L", "-l", r.VolumeGroup.Name).Output) {
		if lv.open {
			text := lv.name
			if lv.point != "" {
				text += " (" + lv.point + ")"
			}
			open = append(open, text)
		}
	}
	if len(open) == 0 {
		return ""
	}
	return "; open logical volumes: " + strings.Join(open, ", ")
}
