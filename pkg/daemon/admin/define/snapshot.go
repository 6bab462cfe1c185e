package define

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// Snapshots are files on every node, so that any node can restore a definition. A named snapshot is written to all
// nodes that answer, and never replaced. With each change of the definition, every node saves the old one automatically;
// the newest autoKeep of those are kept.

const (
	autoPrefix = "auto."
	autoKeep   = 20
	maxNamed   = 500

	inspectLimit = 8 * time.Second // for all nodes to answer
)

func autoName(version uint64) string { return fmt.Sprintf("%s%d", autoPrefix, version) }

// snapshotFile returns a snapshot's path, and refuses names that would lead elsewhere.
func (defs *Definitions) snapshotFile(name string) (string, error) {
	if err := cluster.CheckName(name); err != nil {
		return "", api.Errorf(api.CodeInvalid, "a snapshot cannot be called %q: %v", name, err)
	}
	return filepath.Join(defs.needs.SnapshotDir, name+".yaml"), nil
}

// KeepSnapshot saves a definition under a name, on this node only.
func (defs *Definitions) KeepSnapshot(name, description, by string, d *cluster.Definition, version uint64) error {
	b, err := defs.encode(name, description, by, d, version)
	if err != nil {
		return err
	}
	return defs.storeSnapshot(name, b)
}

func (defs *Definitions) encode(name, description, by string, d *cluster.Definition, version uint64) ([]byte, error) {
	body, err := defs.encoded.of(d)
	if err != nil {
		return nil, err
	}
	return (&config.Snapshot{Name: name, Description: description, Cluster: defs.needs.ClusterName, Version: version, Taken: defs.Wall(), By: by}).Around(body)
}

func (defs *Definitions) storeSnapshot(name string, b []byte) error {
	file, err := defs.snapshotFile(name)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(defs.needs.SnapshotDir, 0o700); err != nil {
		return err
	}
	if !strings.HasPrefix(name, autoPrefix) {
		if err = create(file, b); errors.Is(err, fs.ErrExist) {
			return api.Errorf(api.CodeExists, "node %s has a snapshot %q already: delete it first, or choose another name", defs.Name(), name)
		}
		return err
	}
	if err := durable.Write(file, b, 0o600); err != nil {
		return err
	}
	defs.trimAuto()
	return nil
}

// create is like durable.Write, but replaces no file.
func create(file string, b []byte) error {
	whole := filepath.Join(filepath.Dir(file), ".new-"+member.NewID())
	if err := durable.Write(whole, b, 0o600); err != nil {
		return err
	}
	return errors.Join(os.Link(whole, file), os.Remove(whole), durable.SyncDir(filepath.Dir(file)))
}

// trimAuto deletes all but the newest automatic snapshots. It reads none, because that costs as much as the change itself.
func (defs *Definitions) trimAuto() {
	entries, _ := os.ReadDir(defs.needs.SnapshotDir) // the next trim tries again
	var list []fs.FileInfo
	for _, e := range entries {
		if info, err := e.Info(); err == nil && strings.HasPrefix(e.Name(), autoPrefix) && strings.HasSuffix(e.Name(), ".yaml") {
			list = append(list, info)
		}
	}
	// The clock of files is coarse. Of two names, the longer has the higher version.
	slices.SortFunc(list, func(a, b fs.FileInfo) int {
		return cmp.Or(b.ModTime().Compare(a.ModTime()), cmp.Compare(len(b.Name()), len(a.Name())), cmp.Compare(b.Name(), a.Name()))
	})
	for _, old := range list[min(autoKeep, len(list)):] {
		_ = os.Remove(filepath.Join(defs.needs.SnapshotDir, old.Name()))
	}
}

// localSnapshots lists this node's snapshots, including damaged ones.
func (defs *Definitions) localSnapshots() []api.Snapshot {
	files, err := filepath.Glob(filepath.Join(defs.needs.SnapshotDir, "*.yaml"))
	if err != nil {
		return nil
	}
	nameOf := func(file string) string { return strings.TrimSuffix(filepath.Base(file), ".yaml") }
	files = slices.DeleteFunc(files, func(f string) bool { return cluster.CheckName(nameOf(f)) != nil })
	return defs.heads.list(files, func(file string) (api.Snapshot, error) {
		t, err := defs.readLocal(nameOf(file))
		if err != nil {
			t.Damaged = fmt.Sprintf("on node %s: %v", defs.Name(), err)
		}
		return t.Snapshot, err
	})
}

