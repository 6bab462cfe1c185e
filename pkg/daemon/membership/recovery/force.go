package recovery

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/detector"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
	"github.com/holdfast-ha/holdfast/pkg/quorum/peer"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
	"github.com/holdfast-ha/holdfast/pkg/util/redact"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// In a forced configuration the majority is lost for good, and the operator's confirmation takes its place
// (pkg/daemon/membership/recovery/doc.go has the argument). This node becomes the only voter of a new epoch
// atomically: the new configuration, the epoch and the deaths are one write to its log. Everything that can be checked
// is checked first: whether the lost nodes answer, whether any node is the leader or has more of the log, whether the
// volume is there, and what the fence devices report. In addition, no lost node may be heard for as long as any lease
// could last.

// Timings of a forced configuration.
const (
	forceLook   = 250 * time.Millisecond // between polls of the other nodes
	forceAsk    = time.Second            // for one answer
	forceVolume = "if the volume works its vote brings the majority back"
)

// Standing is a node's description of itself, for a node that is about to force its configuration.
type Standing struct {
	Leader string `json:"leader,omitempty"`
	Term   uint64 `json:"term"` // of the last entry of its log
	Index  uint64 `json:"index"`
}

func (s Standing) after(other Standing) bool {
	return s.Term > other.Term || s.Term == other.Term && s.Index > other.Index
}

func (rec *Recovery) standing() (Standing, error) {
	s := Standing{Leader: rec.Leader()}
	var err error
	s.Index, s.Term, err = (*rec.log.Load()).LastEntry()
	return s, err
}

// wholeView returns the state that this node's whole log leads to, including entries that no leader has declared
// committed. A node that started without a majority knows nothing else, and a forced configuration commits all of them.
func (rec *Recovery) wholeView() (*state.State, error) {
	return viewUpTo(rec.View(), *rec.log.Load(), math.MaxUint64)
}

// A Forcing is one attempt to force a configuration.
type Forcing struct {
	m       *Recovery
	view    *state.State
	dead    []string // nodes
	lost    []string // repositories
	noFence bool
	fenced  []string        // the devices' reports
	volumes map[string]bool // repository voters without a vote that have reported their log

	Epoch    uint64 // the new epoch
	commands [][]byte
}

// Prepare checks whether the configuration may be forced. It returns nil only with an error. It takes as long as any
// lease could last.
func (rec *Recovery) Prepare(ctx context.Context, who api.Caller, r api.Recover) (*Forcing, error) {
	view, err := rec.wholeView()
	if err != nil {
		return nil, err
	}
	f := &Forcing{m: rec, view: view, dead: slices.Sorted(slices.Values(r.Dead)), lost: slices.Sorted(slices.Values(r.Lost)), noFence: r.SkipFence,
		volumes: map[string]bool{}, Epoch: rec.epoch + 1}
	for _, step := range []func(context.Context) error{f.checkNames, f.checkVotes, f.checkHere, f.listen, f.fence} {
		if err := step(ctx); err != nil {
			rec.Log().Warn("did not force the configuration", "by", who.String(), "dead", f.dead, "lost", f.lost, "why", err)
			return nil, err
		}
	}
	return f, nil
}

// Begin durably records the intent. After that, this node must stop taking part in the cluster.
func (f *Forcing) Begin(who api.Caller, request string) error {
	commands, id, err := f.encode(who, request)
	if err != nil {
		return err
	}
	f.commands = commands
	f.m.Log().Warn("forced the configuration", "by", who.String(), "dead", f.dead, "lost", f.lost, "epoch", f.Epoch, "fence_devices", f.fenced)
	return saveEpoch(f.m.needs.StateDir, epochRecord{Epoch: f.m.epoch, Next: f.Epoch, NextID: id})
}

// Force rewrites the log of this node, which must not be taking part in the cluster. Whether or not it succeeds, the
// next member learns the outcome from the file and the log.
func (f *Forcing) Force() error {
	m := f.m
	err := consensus.Force(consensus.Forcing{ID: m.needs.RaftID, ClusterID: m.needs.ClusterID, Dir: m.raftDir(), MachineID: m.needs.MachineID, Commands: f.commands,
		Config: consensus.Config{Clock: m.needs.Clock, Logger: m.Log()}})
	if err == nil {
		err = saveEpoch(m.needs.StateDir, epochRecord{Epoch: f.Epoch})
	}
	if err == nil && len(f.view.Definition.FormattedRepositories()) > 0 {
		err = m.needs.Volume.Forget(f.view.DefinitionVersion + 1)
	}
	return err
}

