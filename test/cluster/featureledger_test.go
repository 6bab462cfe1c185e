package cluster

import (
	"context"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/daemon/feature"
	replicated "github.com/holdfast-ha/holdfast/pkg/daemon/feature/ledger"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
)

// A counter is a feature whose ledger holds one number. The higher number wins.
type counter struct {
	delivery replicated.Delivery
	member   *member.Member
	ledger   *replicated.Ledger
	value    atomic.Int64
}

func (*counter) Describe() feature.Description { return feature.Description{Name: "counter"} }
func (*counter) Start()                        {}
func (c *counter) Encode() ([]byte, error)     { return strconv.AppendInt(nil, c.value.Load(), 10), nil }

func (c *counter) Open(env feature.Env) (feature.Instance, error) {
	c.member = env.Member
	c.ledger = replicated.Open(env.Member, replicated.Config{What: "the counter", ShareCall: "counter-share",
		FetchCall: "counter-fetch", Path: filepath.Join(env.Node.StateDir, "counter"), Delivery: c.delivery}, c)
	return c, nil
}

func (c *counter) Merge(raw []byte) error {
	n, err := strconv.ParseInt(string(raw), 10, 64)
	c.value.Store(max(c.value.Load(), n))
	return err
}

func TestLedgerSavesSharesAndGathers(t *testing.T) {
	for name, delivery := range map[string]replicated.Delivery{"best effort": replicated.BestEffort, "everyone": replicated.Everyone} {
		t.Run(name, func(t *testing.T) {
			var counters sync.Map
			of := func(node string) *counter { c, _ := counters.Load(node); return c.(*counter) }
			features := func(node string) []feature.Feature {
				c := &counter{delivery: delivery}
				counters.Store(node, c)
				return append([]feature.Feature{c}, realFeatures...)
			}
			inBubble(t, options{nodes: 3, features: features}, func(r *rig) {
				ctx, strict := context.Background(), delivery == replicated.Everyone
				file := func(node string) string { return filepath.Join(r.machines[node].dir, "state", "counter") }
				stored := func(node string) string { raw, _ := os.ReadFile(file(node)); return string(raw) }
				leader := r.awaitLeader(time.Minute)
				a, b := r.others(leader)[0], r.others(leader)[1]
				own := of(leader)

				own.value.Store(1)
				must(t, own.ledger.Publish(ctx))
				if got := stored(leader) + stored(a) + stored(b); got != "111" {
					r.fatal("the files have %q", got)
				}
				own.value.Store(2)
				if got, err := of(a).ledger.Read(ctx); err != nil || string(got.Raw) != "2" || got.Node != leader || !got.OfLeader {
					r.fatal("a follower reads %+v, %v", got, err)
				}

				// Node a is up but does not answer, and b has a newer copy.
				of(a).member.Fail(os.ErrInvalid)
				if err := own.ledger.Publish(ctx); strict != (err != nil) || strict && !strings.Contains(err.Error(), "node "+a) {
					r.fatal("publishing without %s: %v", a, err)
				}
				of(b).value.Store(3)
				term := own.member.Term().Number
				if mayAct := own.ledger.Gather(ctx, term); mayAct == strict || own.value.Load() != 3 {
					r.fatal("gathering without %s: may act %v, with %d", a, mayAct, own.value.Load())
				}

				// It comes back with its file, and is asked again in the same term. After that, no node is asked.
				must(t, os.WriteFile(file(a), []byte("4"), 0o600))
				r.restartGracefully(a)
				r.await(time.Minute, "the late copy arrives", func() bool { return own.ledger.Gather(ctx, term) && own.value.Load() == 4 })
				of(b).value.Store(5)
				if !own.ledger.Gather(ctx, term) || own.value.Load() != 4 {
					r.fatal("it gathered again in one term")
				}

				// A damaged file is replaced by the next publication.
				must(t, os.WriteFile(file(a), []byte("damaged"), 0o600))
				r.restartGracefully(a)
				r.await(time.Minute, "the file is repaired", func() bool { return own.ledger.Publish(ctx) == nil && stored(a) == "4" })

				// A dead node blocks nothing, and the next leader has the newest copy.
				r.machines[leader].crash()
				r.await(time.Minute, "the others serve everything", r.settledBut(leader))
				next := of(r.awaitLeader(time.Minute))
				if !next.ledger.Gather(ctx, next.member.Term().Number) || next.ledger.Publish(ctx) != nil || stored(a)+stored(b) != "55" {
					r.fatal("under the next leader the files have %q and %q", stored(a), stored(b))
				}
			})
		})
	}
}
