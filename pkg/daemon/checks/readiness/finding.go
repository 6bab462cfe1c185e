package readiness

import (
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/verify"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A Kind classifies a finding. If the finding becomes a concern, its kind is the concern's code.
type Kind string

const (
	NotReady        Kind = "not_ready"         // a start on this node would fail
	Unanswered      Kind = "readiness_unknown" // the check timed out
	Undecidable     Kind = "undecidable"       // the check failed, but may pass once the group is here
	Doubtful        Kind = "doubtful"          // the agent objects to something that need not prevent a start
	OtherDisk       Kind = "other_disk"        // a device name leads to another file system than the one that last served
	StartsAtBoot    Kind = "starts_at_boot"
	StartsWithOther Kind = "starts_with_other"
	NotMonitored    Kind = "not_monitored"
	InUseTwice      Kind = "vg_in_use_twice"
	ActiveTwice     Kind = "vg_active_on_standby"
	LacksDisks      Kind = "standby_lacks_disks"
	TableDiffers    Kind = "table_differs"
	NameTaken       Kind = "volume_name_taken"
	DisksOutdated   Kind = "disks_outdated"
)

// A Finding is a fault of one resource on this node.
type Finding struct {
	Kind                 Kind
	Resource             executor.Resource
	Why, Advice, Command string
	// Fix is the remedy that Why includes, if any.
	Fix executor.Fix
	// Missing is the file that the node lacks, if that is the fault.
	Missing string
	// Down says that the application counts as running although its service is known not to run.
	Down bool
	// Unclear says that the application's agent finds it neither stopped nor running on a standby.
	Unclear bool
}

// Check returns the number of the verification check that reports the finding.
func (f Finding) Check() string {
	return f.checks()[0]
}

// checks lists all checks that may report the finding.
func (f Finding) checks() []string {
	switch r := f.Resource; {
	case f.Kind == StartsAtBoot, f.Kind == StartsWithOther:
		return []string{verify.CheckUnitDisabled}
	case f.Kind == OtherDisk:
		return []string{cluster.CheckSameData}
	case f.Kind == InUseTwice, f.Kind == ActiveTwice:
		return []string{"V0304"}
	case f.Kind == TableDiffers, f.Kind == NameTaken:
		return []string{"V0412"}
	case f.Kind == NotMonitored:
		return []string{verify.CheckUnitWatched}
	case r.App != nil && r.App.Agent != "":
		return []string{verify.CheckAgentWorks}
	case r.App != nil:
		return []string{"V1201", "V1202", "V1203", "V1205", "V1206"}
	case r.FileSystem != nil:
		return []string{"V0401", "V0404"}
	}
	return []string{"V0411"}
}

// Waived reports whether the administrator has accepted the finding on this node.
func (f Finding) Waived(d *cluster.Definition, node string, now time.Time) bool {
	object := classOf(f.Resource) + " " + f.Resource.Name
	return slices.ContainsFunc(f.checks(), func(check string) bool { return d.Waived(check, node, object, now) })
}

// classOf returns a resource's class in clmgr.
func classOf(r executor.Resource) string {
	if r.Routes {
		return string(executor.KindServiceIP)
	} else if r.App != nil {
		return "application_controller"
	}
	return string(r.Kind)
}

// concern returns the concern under which all nodes show the finding. Some findings appear only in a verification.
func (f Finding) concern(node string, held bool) (c concern.Concern, shown bool) {
	kind := map[Kind]*problem.Kind{NotReady: problem.StandbyNotReady, OtherDisk: problem.OtherDisk, Unanswered: problem.ReadinessUnknown,
		StartsAtBoot: problem.StartsAtBoot, NotMonitored: problem.NoProcessWatched,
		InUseTwice: problem.VolumeGroupInUseTwice, LacksDisks: problem.StandbyLacksDisks, TableDiffers: problem.TableDiffers,
		NameTaken: problem.VolumeNameTaken, DisksOutdated: problem.DisksOutdated, ActiveTwice: problem.VolumeGroupActiveTwice}[f.Kind]
	switch {
	case kind == nil:
		return c, false
	case f.Kind == NotReady && held:
		kind = problem.NotReady
	case f.Unclear:
		kind = problem.StandbyUnclear
	case f.Kind == LacksDisks && f.Resource.VolumeGroup.Forced:
		kind = problem.StandbyLacksMirror
	case f.Kind == NotMonitored && f.Down:
		kind = problem.DownUnnoticed
	}
	r := f.Resource
	return concern.Of(kind.About(r.Name).OfClass(classOf(r)).In(r.Group).On(node).Because(strings.ReplaceAll(f.Why, "\n", "; ")).
		With("advice", strings.Replace(f.Advice, executor.ThisNode, node, 1)).With("command", f.Command)), true
}
