package define

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"reflect"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
)

// An administrator's change replaces a definition only when some node has a snapshot of it. The other nodes write theirs
// afterwards. The cluster's own changes, such as the switch to a spare repository disk, wait for no snapshot.

// fitsSnapshot refuses a definition whose snapshot could not be restored.
func (defs *Definitions) fitsSnapshot(d *cluster.Definition) error {
	if d = d.Clone(); reflect.DeepEqual(d, defs.keepable.Load()) { // a change follows its plan
		return nil
	}
	longest := strings.Repeat("x", config.MaxDescription)
	b, err := config.EncodeSnapshot(&config.Snapshot{Name: longest, Description: longest, Cluster: d.Name, By: longest, Definition: d})
	if err != nil {
		return api.Errorf(api.CodeInvalid, "%v", err)
	}
	if err := config.WithinLimits(b); err != nil {
		return api.Errorf(api.CodeTooLarge, "nothing was changed, because the definition would be too large to export or restore (%v). Make it smaller", err)
	}
	defs.keepable.Store(d)
	return nil
}

// keepActive saves the active definition before a change. If this node's disk fails, any other node will do.
func (defs *Definitions) keepActive(ctx context.Context, view *state.State, description string) error {
	if view.Definition == nil {
		return nil
	}
	name := autoName(view.DefinitionVersion)
	b, err := defs.encode(name, description, "the cluster", view.Definition, view.DefinitionVersion)
	if err != nil {
		defs.Log().Warn("the active definition is not valid, so the change that mends it keeps no snapshot", "error", err)
		return nil
	}
	if err = defs.storeSnapshot(name, b); err == nil {
		return nil
	}
	if r, _ := defs.everywhere(ctx, keptRequest{Op: "store", Name: name, Text: string(b)}); len(r.Nodes) > 0 {
		return nil
	}
	return api.Errorf(api.CodeRefused, "nothing was changed, because no node could keep a snapshot of the active definition. "+
		"Repair %s on one of them, and try again. On node %s: %v", defs.needs.SnapshotDir, defs.Name(), err)
}

// KeepOld saves the definition that has just been replaced, unless this node has done so before the change.
func (defs *Definitions) KeepOld(d *cluster.Definition, version uint64) {
	name := autoName(version)
	if defs.has(name, d) {
		return
	}
	if err := defs.KeepSnapshot(name, "before the definition was changed", "the cluster", d, version); err != nil && defs.Context().Err() == nil {
		defs.Log().Warn("the old definition was not kept as a snapshot", "version", version, "error", err)
		defs.Note(state.Note{Event: state.EventNotify, Node: defs.Name(),
			Sentence: fmt.Sprintf("node %s could not keep the snapshot %s: %v. See which nodes have it: clmgr query snapshot %[2]s", defs.Name(), name, err)})
	}
}

// has compares the content, because a cluster that went back to an older state uses its versions again.
func (defs *Definitions) has(name string, d *cluster.Definition) bool {
	file, err := defs.snapshotFile(name)
	if err != nil {
		return false
	}
	kept, err := os.ReadFile(file)
	if err != nil {
		return false
	}
	body, err := defs.encoded.of(d)
	return err == nil && bytes.HasSuffix(kept, body)
}
