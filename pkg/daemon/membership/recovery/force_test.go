package recovery

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/quorum/peer"
)

// A node that refuses this node's certificate is alive. Heartbeats may not show that, because their key may have been
// renewed too. Forcing a configuration here would create a second cluster with the same groups.
func TestCertificateRefusalCountsAsSignOfLife(t *testing.T) {
	c := membertest.New(t, "n1", "n2")
	c.Found(membertest.Definition("n1", "n2"))
	f := &Forcing{m: &Recovery{Member: c.Member("n1")}, dead: []string{"n2"}}
	judge := func(err error) error { return f.checkStanding("n2", nil, err, Standing{}, c.Member("n1").Now()) }
	if err := judge(fmt.Errorf("call n2: %w", peer.ErrRefused)); err == nil || !strings.Contains(err.Error(), "n2 is not dead") || !strings.Contains(err.Error(), "clmgr add token n1") {
		t.Errorf("n2 refuses this node, and is taken for dead: %v", err)
	}
	if err := judge(fmt.Errorf("call n2: %w", context.DeadlineExceeded)); err != nil {
		t.Errorf("n2 is silent: %v", err)
	}
}
