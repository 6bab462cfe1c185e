package define

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// The advised setting must bring back nearly the wait of a cluster without power switches, and keep its tolerance.
func TestAdviceOnTheLongLeaseShortensIt(t *testing.T) {
	for _, tolerance := range []time.Duration{0, 20 * time.Second} {
		plain := &cluster.Definition{Nodes: []cluster.Node{{Name: "a"}, {Name: "b"}}}
		plain.Settings.Tolerance = tolerance
		half, full := plain.Clone(), plain.Clone()
		half.FenceDevices = []cluster.FenceDevice{{Name: "bmc", Agent: "fence_ipmilan", Nodes: []string{"a"}}}
		full.FenceDevices = []cluster.FenceDevice{{Name: "bmc", Agent: "fence_ipmilan", Nodes: []string{"a", "b"}}}
		if text := longLeaseTrade(plain, half) + longLeaseTrade(full, full); text != "" {
			t.Errorf("%v: the lease is as long as before, but: %s", tolerance, text)
		}
		_, value, _ := strings.Cut(longLeaseTrade(half, full), "WATCHDOG_TIMEOUT=")
		timeout, err := time.ParseDuration(value + "s")
		if err != nil {
			t.Fatalf("%v: %v", tolerance, err)
		}
		full.Settings.Timings = map[string]time.Duration{"watchdog_timeout": timeout}
		want, got := timingsOf(plain).params, timingsOf(full).params
		if got.Expiry() > want.Expiry()+want.Expiry()/10 || got.Bears() < want.Bears() {
			t.Errorf("%v: with the advice the timings are %+v, and without switches %+v", tolerance, got, want)
		}
	}
}
