package resources

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A node whose system id the other nodes would not recognise cannot own any volume group.
func TestOwnSystemID(t *testing.T) {
	d := &cluster.Definition{Nodes: []cluster.Node{{Name: "node1"}, {Name: "node2"}}}
	for id, good := range map[string]bool{"node1": true, "node1.example.com": true, "node2": false, "web7": false, "": false} {
		if err := judgeSystemID(d, "node1", id); (err == nil) != good {
			t.Errorf("%s: %v", id, err)
		}
	}
}

// A node that answers "it is active here", or that cannot tell, overrides the log. A silent node is not waited for.
func TestVolumeGroupHolder(t *testing.T) {
	for _, c := range []struct {
		answer  holdsAnswer
		err     error
		refused bool
		silent  bool
	}{
		{holdsAnswer{Status: executor.Stopped}, nil, false, false},
		{holdsAnswer{Status: executor.Running, Detail: "active with 2"}, nil, true, false},
		{holdsAnswer{Status: executor.Degraded}, nil, true, false},
		{holdsAnswer{Status: executor.Unknown}, nil, true, false},
		{holdsAnswer{}, nil, true, false},
		{holdsAnswer{Status: executor.Running}, errors.New("no answer"), false, true},
	} {
		silent := false
		err := judgeHolder("vg1", "node1", c.answer, c.err, func(error) { silent = true })
		if (err != nil) != c.refused || silent != c.silent || err != nil && !strings.Contains(err.Error(), "has not released it") {
			t.Errorf("%+v, %v: %v, silent %v", c.answer, c.err, err, silent)
		}
	}
}

// The node with a volume group's system id is asked, unless it is known to be gone. Without an answer the log decides,
// as it does in a break-glass start, which has no connections.
func TestVolumeGroupOwnerIsAsked(t *testing.T) {
	c := membertest.New(t, "n1", "n2")
	c.Found(membertest.Definition("n1", "n2"))
	asked, answer := 0, `{"status":"running","detail":"active with 2"}`
	c.Intercept = func(_, to, method string, _ []byte, _ func() ([]byte, error)) ([]byte, error) {
		if asked++; to != "n1" || method != "holds-volume-group" {
			t.Errorf("%s is asked for %s", to, method)
		}
		return []byte(answer), nil
	}
	take := func(own *member.Member, id string) error {
		return New(own, Needs{}).MayTakeVolumeGroup(t.Context(), executor.Resource{Kind: executor.KindVolumeGroup, Name: "vg1", Group: "g1"}, id)
	}
	if err := take(c.Member("n2"), "n1"); err == nil || !strings.Contains(err.Error(), "active with 2") || asked != 1 {
		t.Errorf("it is active on n1: %v, asked %d times", err, asked)
	}
	answer = `{"status":"stopped"}`
	if err := take(c.Member("n2"), "n1"); err != nil || asked != 2 {
		t.Errorf("it is stopped on n1: %v, asked %d times", err, asked)
	}
	if err := take(c.Member("n2"), "n2"); err != nil || asked != 2 {
		t.Errorf("it is this node's own: %v, asked %d times", err, asked)
	}
	if err := take(c.Member("n2"), "web7"); err == nil || !strings.Contains(err.Error(), "not a node of this cluster") {
		t.Errorf("it is a stranger's: %v", err)
	}
	machine := member.NewMachine(func() {}, func(string) {})
	machine.Show(c.Member("n2").View())
	alone := member.New(member.Config{Name: "n2", Logger: slog.New(slog.DiscardHandler), Clock: c.Clock, Machine: machine})
	if err := take(alone, "n1"); err != nil || asked != 2 {
		t.Errorf("without connections: %v, asked %d times", err, asked)
	}
}
