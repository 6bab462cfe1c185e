package readiness

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/executor"
	"github.com/holdfast-ha/holdfast/pkg/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/verify"
)

// A Kind classifies a finding. If the finding becomes a concern, its kind is the concern's code.
type Kind string

const (
	NotReady        Kind = "not_ready"         // a start on this node would fail
	Unanswered      Kind = "readiness_unknown" // the check timed out
	Undecidable     Kind = "undecidable"       // the check failed, but may pass once the group is here
	Doubtful        Kind = "doubtful"          // the agent objects to something that need not prevent a start
	OtherDisk       Kind = "other_disk"        // a device name leads to a different disk than on the node that has it mounted
	StartsAtBoot    Kind = "starts_at_boot"
	StartsWithOther Kind = "starts_with_other"
	NotMonitored    Kind = "not_monitored"
)

// A Finding is a fault of one resource on this node.
type Finding struct {
	Kind                 Kind
	Resource             executor.Resource
	Why, Advice, Command string
	// Missing is the file that the node lacks, if that is the fault.
	Missing string
	// Down says that the application counts as running although its service is known not to run.
	Down bool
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
		return []string{checkSameDisk}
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
	return slices.ContainsFunc(d.Waivers, func(w cluster.Waiver) bool {
		return slices.Contains(f.checks(), w.Check) && (w.Node == "" || w.Node == node) &&
			(w.Object == "" || w.Object == object) && !w.Expired(now)
	})
}

// classOf returns a resource's class in clmgr.
func classOf(r executor.Resource) string {
	if r.App != nil {
		return "application_controller"
	}
	return string(r.Kind)
}

// concern returns the concern under which all nodes show the finding. Some findings appear only in a verification.
func (f Finding) concern(node string, held bool) (c concern.Concern, shown bool) {
	r := f.Resource
	c = concern.Concern{Code: string(f.Kind), Class: classOf(r), Object: r.Name, Group: r.Group,
		Why: strings.ReplaceAll(f.Why, "\n", "; "), Advice: f.Advice, Command: f.Command}
	switch f.Kind {
	case NotReady:
		c.What, c.Blocks = fmt.Sprintf("%s would not start on %s", r.Group, node), !held
		if held {
			c.What = fmt.Sprintf("%s may fail to stop or restart application %s of %s", node, r.Name, r.Group)
		}
		c.Advice, c.Command = "Repair this on "+node+", then check the cluster", "clmgr verify cluster"
	case OtherDisk:
		c.What, c.Blocks = fmt.Sprintf("%s would mount the wrong disk for %s", node, r.Group), true
		c.Advice, c.Command = "Correct the device names on "+node+", or name the device by its id. Then check the cluster", "clmgr verify cluster"
	case Unanswered:
		c.What = fmt.Sprintf("it is unknown whether %s would start on %s", r.Group, node)
		c.Advice, c.Command = "Find out what hangs on "+node, "clmgr verify cluster"
	case StartsAtBoot:
		c.What = fmt.Sprintf("%s starts application %s at boot", node, r.Name)
		c.Advice = strings.Replace(c.Advice, "this node", node, 1)
	case NotMonitored:
		c.What = fmt.Sprintf("application %s is not monitored on %s", r.Name, node)
		if f.Down {
			c.What, c.Critical = fmt.Sprintf("application %s counts as running on %s, but its service is down", r.Name, node), true
		}
	default:
		return c, false
	}
	return c, true
}
