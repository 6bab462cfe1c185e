package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// extends starts extending the file system of a group, from the given node.
func (r *rig) extends(from, group, id string) {
	r.t.Helper()
	_, err := ask(r.t.Context(), r.machines[from].agent(), api.CallRemote, operator, api.RemoteRequest{ID: id, Storage: &api.StorageChange{FileSystem: group + "_fs", Bytes: 1 << 30, More: true}})
	must(r.t, err)
}

// extended waits for the extension to finish.
func (r *rig) extended(from, id string, limit time.Duration) api.RemoteResult {
	r.t.Helper()
	var op api.RemoteOperation
	r.await(limit, "the extension has ended", func() bool {
		var err error
		op, err = ask(r.t.Context(), r.machines[from].agent(), api.CallRemoteState, operator, api.RemoteQuery{ID: id})
		must(r.t, err)
		return op.Done
	})
	return op.Nodes[0]
}

// A file system is extended on the node that holds it, whichever node is asked, and only while no other operation runs
// on the group.
func TestExtendFileSystem(t *testing.T) {
	inBubble(t, options{seed: 971}, func(r *rig) {
		r.extends("n2", "g1", "extend-0000000001")
		if res := r.extended("n2", "extend-0000000001", 10*time.Second); res.State != api.RemoteDone || res.Node != "n1" || res.Storage == nil || res.Storage.After != 2<<30 {
			t.Errorf("%+v", res)
		}
		r.do(api.Request{Op: api.OpOffline, Groups: []string{"g1"}})
		r.await(10*time.Second, "g1 is offline", func() bool { return r.holder("g1") == "" })
		_, err := ask(t.Context(), r.machines["n2"].agent(), api.CallRemote, operator, api.RemoteRequest{ID: "extend-0000000002", Storage: &api.StorageChange{FileSystem: "g1_fs"}})
		if err == nil || !strings.Contains(err.Error(), "is online nowhere") {
			t.Errorf("an extension of what no node has: %v", err)
		}
		r.do(api.Request{Op: api.OpOnline, Groups: []string{"g1"}})
		r.settle(20 * time.Second)
	})
}

// An extension that hangs blocks nothing. A move of the group aborts it, and none of its commands is still running when
// the next node starts the group. The ledger would detect one.
func TestMoveAbortsFileSystemExtension(t *testing.T) {
	inBubble(t, options{seed: 972}, func(r *rig) {
		r.snag(&snag{node: "n1", op: "extend", delay: time.Hour}, 1)
		r.extends("n1", "g1", "extend-0000000003")
		time.Sleep(5 * time.Second)
		r.do(api.Request{Op: api.OpMove, Groups: []string{"g1"}, Node: "n3"})
		r.await(15*time.Second, "g1 is on n3", func() bool { return r.holder("g1") == "n3" })
		if res := r.extended("n1", "extend-0000000003", time.Second); res.State != api.RemoteFailed || !strings.Contains(res.Detail, "interrupted") {
			t.Errorf("%+v", res)
		}
		r.settle(20 * time.Second)
	})
}

// A node is cut off while it extends a file system. It is reset with the command still running, and the group continues
// elsewhere.
func TestNodeCutOffDuringFileSystemExtension(t *testing.T) {
	inBubble(t, options{seed: 973, fence: true}, func(r *rig) {
		r.snag(&snag{node: "n1", op: "extend", delay: time.Hour}, 1)
		r.extends("n2", "g1", "extend-0000000004")
		time.Sleep(5 * time.Second)
		r.lan.Isolate("n1")
		r.await(boundLease, "g1 is on another node", func() bool { h := r.holder("g1"); return h != "" && h != "n1" })
		r.lan.Heal("n1")
		if res := r.extended("n2", "extend-0000000004", 2*time.Minute); res.State == api.RemoteDone {
			t.Errorf("%+v", res)
		}
		r.recover(60 * time.Second)
	})
}
