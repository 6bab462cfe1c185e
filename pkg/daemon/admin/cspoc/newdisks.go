package cspoc

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/quorum/repository"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// Adding a disk to a volume group writes to it, so the disk must be unused. A file system, an LVM label or a partition
// table can be detected on the disk itself. A database on a raw disk leaves no recognisable signature, so each node is
// asked whether anything has the disk open. An unreachable node may have it open, unless the node is proven dead.
//
// On AIX a disk is named by its PVID, which is looked up among the node's disks.

// rpcDisks asks a node whether it uses certain disks, asks which disks it sees, or tells it to import a new volume
// group from them.
const rpcDisks = "disks-in-use"

// disksLimit is the timeout for a node's probe, which reads the process table and opens each disk.
const disksLimit = 20 * time.Second

type disksRequest struct {
	Disks []string    `json:"disks"`
	List  bool        `json:"list,omitempty"`
	Learn *learnGroup `json:"learn,omitempty"`
}

// A diskAnswer is a node's report on one disk.
type diskAnswer struct {
	Seen bool   `json:"seen"`
	Use  string `json:"use,omitempty"` // who uses it, or why that is unknown; empty if unused
}

func (st *storage) serveDisks(ctx context.Context, _ string, q disksRequest) (any, error) {
	switch {
	case q.List:
		list, err := st.ownDisks(ctx)
		if err != nil {
			return nil, err
		}
		if def := st.View().Definition; def != nil { // the definition may use another name, which only this node can match
			for i := range list {
				if what := belongsTo(def, list[i].Path); what != "" {
					list[i].Use = what
				}
			}
		}
		return list, nil
	case q.Learn != nil:
		return st.learnGroup(ctx, q.Learn), nil
	case len(q.Disks) == 0:
		return nil, errors.New("the disks that are asked for cannot be read")
	}
	return st.lookAtDisks(ctx, q.Disks), nil
}

// deviceOf returns a disk's device on this node, and its use according to the node's tables. The device is empty if the
// node does not see the disk.
func (st *storage) deviceOf(ctx context.Context, disk string) (device, use string, err error) {
	if !api.IsPVID(disk) {
		device, err = filepath.EvalSymlinks(disk)
		if err != nil {
			return "", "", nil //nolint:nilerr // it is not there
		}
		return device, "", nil
	}
	list, err := st.ownDisks(ctx)
	if err != nil {
		return "", "", err
	}
	for _, d := range list {
		if d.ID != disk {
			continue
		}
		if d.VolumeGroup != "" {
			use = fmt.Sprintf("%s (%s) belongs to volume group %s", d.Name, disk, d.VolumeGroup)
		}
		return d.Path, use, nil
	}
	return "", "", nil
}

func (st *storage) lookAtDisks(ctx context.Context, disks []string) []diskAnswer {
	out := make([]diskAnswer, len(disks))
	for i, d := range disks {
		device, use, err := st.deviceOf(ctx, d)
		if err != nil {
			use = err.Error()
		}
		if device == "" && use == "" {
			continue
		}
		if out[i] = (diskAnswer{Seen: true, Use: use}); use != "" {
			continue
		}
		const name = "new-disk" // not a real resource; only the disk's users are queried
		status, sentence := st.needs.Worker.Probe(ctx, executor.Resource{Kind: executor.KindRawDisk, Name: name, Disk: &cluster.RawDisk{Name: name, Device: d}})
		if status != executor.Stopped {
			out[i].Use = sentence
		}
	}
	return out
}