func (defs *Definitions) readLocal(name string) (api.SnapshotText, error) {
	out := api.SnapshotText{Name: name, Auto: strings.HasPrefix(name, autoPrefix), Nodes: []string{defs.Name()}}
	file, err := defs.snapshotFile(name)
	if err != nil {
		return out, err
	}
	info, err := os.Lstat(file)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return out, api.Errorf(api.CodeNotFound, "there is no snapshot %q", name)
	case err != nil:
		return out, err
	case !info.Mode().IsRegular() || info.Size() > config.MaxWritten:
		return out, fmt.Errorf("%s is not a regular file of at most %d bytes", file, config.MaxWritten)
	}
	b, err := os.ReadFile(file)
	if err != nil {
		return out, err
	}
	s, err := config.DecodeSnapshot(file, b)
	if err != nil {
		return out, err
	}
	out.Description, out.Cluster, out.Version, out.Taken, out.By, out.YAML = s.Description, s.Cluster, s.Version, s.Taken, s.By, string(b)
	return out, nil
}

// keptRequest is a request about snapshots from one node to another.
type keptRequest struct {
	Op   string `json:"op"` // list, read, store, delete
	Name string `json:"name,omitempty"`
	Text string `json:"text,omitempty"`
}

type keptReply struct {
	List  []api.Snapshot    `json:"list,omitempty"`
	Text  *api.SnapshotText `json:"text,omitempty"`
	Error *api.Error        `json:"error,omitempty"`
}

func (defs *Definitions) kept(r keptRequest) keptReply {
	var out keptReply
	var err error
	switch r.Op {
	case "list":
		out.List = defs.localSnapshots()
	case "read":
		var t api.SnapshotText
		if t, err = defs.readLocal(r.Name); err == nil {
			out.Text = &t
		}
	case "store":
		if _, err = config.DecodeSnapshot(r.Name, []byte(r.Text)); err == nil {
			err = defs.storeSnapshot(r.Name, []byte(r.Text))
		}
	case "delete":
		var file string
		if file, err = defs.snapshotFile(r.Name); err == nil {
			if err = os.Remove(file); errors.Is(err, fs.ErrNotExist) {
				err = api.Errorf(api.CodeNotFound, "there is no snapshot %q", r.Name)
			}
		}
	default:
		err = fmt.Errorf("there is no operation %q on snapshots", r.Op)
	}
	out.Error = member.APIError(err)
	return out
}

// askKept asks all nodes at once.
func (defs *Definitions) askKept(ctx context.Context, r keptRequest) (answers map[string]keptReply, silent map[string]string) {
	ctx, cancel := context.WithTimeout(ctx, inspectLimit)
	defer cancel()
	return member.AskAll[keptReply](ctx, defs.Member, defs.View().NodeNames(), rpcKept, r)
}

// Snapshots answers api.CallSnapshots.
func (defs *Definitions) Snapshots(ctx context.Context, _ api.Caller, q api.SnapshotsQuery) (any, error) {
	if q.Name == "" {
		return defs.ListSnapshots(ctx)
	}
	return defs.ReadSnapshot(ctx, q.Name)
}

// ListSnapshots lists the snapshots of all nodes that answer.
func (defs *Definitions) ListSnapshots(ctx context.Context) (api.SnapshotList, error) {
	answers, silent := defs.askKept(ctx, keptRequest{Op: "list"})
	out := api.SnapshotList{Snapshots: []api.Snapshot{}, Silent: silent}
	at := map[string]int{}
	for _, node := range defs.View().NodeNames() {
		for _, s := range answers[node].List {
			i, ok := at[s.Name]
			if !ok {
				i = len(out.Snapshots)
				at[s.Name] = i
				s.Nodes = nil
				out.Snapshots = append(out.Snapshots, s)
			}
			have := &out.Snapshots[i]
			have.Nodes = append(have.Nodes, node)
			if s.Damaged != "" && !strings.Contains(have.Damaged, s.Damaged) {
				have.Damaged = strings.TrimPrefix(have.Damaged+"; "+s.Damaged, "; ")
			}
		}
	}
	slices.SortFunc(out.Snapshots, func(a, b api.Snapshot) int {
		if c := a.Taken.Compare(b.Taken); c != 0 {
			return c
		}
		return strings.Compare(a.Name, b.Name)
	})
	return out, nil
}

