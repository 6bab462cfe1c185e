package powerha

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/lvm"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/goal"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// An inventory is what the AIX nodes know of their storage.
type inventory struct {
	groups map[string]*volumeGroup // except the system's own
	// taken has the names and the mount points that any node uses.
	taken map[string]bool
	// doubt says which nodes have not answered, as the end of a sentence.
	doubt string
}

// A volumeGroup is described by the node that knows it best: where it is active, or else was changed last.
type volumeGroup struct {
	lvm.VolumeGroup
	best      string
	nodes     []string
	ambiguous bool // nodes have different volume groups of this name
}

func askInventory(ctx context.Context, s *session.Session, what string) (*inventory, error) {
	op, err := s.Remote(ctx, what, api.RemoteRequest{Volumes: &api.VolumeQuery{}})
	if err != nil {
		return nil, err
	}
	if len(op.Failed()) == len(op.Nodes) && len(op.Nodes) > 0 {
		return nil, exit.Fail(exit.Failed, "%s: no node lists its volume groups: %s", what, op.Nodes[0].Detail)
	}
	return mergeInventories(&op), nil
}

func mergeInventories(op *api.RemoteOperation) *inventory {
	inv := &inventory{groups: map[string]*volumeGroup{}, taken: map[string]bool{}}
	if silent := op.Failed(); len(silent) > 0 {
		inv.doubt = " on the nodes that answer; " + console.Join(silent) + " did not"
	}
	for i := range op.Nodes {
		for _, v := range op.Nodes[i].VolumeGroups {
			node, g := op.Nodes[i].Node, inv.groups[v.Name]
			inv.taken[v.Name] = true
			if lvm.OfSystem(v.Name) {
				inv.take(&v)
				continue
			}
			if g == nil {
				g = &volumeGroup{VolumeGroup: v, best: node}
				inv.groups[v.Name] = g
			}
			g.nodes = append(g.nodes, node)
			g.ambiguous = g.ambiguous || len(g.Disks) > 0 && len(v.Disks) > 0 && !slices.ContainsFunc(v.Disks, func(id string) bool { return slices.Contains(g.Disks, id) })
			if g.ambiguous {
				inv.take(&g.VolumeGroup)
				inv.take(&v)
			}
			if !g.Active && (v.Active || v.Stamp > g.Stamp || v.Stamp == g.Stamp && v.PartitionMegabytes > g.PartitionMegabytes) {
				g.VolumeGroup, g.best = v, node
			}
		}
	}
	for _, g := range inv.groups {
		inv.take(&g.VolumeGroup)
	}
	return inv
}

func (inv *inventory) take(g *lvm.VolumeGroup) {
	for _, v := range g.Volumes {
		inv.taken[v.Name], inv.taken[v.MountPoint] = true, true
	}
}

// shared lists the volume groups that are the same on all nodes which know them.
func (inv *inventory) shared() []*volumeGroup {
	list := slices.SortedFunc(maps.Values(inv.groups), func(a, b *volumeGroup) int { return strings.Compare(a.Name, b.Name) })
	return slices.DeleteFunc(list, func(g *volumeGroup) bool { return g.ambiguous })
}

func (inv *inventory) group(name string) (*volumeGroup, error) {
	switch g := inv.groups[name]; {
	case name == "":
		return nil, exit.Fail(exit.Missing, "VOLUME_GROUP is missing; nothing was done")
	case lvm.OfSystem(name):
		return nil, exit.Fail(exit.Incorrect, "volume group %s belongs to one node, and not to the cluster; nothing was done", console.Printable(name))
	case g == nil:
		return nil, exit.Fail(exit.NotFound, "there is no volume group %q%s%s; nothing was done", name, inv.doubt,
			cluster.DidYouMean(name, slices.Sorted(maps.Keys(inv.groups))))
	case g.ambiguous:
		return nil, exit.Fail(exit.Failed, "%s have different volume groups with the name %s; nothing was done. See: clmgr query physical_volume",
			console.Join(g.nodes), name)
	default:
		return g, nil
	}
}

// volume finds a logical volume by its name or its mount point.
func (inv *inventory) volume(word string) (*volumeGroup, *lvm.LogicalVolume, error) {
	var in *volumeGroup
	var found *lvm.LogicalVolume
	for _, g := range inv.shared() {
		for i := range g.Volumes {
			if v := &g.Volumes[i]; v.Name != word && v.MountPoint != path.Clean(word) {
				continue
			}
			if found != nil {
				return nil, nil, exit.Fail(exit.Failed, "both %s and %s have %s; nothing was done", in.Name, g.Name, word)
			}
			in, found = g, &g.Volumes[i]
		}
	}
	if found == nil {
		return nil, nil, exit.Fail(exit.NotFound, "no volume group of the cluster has %q%s; nothing was done", word, inv.doubt)
	}
	return in, found, nil
}