// unusedDisks returns an error if the disks must not be used. It returns nil if they are unused and all nodes of the
// group see them.
func (st *storage) unusedDisks(ctx context.Context, def *cluster.Definition, g *cluster.ResourceGroup, disks []string) error {
	if len(disks) == 0 {
		return nil
	}
	for _, d := range disks {
		if what := belongsTo(def, d); what != "" {
			return fmt.Errorf("%s is %s: nothing was done", d, what)
		}
		device, use, err := st.deviceOf(ctx, d)
		switch {
		case err != nil:
			return fmt.Errorf("%w; nothing was done", err)
		case device == "":
			return fmt.Errorf("node %s does not see the disk %s: nothing was done", st.Name(), d)
		case use != "":
			return fmt.Errorf("%s: nothing was done", use)
		}
		if what := belongsTo(def, device); what != "" {
			return fmt.Errorf("%s is %s: nothing was done", d, what)
		}
		switch what, err := repository.Signature(device); {
		case errors.Is(err, fs.ErrNotExist) && api.IsPVID(d): // mkvg and extendvg do their own checks
		case err != nil:
			return fmt.Errorf("see what is on %s: %w; nothing was done", d, err)
		case what != "":
			return fmt.Errorf("on %s there is %s: if that can be given up, remove it first (wipefs -a %s); nothing was done", d, what, d)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, disksLimit)
	defer cancel()
	view := st.View()
	var mu sync.Mutex
	var errs []error
	var asked sync.WaitGroup
	for _, name := range def.ServingNodes() {
		if n := view.Node(name); n != nil && n.Dead != nil {
			continue
		}
		asked.Go(func() {
			answers, err := member.Ask[[]diskAnswer](ctx, st.Member, name, rpcDisks, disksRequest{Disks: disks})
			err = judgeDisks(name, slices.Contains(g.Nodes, name), disks, answers, err)
			mu.Lock()
			defer mu.Unlock()
			errs = append(errs, err)
		})
	}
	asked.Wait()
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("%s; nothing was done", strings.ReplaceAll(err.Error(), "\n", "; "))
	}
	return nil
}

// CheckUnused returns an error unless the disks are unused, and all the nodes see them.
func (ops *Operations) CheckUnused(ctx context.Context, nodes, disks []string) error {
	return ops.unused(ctx, ops.View().Definition, &cluster.ResourceGroup{Nodes: nodes}, disks)
}

// judgeDisks evaluates one node's answer.
func judgeDisks(node string, needs bool, disks []string, answers []diskAnswer, err error) error {
	if err == nil && len(answers) != len(disks) {
		err = errors.New("its answer is not whole")
	}
	if err != nil {
		return fmt.Errorf("node %s does not say whether it uses the disks (%w)", node, err)
	}
	var errs []error
	for i, a := range answers {
		switch {
		case a.Use != "":
			errs = append(errs, fmt.Errorf("node %s: %s", node, a.Use))
		case needs && !a.Seen:
			errs = append(errs, fmt.Errorf("node %s, to which the group may go, does not see %s", node, disks[i]))
		}
	}
	return errors.Join(errs...)
}

// volumeBelongsTo is belongsTo for a logical volume, by its names on Linux and on AIX.
func volumeBelongsTo(def *cluster.Definition, volumes, name string) string {
	if what := belongsTo(def, "/dev/"+volumes+"/"+name); what != "" {
		return what
	}
	return belongsTo(def, "/dev/"+name)
}

// belongsTo returns the object in the definition that uses a device under any of its names, or "" if there is none.
func belongsTo(def *cluster.Definition, device string) string {
	info, err := os.Stat(device)
	same := func(other string) bool {
		if other == device {
			return true
		}
		o, failed := os.Stat(other)
		return err == nil && failed == nil && os.SameFile(info, o)
	}
	for i := range def.Repositories {
		if r := &def.Repositories[i]; same(r.Device) || api.IsPVID(device) && path.Base(r.Device) == device {
			return "the repository volume " + r.Name
		}
	}
	for i := range def.MirroredDisks {
		if m := &def.MirroredDisks[i]; same(m.Disk) {
			return "the copy of the mirrored disk " + m.Name
		}
	}
	for i := range def.RawDisks {
		if r := &def.RawDisks[i]; same(r.Device) {
			return "the raw disk " + r.Name
		}
	}
	for i := range def.FileSystems {
		if f := &def.FileSystems[i]; same(f.Device) {
			return "the device of the file system " + f.Name
		}
	}
	return ""
}