// ReadSnapshot reads a snapshot from any node that has it.
func (defs *Definitions) ReadSnapshot(ctx context.Context, name string) (api.SnapshotText, error) {
	t, err := defs.readLocal(name)
	if err == nil || api.CodeOf(err) == api.CodeInvalid {
		return t, err
	}
	answers, _ := defs.askKept(ctx, keptRequest{Op: "read", Name: name})
	for _, node := range defs.View().NodeNames() {
		if r := answers[node]; r.Text != nil {
			return *r.Text, nil
		}
	}
	return api.SnapshotText{}, member.APIError(err)
}

// AddSnapshot implements server.Snapshots.
func (defs *Definitions) AddSnapshot(ctx context.Context, who api.Caller, s api.NewSnapshot) (api.SnapshotReply, error) {
	if _, err := defs.snapshotFile(s.Name); err != nil {
		return api.SnapshotReply{}, err
	}
	if strings.HasPrefix(s.Name, autoPrefix) {
		return api.SnapshotReply{}, api.Errorf(api.CodeInvalid, "names that begin with %q are the cluster's own", autoPrefix)
	}
	list, err := defs.ListSnapshots(ctx)
	if err != nil {
		return api.SnapshotReply{}, err
	}
	if slices.ContainsFunc(list.Snapshots, func(x api.Snapshot) bool { return x.Name == s.Name }) {
		return api.SnapshotReply{}, api.Errorf(api.CodeExists, "there is a snapshot %q already: delete it first, or choose another name", s.Name)
	}
	if len(list.Snapshots) >= maxNamed {
		return api.SnapshotReply{}, api.Errorf(api.CodeTooLarge, "there are %d snapshots already: delete some", len(list.Snapshots))
	}
	view := defs.View()
	keep := &config.Snapshot{Name: s.Name, Description: s.Description, Cluster: defs.needs.ClusterName, Version: view.DefinitionVersion, Taken: defs.Wall(), By: who.String(),
		Definition: view.Definition}
	if s.YAML != "" {
		if keep.Definition, err = Proposed(view, defs.needs.OnAIX, s.Name, s.YAML); err != nil {
			return api.SnapshotReply{}, err
		}
		keep.Version = 0
	}
	b, err := config.EncodeSnapshot(keep)
	if err != nil {
		return api.SnapshotReply{}, api.Errorf(api.CodeInvalid, "%v", err)
	}
	return defs.everywhere(ctx, keptRequest{Op: "store", Name: s.Name, Text: string(b)})
}

// DeleteSnapshot answers api.CallDeleteSnapshot.
func (defs *Definitions) DeleteSnapshot(ctx context.Context, _ api.Caller, s api.OldSnapshot) (api.SnapshotReply, error) {
	if _, err := defs.snapshotFile(s.Name); err != nil {
		return api.SnapshotReply{}, err
	}
	return defs.everywhere(ctx, keptRequest{Op: "delete", Name: s.Name})
}

// everywhere runs a snapshot operation on all nodes. It fails only if no node succeeded.
func (defs *Definitions) everywhere(ctx context.Context, r keptRequest) (api.SnapshotReply, error) {
	answers, silent := defs.askKept(ctx, r)
	out := api.SnapshotReply{Nodes: []string{}, Failed: silent}
	var first *api.Error
	for _, node := range defs.View().NodeNames() {
		a, ok := answers[node]
		switch {
		case !ok:
		case a.Error == nil:
			out.Nodes = append(out.Nodes, node)
		case a.Error.Code == api.CodeNotFound && r.Op == "delete":
			first = a.Error // already gone there, as intended
		default:
			out.Failed[node] = a.Error.Message
			first = a.Error
		}
	}
	if len(out.Nodes) == 0 && first != nil {
		return out, first
	}
	return out, nil
}
