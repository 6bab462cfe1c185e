package repository

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/quorum/repository/repositorytest"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// A hurried node takes the voter from a dead host after one missed heartbeat, and never from a living one, however slowly that writes.
func TestHurriedClaimWaitsForOneMissedHeartbeat(t *testing.T) {
	timings := TimingsFor(1500 * time.Millisecond)
	for name, slowWrite := range map[string]time.Duration{"a quick host": 0, "a host with the pace of older releases": timings.Host / hostBeats} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d, dir := repositorytest.NewDisk(MinLabSize), fastTemp(t)
				if _, err := Format(FormatOptions{Device: d.Open(), Size: d.Size(), Cluster: testCluster, Node: "a", Members: members("a", "b"),
					Authority: repositorytest.Authority("a"), Timings: timings, Lab: true}); err != nil {
					t.Fatal(err)
				}
				var dead atomic.Bool
				open := func(node string) *Volume {
					o := openOptions(t, d, dir, node, RoleVoter)
					o.Device.(*repositorytest.Handle).Before = func(write bool, _ int64, _ int) error {
						if node != "a" || !write {
							return nil
						}
						if _ = sleep.For(t.Context(), slowWrite); dead.Load() {
							return errors.New("the power is off")
						}
						return nil
					}
					v, err := Open(o)
					if err != nil {
						t.Fatal(err)
					}
					t.Cleanup(func() { v.Close() })
					return v
				}
				defer claim(t, open("a")).Close()
				waiting, claimed := open("b"), make(chan time.Time, 1)
				ctx, stop := context.WithCancel(t.Context())
				defer stop()
				go func() {
					if w, err := waiting.Claim(ctx); err == nil {
						claimed <- time.Now()
						w.Close()
					}
				}()
				for range 600 {
					waiting.Hurry()
					_ = sleep.For(ctx, 97*time.Millisecond)
				}
				if len(claimed) > 0 {
					t.Fatal("the voter was taken from a living host")
				}
				dead.Store(true)
				died := time.Now()
				waiting.Hurry()
				if took, most := (<-claimed).Sub(died), slowWrite+2*timings.Host/hostBeats+timings.Host/6; took > most {
					t.Errorf("the claim came after %v, and should come within %v", took, most)
				}
			})
		})
	}
}
