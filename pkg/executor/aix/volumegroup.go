package aix

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/executor"
	"github.com/holdfast-ha/holdfast/pkg/stall"
)

// VolumeGroups is the executor of volume groups. It uses plain varyonvg and varyoffvg or, if the definition asks for it
// and RSCT's group services run, enhanced concurrent mode, active here and passive elsewhere.
//
// LVM marks on the disks that a volume group is varied on, and a crash leaves that mark behind. It is overridden (-O)
// only when the last holder is proven to be gone (executor.Proof). Safety does not depend on the mark: the lease and
// the fence ensure that only one node has the volume group.
type VolumeGroups struct{ sys *System }

var (
	_ executor.Executor = (*VolumeGroups)(nil)
	_ executor.Watcher  = (*VolumeGroups)(nil)
)

// VolumeGroups returns the executor of volume groups.
func (s *System) VolumeGroups() *VolumeGroups { return &VolumeGroups{s} }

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
		errs = append(errs, fmt.Errorf("this node does not know volume group %s: import it (importvg -y %s hdiskN, then varyoffvg), "+
			"or set vg_auto_import and its physical_volumes", g.Name, g.Name))
	default:
		_, err := x.disk(ctx, r)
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

// disk finds one of the volume group's disks on this node: hdisk numbers differ between nodes, PVIDs do not.
func (x *VolumeGroups) disk(ctx context.Context, r executor.Resource) (string, error) {
	g := r.VolumeGroup
	o := x.sys.ask(ctx, r, "lspv")
	if o.Err != nil {
		return "", fmt.Errorf("list the disks: %w", failed(o))
	}
	for _, p := range parseLspv(o.Output) {
		if p.group == g.Name || slices.Contains(g.PhysicalVolumes, p.pvid) && p.pvid != "" {
			return p.disk, nil
		}
	}
	if len(g.PhysicalVolumes) == 0 {
		return "", fmt.Errorf("no disk of this node belongs to volume group %s, and the definition does not name its disks (physical_volumes)", g.Name)
	}
	return "", fmt.Errorf("no disk of volume group %s is on this node: lspv shows none of the PVIDs %s", g.Name, strings.Join(g.PhysicalVolumes, ", "))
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

// Monitor checks that the volume group is still varied on with all its disks. Degraded without an error means that
// disks are missing. An error means that it is varied on read-only or not at all, as after a loss of quorum
// (LVM_SA_QUORCLOSE).
func (x *VolumeGroups) Monitor(ctx context.Context, r executor.Resource, _ int) executor.Result {
	res := x.Probe(ctx, r)
	switch res.Status {
	case executor.Unknown:
		return res
	case executor.Running:
	default:
		return because(res, fmt.Errorf("volume group %s is lost: %s", r.VolumeGroup.Name, res.Detail))
	}
	info, err := parseLsvg(x.sys.ask(ctx, r, "lsvg", "-L", r.VolumeGroup.Name).Output)
	if err == nil && info.active >= 0 && info.total > info.active {
		return say(executor.Degraded, "volume group %s has lost %d of its %d disks", r.VolumeGroup.Name, info.total-info.active, info.total)
	}
	return res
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
	fail := func(err error) executor.Result { return because(x.Probe(context.WithoutCancel(ctx), r), err) }
	known, err := x.known(ctx, r)
	how := ""
	switch {
	case err != nil:
	case !known:
		err = x.importGroup(ctx, r)
	default:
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
	res.Detail += how
	return res
}

// importGroup imports an unknown volume group and varies it on. importvg resets quorum and automatic varyon to their
// defaults, so both are set again: a cluster's volume group must not come up at boot, nor go offline when a majority of
// copies is lost.
func (x *VolumeGroups) importGroup(ctx context.Context, r executor.Resource) error {
	g := r.VolumeGroup
	if !g.AutoImport {
		return fmt.Errorf("this node does not know volume group %s: import it (importvg), or set vg_auto_import", g.Name)
	}
	disk, err := x.disk(ctx, r)
	if err != nil {
		return err
	}
	args := []string{"-y", g.Name, disk}
	if g.MajorNumber > 0 {
		args = append([]string{"-V", strconv.Itoa(g.MajorNumber)}, args...)
	}
	args = append(override(ctx), args...)
	x.sys.log.Warn("importing a volume group that this node does not know", "volume_group", g.Name, "disk", disk)
	o := x.sys.do(ctx, r, "importvg", "importvg", args...)
	if o.Err != nil && unreadable(o) && len(x.breakReserves(ctx, r)) > 0 {
		o = x.sys.do(ctx, r, "importvg", "importvg", args...)
	}
	if o.Err != nil {
		return fmt.Errorf("import volume group %s from %s: %w%s", g.Name, disk, failed(o), heldElsewhere(o, "importvg -O -y "+g.Name+" "+disk, g.Name))
	}
	if x.Probe(ctx, r).Status != executor.Running { // the import does not vary on enhanced concurrent capable groups
		if _, err := x.varyOn(ctx, r); err != nil {
			return err
		}
	}
	if o := x.sys.do(ctx, r, "chvg", "chvg", "-a", "n", "-Q", "n", g.Name); o.Err != nil {
		return fmt.Errorf("volume group %s was imported, but this node would vary it on at boot; switch that off with chvg -a n: %w", g.Name, failed(o))
	}
	return nil
}

// unlock clears a lock left behind by a killed LVM command. It leaves the lock alone if the command may still be
// running.
func (x *VolumeGroups) unlock(ctx context.Context, r executor.Resource) error {
	g := r.VolumeGroup
	o := x.sys.run(ctx, step{r: r, op: "look", timeout: x.sys.o.LockTimeout, look: true, command: "lsvg", args: []string{g.Name}})
	if !has(o, idLocked) {
		return nil // it answered, or it failed for a cause that the varyon will show
	}
	if o.Err == nil {
		return nil // the lock was released while lsvg waited
	}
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
	if o := x.sys.do(ctx, r, "chvg", "chvg", "-u", g.Name); o.Err != nil {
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
	if o := x.sys.do(ctx, r, "importvg", "importvg", "-L", g.Name, "-n", disk); o.Err != nil {
		x.sys.log.Warn("this node could not read the changes to a volume group", "volume_group", g.Name, "disk", disk, "cause", failed(o).Error())
		return
	}
	x.sys.log.Info("this node has read the changes to a volume group", "volume_group", g.Name, "disk", disk)
}

// unreadable reports whether disks did not respond, which another node's reserve can cause. It is undocumented which of
// the messages a reserve produces.
func unreadable(o executor.Outcome) bool {
	return has(o, idNoQuorum) || has(o, idNoCopies) || has(o, idNotOpened)
}

// varyOn varies the volume group on. If disks do not respond, it breaks a departed node's reserves, once. If disks are
// missing, it continues only with FORCED_VARYON. It returns a clause for the operator's message.
func (x *VolumeGroups) varyOn(ctx context.Context, r executor.Resource) (string, error) {
	g := r.VolumeGroup
	args := append(override(ctx), "-n", g.Name) // synchronising stale partitions is slow, so it is left to the administrator
	if g.Mode == cluster.VolumeGroupEnhanced {
		args = []string{"-n", "-c", "-A", "-O", g.Name}
	}
	o := x.sys.do(ctx, r, "varyonvg", "varyonvg", args...)
	if o.Err == nil {
		return "", nil
	}
	if unreadable(o) {
		if broken := x.breakReserves(ctx, r); len(broken) > 0 {
			x.refresh(ctx, r) // the disks were unreadable until now
			if o = x.sys.do(ctx, r, "varyonvg", "varyonvg", args...); o.Err == nil {
				return "; the disk reserve of another node was broken on " + strings.Join(broken, ", "), nil
			}
		}
	}
	if !unreadable(o) {
		return "", fmt.Errorf("vary on volume group %s: %w%s", g.Name, failed(o), heldElsewhere(o, "varyonvg -O "+g.Name, g.Name))
	}
	if !g.Forced || !has(o, idNoQuorum) {
		return "", fmt.Errorf("vary on volume group %s: disks are missing (%s): %w; to continue without their data, set forced_varyon", g.Name,
			missing(o.Output), failed(o))
	}
	lost := missing(o.Output)
	x.sys.log.Error("forcing the vary-on of a volume group with missing disks", "volume_group", g.Name, "missing", lost)
	if o = x.sys.do(ctx, r, "varyonvg", "varyonvg", append([]string{"-f"}, args...)...); o.Err != nil {
		return "", fmt.Errorf("force the vary-on of volume group %s: %w", g.Name, failed(o))
	}
	return "; forced, without " + lost, nil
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

// missing lists the disks that varyonvg says are missing.
func missing(output string) string {
	var out []string
	for line := range strings.Lines(output) {
		if f := strings.Fields(line); slices.Contains(f, "PVMISSING") && len(f) > 3 {
			out = append(out, strings.Join(f[2:len(f)-1], " "))
		}
	}
	if len(out) == 0 {
		return "varyonvg does not name them"
	}
	return strings.Join(out, ", ")
}

// breakReserves breaks other nodes' SCSI-2 reserves on the volume group's disks. The start runs under a proof that the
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
		if q.Err != nil || open || !strings.HasPrefix(state, "SINGLE PATH") {
			continue
		}
		x.sys.log.Warn("breaking the disk reserve of another node", "disk", p.disk, "volume_group", r.VolumeGroup.Name)
		if b := x.sys.do(ctx, r, "devrsrv", "devrsrv", "-f", "-l", p.disk); b.Err != nil {
			x.sys.log.Error("the disk reserve of another node cannot be broken", "disk", p.disk, "cause", failed(b).Error())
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
	o := x.sys.do(ctx, r, "varyoffvg", command, args...)
	after, cancel := stall.WithTimeout(context.WithoutCancel(ctx), 2*x.sys.o.QueryTimeout)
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
