package leader

import (
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

// This file decides when a spare automatically replaces the repository volume. Safety does not depend on the rule,
// because each step of a replacement is a committed entry (pkg/daemon/membership/repodisk/doc.go, "Spare volumes"). A needless
// replacement therefore costs a working volume, but never creates a second owner. The rule is still cautious, because
// the volume may be the only way to reach a node.

// A VolumeAnswer is one node's report on the repository volumes.
type VolumeAnswer struct {
	Err string // the node could not be queried; the other fields are invalid
	// Unusable is how long the node has been unable to use the current volume, or 0 if it can use it. Why gives the
	// cause.
	Unusable time.Duration
	Why      string
	Stalled  bool              // its accesses hang, rather than fail
	Spares   map[string]string // by spare's id: why it is unusable, "" if usable, absent if not checked
}

// StallPatience is how long a volume may hang before a backup replaces it, unless REPOSITORY_LOSS_TIME is set. An array
// that switches its controller or firmware blocks all access for up to two minutes and then recovers.
const StallPatience = 3 * time.Minute

// VolumeLost decides whether a backup replaces the volume in use, which has not answered the leader for the duration
// quiet. If not, c is nil and why names the obstacle, or is empty if the volume is healthy.
//
// The volume is lost when every node that is not proven dead has itself just reported being unable to use it for the
// whole configured time. Nothing is replaced while any node is silent, because that node may only be cut off from the
// networks, with the volume its only way to hand its groups over. The first backup that all these nodes can use is
// chosen.
func VolumeLost(view *state.State, quiet time.Duration, answers map[string]VolumeAnswer) (c *state.ReplaceVolume, why string) {
	d := view.Definition
	if d == nil || d.Repository() == nil {
		return nil, ""
	}
	used, spares, patience := d.Repository(), d.SpareRepositories(), d.Settings.RepositoryPatience()
	switch {
	case quiet <= 0:
		return nil, ""
	case d.Settings.NoRepositoryReplacement:
		return nil, "the cluster does not replace it, because REPOSITORY_AUTO_REPLACE is false"
	case len(spares) == 0:
		return nil, "there is no backup repository that could replace it"
	case quiet < patience:
		return nil, fmt.Sprintf("a backup repository replaces it when no node has been able to use it for %v", patience)
	}
	var asked []string
	for _, name := range d.ServingNodes() {
		n := view.Node(name)
		if n == nil || n.RaftID == "" || n.Dead != nil {
			continue
		}
		a, there := answers[name]
		switch {
		case n.Lost != nil:
			return nil, fmt.Sprintf("the cluster replaces it only when node %s answers again or is certainly down", name)
		case !there:
			return nil, fmt.Sprintf("node %s was not asked yet", name)
		case a.Err != "":
			return nil, fmt.Sprintf("node %s could not be asked whether it can use it: %s", name, a.Err)
		case a.Unusable == 0:
			return nil, fmt.Sprintf("node %s can use it", name)
		case a.Unusable < patience:
			return nil, fmt.Sprintf("node %s could still use it %v ago; a backup repository replaces it after %v", name, a.Unusable.Round(time.Second), patience)
		case a.Stalled && d.Settings.RepositoryLossTime == 0 && a.Unusable < StallPatience:
			return nil, fmt.Sprintf("it stalls for node %s; a backup repository replaces it if that lasts for %v", name, StallPatience)
		}
		asked = append(asked, name)
	}
	var refused []string
	for _, b := range spares {
		bad := ""
		for _, name := range asked {
			if text, looked := answers[name].Spares[b.UUID]; !looked {
				bad = fmt.Sprintf("node %s has not checked the backup repository %s yet", name, b.Name)
			} else if text != "" {
				bad = fmt.Sprintf("node %s cannot use the backup repository %s: %s", name, b.Name, text)
			}
			if bad != "" {
				break
			}
		}
		if bad == "" {
			sentence := fmt.Sprintf("no node could use the repository volume %s (%s) for %v, so the backup %s (%s) replaces it", used.Name, used.Device,
				patience, b.Name, b.Device)
			if len(refused) > 0 {
				sentence += "; not used: " + strings.Join(refused, "; ")
			}
			return &state.ReplaceVolume{From: used.UUID, To: b.UUID, Sentence: sentence}, ""
		}
		refused = append(refused, bad)
	}
	return nil, "no backup repository can replace it: " + strings.Join(refused, "; ")
}
