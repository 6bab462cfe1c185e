package inspect

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/quorum/peer"
)

// An operator's verification runs no program that is only staged, or that is named in a definition supplied by the
// operator.
func TestOperatorVerificationRunsNoStagedPrograms(t *testing.T) {
	operator, admin := api.Caller{Role: api.RoleOperate}, api.Caller{Role: api.RoleAdmin}
	for _, c := range []struct {
		who    api.Caller
		r      api.VerifyRequest
		staged bool
		want   bool
	}{
		{operator, api.VerifyRequest{}, true, false},
		{operator, api.VerifyRequest{}, false, true},
		{operator, api.VerifyRequest{Active: true}, true, true},
		{operator, api.VerifyRequest{YAML: "name: c"}, false, false},
		{admin, api.VerifyRequest{}, true, true},
		{admin, api.VerifyRequest{YAML: "name: c"}, false, true},
	} {
		if got := mayTryStaged(c.who, c.r, c.staged); got != c.want {
			t.Errorf("%s, %+v, staged %v: %v", c.who.Role, c.r, c.staged, got)
		}
	}
}

func TestInspectionIsRepeatedAfterBrokenConnection(t *testing.T) {
	for name, want := range map[string]struct {
		failure         error
		failures, calls int
		silent          bool
	}{
		"broken once":   {peer.ErrLost, 1, 2, false},
		"always broken": {peer.ErrLost, 100, inspectTries, true},
		"unreachable":   {peer.ErrUnreachable, 1, 1, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			c, calls := membertest.New(t, "n1", "n2"), 0
			c.Intercept = func(_, _, _ string, _ []byte, _ func() ([]byte, error)) ([]byte, error) {
				if calls++; calls <= want.failures {
					return nil, want.failure
				}
				return []byte("{}"), nil
			}
			_, err := New(c.Member("n1"), Needs{}).inspectNode(t.Context(), "n2", inspectRequest{})
			if (err != nil) != want.silent || calls != want.calls {
				t.Errorf("%s: %v after %d calls", name, err, calls)
			}
		})
	}
}

func TestAddressIsReachedDespiteLostPackets(t *testing.T) {
	for lost := range int32(reachTries + 1) {
		synctest.Test(t, func(t *testing.T) {
			var dials atomic.Int32
			dial := func(ctx context.Context, _ string) (net.Conn, error) {
				if dials.Add(1) <= lost {
					<-ctx.Done()
					return nil, ctx.Err()
				}
				c, _ := net.Pipe()
				return c, nil
			}
			ins := New(membertest.New(t, "n1").Member("n1"), Needs{Host: &Host{Node: &config.Node{}}, Dial: dial})
			r := ins.reach(t.Context(), "n2", "lan", "192.0.2.2")
			if (r.Error != "") != (lost == reachTries) || dials.Load() != min(lost+1, reachTries) {
				t.Errorf("%d attempts are lost: %+v after %d", lost, r, dials.Load())
			}
		})
	}
}