func refuse(format string, args ...any) error { return api.Errorf(api.CodeRefused, format, args...) }

// checkNames refuses the whole request if any name is wrong.
func (f *Forcing) checkNames(context.Context) error {
	d := f.view.Definition
	if d == nil {
		return refuse("this node's log has no cluster definition, so this node cannot continue the cluster")
	}
	if d.IsWitness(f.m.Name()) {
		return refuse("node %s is a witness, which cannot continue the cluster alone. Run the command on a node that runs groups: %s", f.m.Name(),
			strings.Join(d.ServingNodes(), ", "))
	}
	if len(f.dead)+len(f.lost) == 0 {
		return api.Errorf(api.CodeMissing, "name at least one dead node (DEAD=) or lost volume (LOST=)")
	}
	for _, name := range f.dead {
		switch {
		case d.Node(name) == nil:
			return api.Errorf(api.CodeNotFound, "there is no node %q in the definition", name)
		case name == f.m.Name():
			return api.Errorf(api.CodeInvalid, "node %s is this node: run the command on a node that stays in the cluster, and name only the others", name)
		}
	}
	for _, name := range f.lost {
		if !slices.ContainsFunc(d.Repositories, func(r cluster.Repository) bool { return r.Name == name }) {
			return api.Errorf(api.CodeNotFound, "there is no repository %q in the definition", name)
		}
	}
	return nil
}

// checkVotes checks that the named voters are the majority; otherwise no forcing is needed. A volume in use must be
// named too, because it is dropped with the old configuration, and its voter may have stored more than this node has.
func (f *Forcing) checkVotes(context.Context) error {
	var all, left []string
	for _, s := range f.m.Servers() {
		if !s.Voter {
			continue
		}
		all = append(all, s.ID)
		if !f.names(s.ID) {
			left = append(left, f.speak(s.ID))
		}
	}
	if len(left) >= len(all)/2+1 {
		return refuse("%s of %d votes are not named, which is a majority: nothing needs to be forced while they can come back. Name all that are lost for good. If they answer and still elect no leader, see clmgr status",
			strings.Join(left, " and "), len(all))
	}
	for _, r := range f.view.Definition.FormattedRepositories() {
		if !slices.Contains(f.lost, r.Name) {
			return refuse("the repository volume %s is in use and is not named as lost (LOST=%s): %s", r.Name, r.Name, forceVolume)
		}
	}
	return nil
}

func (f *Forcing) names(server string) bool {
	if member.IsRepository(server) {
		return slices.ContainsFunc(f.view.Definition.FormattedRepositories(), func(r cluster.Repository) bool {
			return member.RepositoryPrefix+r.UUID == server && slices.Contains(f.lost, r.Name)
		})
	}
	return slices.Contains(f.dead, member.NodeOf(server))
}

func (f *Forcing) speak(server string) string {
	if !member.IsRepository(server) {
		return "node " + member.NodeOf(server)
	}
	for _, r := range f.view.Definition.FormattedRepositories() {
		if member.RepositoryPrefix+r.UUID == server {
			return "repository " + r.Name
		}
	}
	return server
}

// checkHere checks that this node has no leader, and holds nothing that an old leader could consider its own.
func (f *Forcing) checkHere(context.Context) error { return f.check(false) }

// check implements checkHere; over means that the listening has finished. A volume without a vote (as with three or
// more nodes) is given up with the old configuration, but not if it has more of the log than this node.
func (f *Forcing) check(over bool) error {
	m := f.m
	if leader := m.Leader(); leader != "" {
		return refuse("node %s leads, so the cluster has its majority. To confirm that a node is down, run: clmgr confirm node_down NODE", leader)
	}
	if !m.Shared.Disarmed.Load() {
		return refuse("node %s is still releasing what it held under the old majority, because its deadman is armed. Try again in a few seconds", m.Name())
	}
	for _, r := range f.view.Definition.FormattedRepositories() {
		if !slices.Contains(f.lost, r.Name) {
			continue
		}
		readable := m.needs.Volume.CanRead(r.UUID)
		switch {
		case readable && member.Votes(m.Servers(), member.RepositoryPrefix+r.UUID):
			return refuse("the repository volume %s is not lost, because this node can read it; %s. If it still gives no vote, as after a "+
				"restore, and the other node is lost for good, detach the device from this node", r.Name, forceVolume)
		case readable && over && !f.volumes[member.RepositoryPrefix+r.UUID]:
			return refuse("this node can read the repository volume %s, but its voter has not reported yet whether it has more of the log. Try again in some seconds", r.Name)
		}
	}
	return nil
}

