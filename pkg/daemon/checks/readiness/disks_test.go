package readiness

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
)

// The log knows the data, so the warning needs no holder that could be asked.
func TestStandbyComparesItsDiskWithWhatLastServed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := shop()
		view := viewOf(d, "n1")
		view.Served = map[string]state.Served{d.FileSystem("fs").DataKey(): {ID: "a"}}
		c := membertest.New(t, "n2")
		c.Show(view)
		var uuid atomic.Value
		uuid.Store("a")
		read := func(string) string { return uuid.Load().(string) }
		x, executors := newMachine()
		New(c.Member("n2"), Needs{Executors: executors, Disks: Disks{Number: read, FileSystemOn: read}}).Start()
		s := standby{x, t, c}
		s.after(time.Second)
		uuid.Store("b")
		s.after(10*time.Second, "other_disk fs blocks")
		uuid.Store("a")
		s.after(10 * time.Second)
	})
}
