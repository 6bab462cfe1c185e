package rebuild

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/feature"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/rebuild"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// Needs holds the dependencies of rebuilds on the rest of the daemon.
type Needs struct {
	feature.Runner
	Backups  Backups
	Identity *identity.Identity
	Port     string // port of the links
	StateDir string
}

// Rebuilds is this node's part in rebuilding other nodes.
type Rebuilds struct {
	*member.Member
	needs Needs

	waiting *waitingRoom
}

const (
	methodRescue = "rescue"       // forwards a rescue system's question to the leader
	methodAdmit  = "rescue-admit" // forwards an administrator's approval to the leader
	methodISO    = "rescue-iso"

	codeLimit   = 10 * time.Second // how long the leader waits for a rescue system with the typed code; a new leader knows none
	admitLimit  = 25 * time.Second
	tokenTTL    = 24 * time.Hour
	leaderPause = 200 * time.Millisecond
	leastFiles  = 1000 // even a minimal Linux installation has several times as many
)

// noImage is why a witness cannot be rebuilt.
const noImage = "has no image to be rebuilt from (to replace it, let a new one join with clmgr add token)"

// New starts serving the other members' calls.
func New(own *member.Member, needs Needs) *Rebuilds {
	r := &Rebuilds{Member: own, needs: needs, waiting: newWaitingRoom()}
	member.Serve(own, methodRescue, func(ctx context.Context, _ string, q question) (answer, error) { return r.answer(ctx, q), nil })
	member.Serve(own, methodAdmit, func(ctx context.Context, _ string, q admission) (admitted, error) { return r.admit(ctx, q), nil })
	member.ServeLong(own, methodISO, r.serveISO)
	return r
}

// Asks reports whether a newcomer's request comes from a rescue system.
func Asks(body []byte) bool {
	var q question
	return json.Unmarshal(body, &q) == nil && q.Rescue != ""
}

// ServeRescue answers a rescue system, through the leader.
func (r *Rebuilds) ServeRescue(ctx context.Context, remote string, body []byte) ([]byte, error) {
	var q question
	if err := json.Unmarshal(body, &q); err != nil || len(q.Rescue) != 64 || identity.CheckName("node", q.Node) != nil {
		return nil, errors.New("the question of the rescue system is damaged")
	}
	q.From = hostOf(remote)
	_, a, err := member.AskLeader[answer](ctx, r.Member, methodRescue, q)
	if err != nil {
		return nil, err
	}
	if a.Leader != "" {
		return nil, member.ErrNoLeader
	}
	return json.Marshal(a)
}

// answer answers a rescue system, on the leader.
func (r *Rebuilds) answer(ctx context.Context, q question) answer {
	if led := r.Term(); led == nil || !led.Ready() {
		return answer{Leader: cmp.Or(r.OtherLeader(), "?")}
	}
	if q.Step != "" {
		if err := r.note(ctx, q); err != nil {
			return answer{Error: err.Error()}
		}
	}
	view := r.View()
	now := current(view, q.Node, r.Wall())
	if now == nil || now.Key != q.Rescue { // anyone can ask, so write nothing to the replicated log
		if r.waiting.remember(q, r.Wall()) {
			r.Log().Info("a rescue system waits for its code to be typed", "node", q.Node, "from", q.From)
		}
		return answer{}
	}
	if now.Step == state.RebuildFailed {
		return answer{Step: now.Step, Sentence: now.Sentence}
	}
	a := answer{Step: now.Step, Image: now.Image, Disk: now.Disk, Sentence: now.Sentence, CA: r.needs.Identity.CAFingerprint().String()}
	for i := range view.Definition.Nodes {
		if n := &view.Definition.Nodes[i]; n.Name != q.Node && !n.Witness && view.Node(n.Name).Alive() {
			a.Members = append(a.Members, member.DialAddresses(view.Definition, n, r.needs.Port)...)
		}
	}
	return a
}