// listen polls all members for as long as a lease of the old majority could last. No named node may be heard, and no
// node may be the leader or know more than this node.
func (f *Forcing) listen(ctx context.Context) error {
	m := f.m
	own, err := m.standing()
	if err != nil {
		return err
	}
	bound := f.longestLease()
	m.Log().Warn("this node will force the configuration after it has listened for the other nodes", "dead", f.dead, "lost", f.lost, "for", bound)
	began := m.Now()
	for {
		if err := f.checkStandings(f.askMembers(ctx), own, began); err != nil {
			return err
		}
		over := m.Now().Sub(began) >= bound
		if err := f.check(over); err != nil || over {
			return err
		}
		if sleep.For(ctx, forceLook) != nil {
			return refuse("nothing was changed, because this node must listen for the other nodes for %.1f s and was interrupted", bound.Seconds())
		}
	}
}

// longestLease returns the longest lease that can have been in force, according to the log's record of each node's
// deadman and to the definition.
func (f *Forcing) longestLease() time.Duration {
	bound := f.m.Params().Expiry()
	for _, name := range f.view.NodeNames() {
		bound = max(bound, state.Timings(f.view, name).Expiry()) // it may have armed that since
		if n := f.view.Node(name); n != nil && n.Armed != nil {
			bound = max(bound, n.Armed.Expiry())
		}
	}
	return bound
}

// An answer is a member's standing, or the reason why it gave none.
type answer struct {
	node string
	s    *Standing
	err  error
}

// askMembers asks every other member once, concurrently.
func (f *Forcing) askMembers(ctx context.Context) []answer {
	m := f.m
	var others []string
	for i := range f.view.Definition.Nodes {
		if name := f.view.Definition.Nodes[i].Name; name != m.Name() {
			others = append(others, name)
		}
	}
	for _, r := range f.view.Definition.FormattedRepositories() {
		others = append(others, member.RepositoryPrefix+r.UUID)
	}
	answers := make(chan answer, len(others))
	ctx, cancel := context.WithTimeout(ctx, forceAsk)
	defer cancel()
	for _, node := range others {
		go func() { // it must also answer while the member closes
			a := answer{node: node}
			var s Standing
			if s, a.err = member.Ask[Standing](ctx, m.Member, node, rpcStanding, nil); a.err == nil {
				a.s = &s
			}
			answers <- a
		}()
	}
	var said []answer
	for range others {
		said = append(said, <-answers)
	}
	slices.SortFunc(said, func(x, y answer) int { return strings.Compare(x.node, y.node) })
	return said
}

func (f *Forcing) checkStandings(said []answer, own Standing, began lease.Instant) error {
	for _, a := range said {
		if err := f.checkStanding(a.node, a.s, a.err, own, began); err != nil {
			return err
		}
	}
	return nil
}

// checkStanding returns an error if a member's answer, or any other sign of life, contradicts the operator's
// confirmation.
func (f *Forcing) checkStanding(node string, s *Standing, err error, own Standing, began lease.Instant) error {
	m := f.m
	if member.IsRepository(node) {
		return f.judgeVolume(node, s, own)
	}
	named := slices.Contains(f.dead, node)
	now := m.Now()
	var silent time.Duration
	known, disk := false, false
	m.Detector(func(d *detector.Detector) {
		silent, known = d.Silent(node, now)
		disk = d.OnDisk(node, now)
	})
	heard := known && silent < now.Sub(began)
	ahead := s != nil && s.after(own)
	switch {
	case named && disk:
		return refuse("node %s is not dead: it still writes its heartbeat to the repository volume", node)
	case named && s != nil:
		return refuse("node %s is not dead: it answers", node)
	case named && errors.Is(err, peer.ErrRefused):
		return refuse("node %s is not dead: it answers, and refuses this node's certificate. Let this node join again. On node %s run: clmgr add token %s", node, node, m.Name())
	case named && otherEpoch(err):
		return refuse("node %s is not dead: it answers, and belongs to another epoch of the cluster", node)
	case named && (heard || known && silent < m.Params().Silence):
		return refuse("node %s is not dead: it was heard %.1f s ago", node, silent.Seconds())
	case s == nil:
		return nil
	case s.Leader != "":
		return refuse("node %s knows a leader, node %s: the cluster has its majority, and this node is cut off from it", node, s.Leader)
	case ahead && f.view.Definition.IsWitness(node):
		return refuse("witness %s lives and has more of the log than this node (entry %d of term %d, here entry %d of term %d), but cannot continue the "+
			"cluster. Bring back a node that has them. To give them up, stop the witness and name it in DEAD too", node, s.Index, s.Term, own.Index, own.Term)
	case ahead:
		return refuse("node %s lives and has more of the log than this node (entry %d of term %d, here entry %d of term %d): force the configuration there",
			node, s.Index, s.Term, own.Index, own.Term)
	}
	return nil
}

