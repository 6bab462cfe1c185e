package leader

import (
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// RestsOnWaiver reports whether the end of the node's lease counts as its death only because of WAIVE_TIME_PROOF.
func RestsOnWaiver(n *state.Node) bool {
	return n.Armed != nil && n.Armed.Class == lease.Process && n.Armed.TimeProves()
}

// NeedsQuiet reports whether the node may be declared dead without evidence that it has stopped, so that any sign of
// life must prevent that.
func NeedsQuiet(v *state.State, name string) bool {
	return RestsOnWaiver(v.Node(name)) || len(v.FreedByDisks(name)) > 0
}

// showsLife reports whether a silent node's kernel may still answer or write.
func (l *Look) showsLife(name string) bool {
	return l.MayAnswer[name] || l.Detector.OnDisk(name, l.Now) || l.Detector.AwaitsRead(name, l.Now)
}

// contradictsWaiver reports whether a node that the waiver would declare dead shows a sign of life. Its deadman may
// hang together with its daemon while its applications write (pkg/core/leader/doc.go). A waiver that was withdrawn after the
// node had armed counts no longer either.
func (l *Look) contradictsWaiver(name string, n *state.Node) bool {
	return RestsOnWaiver(n) && (l.showsLife(name) || !l.View.Definition.Settings.WaiveTimeProof)
}