var notInNames = regexp.MustCompile(`[^A-Za-z0-9_]+`)

// freeName makes a name of at most so many letters from a text. There are only so many taken ones, so the search ends.
func freeName(text string, most int, taken func(string) bool) string {
	base := strings.Trim(notInNames.ReplaceAllString(text, "_"), "_")
	if base == "" {
		base = "fs"
	}
	name := base[:min(len(base), most)]
	for n := 2; taken(name); n++ {
		suffix := strconv.Itoa(n)
		name = base[:min(len(base), most-len(suffix))] + suffix
	}
	return name
}

func ownerOf(d *cluster.Definition, volumes string) *cluster.ResourceGroup {
	if at := slices.IndexFunc(d.ResourceGroups, func(g cluster.ResourceGroup) bool { return slices.Contains(g.VolumeGroups, volumes) }); at >= 0 {
		return &d.ResourceGroups[at]
	}
	return nil
}

// storage is what a command on AIX's storage begins with.
type storage struct {
	*inventory
	s    *session.Session
	what string
	def  *cluster.Definition // the active one
	st   *api.Status
}

// openStorage fails on other systems, and if nothing may happen now.
func openStorage(ctx context.Context, s *session.Session, what string) (*storage, error) {
	if s.PlanOnly || s.Stage {
		return nil, exit.Fail(exit.Incorrect, "%s changes the disks at once, so it takes neither --plan nor --stage; nothing was done", what)
	}
	x, err := &storage{s: s, what: what}, error(nil)
	if x.st, err = s.Look(ctx, nil, nil); err != nil {
		return nil, err
	}
	if !x.st.Cluster.OnAIX {
		return nil, exit.Fail(exit.NotFound, "%s works in this form only on AIX; nothing was done. On Linux, this creates a file system and its volume "+
			"group: clmgr add file_system NAME VOLUME_GROUP=... PHYSICAL_VOLUMES=... RESOURCE_GROUP=... SIZE=... MOUNT_POINT=...", what)
	}
	short, cancel := s.Limited(ctx)
	defer cancel()
	if x.def, _, err = s.Definition(short); err != nil {
		return nil, err
	}
	x.inventory, err = askInventory(ctx, s, what)
	return x, err
}

// change has a node make the change. A group that is offline is suspended meanwhile, so that nobody starts it.
func (x *storage) change(ctx context.Context, node string, c *lvm.VolumeChange) (result *api.RemoteResult, err error) {
	r := api.RemoteRequest{Nodes: []string{node}, Volume: c, Timeout: api.MaxRemoteTimeout}
	if err := r.Check(); err != nil {
		return nil, err
	}
	if owner := ownerOf(x.def, c.VolumeGroup); owner != nil {
		if g := x.st.Group(owner.Name); g != nil && len(g.OnlineOn()) == 0 && !g.Suspended {
			if err := x.suspend(ctx, g.Name, true); err != nil {
				return nil, err
			}
			defer func() { err = errors.Join(err, x.suspend(context.WithoutCancel(ctx), g.Name, false)) }()
		}
	}
	op, err := x.s.Remote(ctx, x.what, r)
	if err != nil {
		return nil, err
	}
	return &op.Nodes[0], x.s.RemoteEnd(x.what, &op)
}

func (x *storage) suspend(ctx context.Context, group string, on bool) error {
	op, word := api.OpResume, "resume"
	if on {
		op, word = api.OpSuspend, "suspend"
	}
	quiet, groups := x.s.Quiet(), []string{group}
	quiet.Began = time.Now() // the change may have taken long
	if err := quiet.Do(ctx, x.what, api.Request{Op: op, Groups: groups}, goal.FlagGoal(groups, on, word+"d")); err != nil {
		return fmt.Errorf("clmgr %s resource_group %s: %w", word, group, err)
	}
	return nil
}

// do makes a change that the definition does not show, and says so.
func (x *storage) do(ctx context.Context, g *volumeGroup, c *lvm.VolumeChange, sentence string) error {
	c.VolumeGroup = g.Name
	if _, err := x.change(ctx, g.best, c); err != nil {
		return err
	}
	return x.say(sentence)
}

func (x *storage) say(sentence string) error {
	return x.s.Say(session.Result{What: x.what, Result: "done", Sentence: sentence, Changed: true})
}