// judgeVolume evaluates a repository voter's answer; s is nil if there was none.
func (f *Forcing) judgeVolume(server string, s *Standing, own Standing) error {
	if s == nil {
		return nil
	}
	f.volumes[server] = true
	if s.after(own) {
		return refuse("%s has more of the log than this node (entry %d of term %d, here entry %d of term %d). Force the configuration on a node that has it; "+
			"only a volume that this node cannot read is lost", f.speak(server), s.Index, s.Term, own.Index, own.Term)
	}
	return nil
}

// fence uses the devices that give better evidence than silence. It fails if one cannot report "off".
func (f *Forcing) fence(ctx context.Context) error {
	for _, node := range f.dead {
		levels := f.view.Definition.FenceLevelsOf(node)
		if len(levels) == 0 || f.noFence {
			continue
		}
		if n := f.view.Node(node); n != nil && n.Dead != nil && n.Dead.Kind == state.ProofFenced {
			continue
		}
		proof, err := f.off(ctx, node, levels)
		if err != nil {
			return refuse("no fence device reports that node %s is off: %v. If you have checked yourself that its power is off, use FENCE=no", node, err)
		}
		f.fenced = append(f.fenced, proof)
	}
	return nil
}

// off switches the node off with the first level that succeeds.
func (f *Forcing) off(ctx context.Context, node string, levels [][]*cluster.FenceDevice) (string, error) {
	var errs []error
	for _, level := range levels {
		var devices []cluster.FenceDevice
		for _, d := range level {
			devices = append(devices, *d)
		}
		proof, err := f.m.needs.Fencing.OffByLevel(ctx, f.view.Definition, devices, node)
		if err == nil {
			return node + ": " + proof, nil
		}
		errs = append(errs, err)
	}
	return "", errors.Join(errs...)
}

// encode builds the commands for the state machine. The ids of lost volumes are removed from the definition, so that a
// disk that is found again is not used.
func (f *Forcing) encode(who api.Caller, request string) (out [][]byte, id string, err error) {
	id = "force-" + request[:min(len(request), 50)]
	list := []*state.Command{{ID: id, NewEpoch: &state.NewEpoch{Epoch: f.view.Epoch + 1, Dead: f.dead}}}
	if len(f.view.Definition.FormattedRepositories()) > 0 {
		if f.view.Staged != nil {
			list = append(list, &state.Command{Stage: &state.Stage{Version: f.view.StagedVersion}}) // otherwise the definition could not change
		}
		d := f.view.Definition.Clone()
		for i := range d.Repositories {
			d.Repositories[i].UUID = ""
		}
		list = append(list, &state.Command{SetDefinition: &state.SetDefinition{Base: f.view.DefinitionVersion, Definition: d}})
	}
	sentence := fmt.Sprintf("%s has forced the configuration on node %s; declared dead: %s", who, f.m.Name(), phrase.ListOr(f.dead, "no node"))
	if len(f.lost) > 0 {
		sentence += "; declared lost: the repository volume " + strings.Join(f.lost, ", ")
	}
	for _, proof := range f.fenced {
		sentence += "; " + proof
	}
	if f.noFence {
		sentence += "; without asking the fence devices"
	}
	list = append(list, &state.Command{Note: &state.Note{Event: state.EventEpoch, Node: f.m.Name(), Sentence: redact.Bounded(sentence, 500)}})
	for _, c := range list {
		c.At, c.By = f.m.Wall(), who.Signature()
		b, err := c.Encode()
		if err != nil {
			return nil, "", fmt.Errorf("encode the command: %w", err)
		}
		out = append(out, b)
	}
	return out, id, nil
}
