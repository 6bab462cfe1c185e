package repodisk

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/host"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
	"github.com/holdfast-ha/holdfast/pkg/quorum/peer"
)

// loopback links let the node's own handlers answer for the other nodes.
type loopback map[string]peer.Handler

func (l loopback) Handle(method string, h peer.Handler)       { l[method] = h }
func (l loopback) HandleInline(method string, h peer.Handler) { l[method] = h }

func (l loopback) Call(ctx context.Context, _, method string, body []byte) ([]byte, error) {
	if l[method] == nil {
		return nil, peer.ErrUnknownMethod
	}
	return l[method](ctx, "n1", body)
}

// On AIX only a node that has imported a volume group knows its disks. The commands are stand-ins.
func TestFormatAsksOtherNodesAboutDisk(t *testing.T) {
	const pvid = "00f6f42a8bd9ee10"
	id, err := identity.NewCluster(filepath.Join(t.TempDir(), "identity"), "c1", "n1")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { host.Use("", "") })
	for _, c := range []struct {
		name, group string
		err         error // of the call
		refusal     string
	}{
		{"in a volume group", "datavg", nil, "node n2: hdisk5 belongs to volume group datavg"},
		{"free", "None", nil, ""},
		{"the answer is lost", "datavg", peer.ErrLost, "node n2: it did not say"},
	} {
		bin := t.TempDir()
		for name, output := range map[string]string{"lspv": "hdisk5 " + pvid + " " + c.group, "lsattr": "reserve_policy no_reserve"} {
			if err := os.WriteFile(filepath.Join(bin, name), []byte("#!/bin/sh\necho "+output+"\n"), 0o755); err != nil {
				t.Fatal(err)
			}
		}
		host.Use(host.AIX, bin)
		view := twoNodes()
		view.Definition.Repositories = []cluster.Repository{{Name: "repo", Device: host.ByPVID + pvid}}
		m, links := leading(t, view), loopback{}
		m.needs.Identity = id
		m.Open(nil, links)
		if c.err != nil {
			links[rpcDiskFits] = func(context.Context, string, []byte) ([]byte, error) { return nil, c.err }
		}
		m.SetTerm(nil) // a request that the nodes accept then fails at the next check, before any write
		reply, err := m.Format(t.Context(), api.Caller{}, api.Request{Repository: "repo", Overwrite: true})
		if !strings.HasPrefix(reply.Refused, c.refusal) || errors.Is(err, consensus.ErrNotLeader) != (c.refusal == "") {
			t.Errorf("%s: %+v, %v", c.name, reply, err)
		}
	}
}