// note commits a step. Only the holder of the secret can take one.
func (r *Rebuilds) note(ctx context.Context, q question) error {
	if rebuild.KeyOf(q.Secret) != q.Rescue {
		return errors.New("the secret of the rescue system is wrong")
	}
	switch now := current(r.View(), q.Node, r.Wall()); {
	case now == nil || now.Key != q.Rescue: // anyone can invent a secret, so do not spend a log entry on it
		return errors.New("the cluster does not know this rebuild of node " + q.Node)
	case now.Step == state.RebuildFailed && q.Step != state.RebuildFailed:
		return errors.New("the rebuild of node " + q.Node + " has failed: " + now.Sentence)
	}
	out, err := r.Commit(ctx, &state.Command{By: q.Node, RebuildNews: &state.RebuildNews{Node: q.Node, Key: q.Rescue, Step: q.Step, Sentence: q.Sentence}})
	if err == nil && out.Refused != "" {
		err = errors.New(out.Refused)
	}
	return err
}

// An admission is an administrator's approval of a rebuild, as forwarded to the leader.
type admission struct {
	Who api.Caller      `json:"who"`
	Ask api.RebuildNode `json:"ask"`
}

type admitted struct {
	Leader string          `json:"leader,omitempty"` // if set, retry: another node leads
	Error  *api.Error      `json:"error,omitempty"`
	Done   api.NodeRebuild `json:"done,omitzero"`
	Index  uint64          `json:"index,omitempty"`
}

// Admit admits the rescue system whose code an administrator has typed. Repeating it is harmless.
func (r *Rebuilds) Admit(ctx context.Context, who api.Caller, q api.RebuildNode) (api.NodeRebuild, error) {
	ctx, cancel := context.WithTimeout(ctx, admitLimit)
	defer cancel()
	for {
		_, a, err := member.AskLeader[admitted](ctx, r.Member, methodAdmit, admission{Who: who, Ask: q})
		switch {
		case err == nil && a.Error != nil:
			return a.Done, a.Error
		case err == nil && a.Leader == "":
			r.Await(ctx, a.Index)
			return a.Done, nil
		}
		if sleep.For(ctx, leaderPause) != nil {
			return api.NodeRebuild{}, api.Errorf(api.CodeUncertain, "the leader did not answer. You can safely run the command again")
		}
	}
}

func (r *Rebuilds) admit(ctx context.Context, q admission) admitted {
	if led := r.Term(); led == nil || !led.Ready() {
		return admitted{Leader: cmp.Or(r.OtherLeader(), "?")}
	}
	done, index, err := r.admitHere(ctx, q)
	if err != nil {
		return admitted{Error: member.APIError(err)}
	}
	return admitted{Done: done, Index: index}
}

func (r *Rebuilds) admitHere(ctx context.Context, q admission) (api.NodeRebuild, uint64, error) {
	var none api.NodeRebuild
	view, node := r.View(), q.Ask.Node
	if view.Definition == nil || view.Definition.Node(node) == nil {
		return none, 0, api.Errorf(api.CodeNotFound, "no node %q; there are: %s", node, phrase.ListOr(view.NodeNames(), "none"))
	}
	if err := member.RefuseWitness(view.Definition, noImage, node); err != nil {
		return none, 0, err
	}
	code := rebuild.ParseCode(q.Ask.Code)
	if now := current(view, node, r.Wall()); now != nil && code != "" && rebuild.Code(now.Key) == code { // a repeated request, or a leader died before answering
		return toAPI(node, now), view.Index, nil
	}
	if why := view.RefusesRebuild(node); why != "" {
		return none, 0, api.Errorf(api.CodeRefused, "%s", why)
	}
	if why := endangersData(view, node); why != "" && !q.Ask.Force {
		return none, 0, api.Errorf(api.CodeRefused, "%s", why)
	}
	image, err := r.choose(ctx, view.Definition, node, q.Ask.Image)
	if err != nil {
		return none, 0, err
	}
	signed := image.Signature == api.SignatureVerified
	if !signed && !q.Ask.Unsigned {
		return none, 0, api.Errorf(api.CodeRefused, "image %s is unsigned, so whoever can write to the store could have made it, and would be root on node %s. "+
			"If you trust the image, add IMAGE=%s UNSIGNED=yes", image.Name, node, image.Name)
	}
	if code == "" {
		return none, 0, api.Errorf(api.CodeMissing, "CODE= is missing. Boot node %s from its rescue ISO. It shows a code, and the command to type. Nothing is overwritten before that. "+
			"The image would be %s of %s UTC", node, image.Name, image.Begun.UTC().Format("2006-01-02 15:04"))
	}
	key, err := r.await(ctx, node, code)
	if err != nil {
		return none, 0, err
	}
	if signed {
		if err := r.requireSignature(ctx, view.Definition, &image); err != nil {
			return none, 0, err
		}
	}
	out, err := r.Commit(ctx, &state.Command{By: q.Who.Signature(), Rebuild: &state.RebuildNode{Node: node, Key: key, Image: image.Name, Disk: q.Ask.Disk, Expires: r.Wall().Add(tokenTTL)}})
	if err != nil {
		return none, 0, err
	}
	if out.Refused != "" {
		return none, 0, api.Errorf(api.CodeRefused, "%s", out.Refused)
	}
	return toAPI(node, r.View().Rebuilds[node]), out.Index, nil
}

