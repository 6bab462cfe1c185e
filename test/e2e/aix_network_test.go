//go:build linux

package e2e

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
	fake "github.com/holdfast-ha/holdfast/test/fake/aix"
)

// largeChannel is the large cluster's EtherChannel: two physical adapters, and a virtual one as their backup.
func largeChannel() map[string]*fake.Channel {
	return map[string]*fake.Channel{"ent0": {Adapters: []*fake.Adapter{{Name: "ent1"}, {Name: "ent2"}},
		Backup: &fake.Adapter{Name: "ent3", Virtual: true, PollUplink: true}}}
}

func TestLargeAIXClusterLosesItsAdapters(t *testing.T) {
	long(t)
	w := beginLargeAIX(t, largeSetup{fence: true})
	w.whole()
	w.storage("node2", func(x *fake.World) { x.ODM.Channels["ent0"].Backup.PollUplink = false })
	r := w.run("node1", "clmgr", "verify", "cluster")
	if said := r.Stdout + r.Stderr; strings.Count(said, "chdev -l ent3 -a poll_uplink=yes -P") != 1 {
		t.Errorf("the verification says: %s", said)
	}

	since := w.lastEvent()
	w.precede("entstat", "echo >>/shared/polls.$(uname -n)")
	for n := range 2 {
		w.storage("node1", func(x *fake.World) { x.ODM.Channels["ent0"].Adapters[n].Cut = true })
		polls := w.sharedLines("polls.node1")
		w.await("node1 has read its adapters again", func() string {
			if w.sharedLines("polls.node1") < polls+3 {
				return "not yet"
			}
			return ""
		})
	}
	if e := w.find(since, "network_down", "node1"); e != nil || w.online(group) != "node1" {
		t.Fatalf("the backup adapter did not keep the group on node1: %v", e)
	}
	w.storage("node1", func(x *fake.World) { x.ODM.Channels["ent0"].Backup.Cut = true })
	w.servesLarge("node2")
	w.judgeStorage()
}

// The link stays up, so only the probes can tell that node1 is the one that is cut off.
func TestProbeTargetsOnAIX(t *testing.T) {
	long(t)
	w := beginAIX(t, setup{networks: 2, fence: true})
	w.whole()
	w.must("node3", "/shared/aix/bin/ifconfig", "en0", "alias", "10.77.1.253", "netmask", "255.255.255.0")
	w.clmgr("node1", "modify", "network", "net1", "PROBE_TARGETS=10.77.1.253")
	w.run("node1", "clmgr", "verify", "cluster") // each node asks its targets for that
	since := w.lastEvent()
	check(t, w.Cut(w.ctx(), "node1", "net1", lab.Both))
	w.happened(since, "network_down", "node1")
	w.complete(w.elsewhere("node1"))
	check(t, w.Heal(w.ctx(), "node1"))
	w.happened(since, "network_up", "node1")
	if e := w.find(since, "network_down", "node2"); e != nil {
		t.Errorf("a false alarm: %s", e.Sentence)
	}
}