// await waits for the rescue system with the code, which repeats its request every few seconds.
func (r *Rebuilds) await(ctx context.Context, node, code string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, codeLimit)
	defer cancel()
	for {
		key, err := r.waiting.keyOf(node, code, r.Wall())
		if err != nil {
			return "", api.Errorf(api.CodeRefused, "%v", err)
		}
		if key != "" {
			return key, nil
		}
		if sleep.For(ctx, leaderPause) != nil {
			return "", api.Errorf(api.CodeRefused, "no rescue system of node %s shows the code %s. Compare it with the console of that node", node, rebuild.FormatCode(code))
		}
	}
}

// choose returns the named image, or else the newest good image of the whole node.
func (r *Rebuilds) choose(ctx context.Context, d *cluster.Definition, node, named string) (api.BackupImage, error) {
	list, err := r.needs.Backups.Images(ctx, api.ImagesQuery{Image: named})
	if err != nil {
		return api.BackupImage{}, err
	}
	var best api.BackupImage
	for _, i := range list.Images {
		ref, err := catalog.ParseRef(i.Name)
		if err != nil || ref.Of != node || i.State != "good" && i.State != "proven" {
			continue
		}
		if s, err := storeOf(d, i.Name, &list); err == nil && s.Name != i.Store { // the rescue system would get another image of the same name
			continue
		}
		j := d.Backup(ref.Job)
		if named == i.Name && j != nil && !j.Whole() {
			return best, api.Errorf(api.CodeRefused, "backup %s does not read whole nodes, so node %s would not boot from image %s. "+
				"Leave IMAGE= out, and restore these files afterwards with clmgr restore image", j.Name, node, named)
		}
		if !trusted(&i) && named == i.Name {
			return best, api.Errorf(api.CodeRefused, "image %s is not used, because its signature is %s. clmgr verify image %s says more", named, i.Signature, named)
		}
		if named == i.Name || named == "" && j != nil && j.Whole() && trusted(&i) && !i.Collapsed && better(&i, &best) {
			best = i
		}
	}
	if best.Name != "" && best.Files < leastFiles { // its job has since been deleted, or had FILES= at the time
		return best, api.Errorf(api.CodeRefused, "image %s has only %d files, so it is not of a whole node, and node %s would not boot from it. "+
			"Name another one with IMAGE=; clmgr query image shows all images", best.Name, best.Files, node)
	}
	if best.Name != "" {
		return best, nil
	}
	what := "no good image of the whole node " + node
	if named != "" {
		what = fmt.Sprintf("no good image %s of node %s", named, node)
	}
	for _, store := range slices.Sorted(maps.Keys(list.Silent)) {
		what += fmt.Sprintf("; the store %s cannot be read (%s)", store, list.Silent[store])
	}
	return best, api.Errorf(api.CodeNotFound, "there is %s. clmgr query image shows all images", what)
}

// List returns the newest rebuild of each node.
func (r *Rebuilds) List(context.Context) (api.RebuildList, error) {
	view, out := r.View(), api.RebuildList{Rebuilds: []api.NodeRebuild{}}
	for _, node := range view.NodeNames() {
		if now := current(view, node, r.Wall()); now != nil {
			out.Rebuilds = append(out.Rebuilds, toAPI(node, now))
		}
	}
	return out, nil
}

func toAPI(node string, r *state.Rebuild) api.NodeRebuild {
	return api.NodeRebuild{Node: node, Step: string(r.Step), Image: r.Image, Disk: r.Disk, Sentence: r.Sentence, By: r.By, Begun: r.Begun, Changed: r.Changed}
}

// The messages of a rescue system, which members also pass to the leader.
type (
	question = rebuild.Question
	answer   = rebuild.Answer
)
