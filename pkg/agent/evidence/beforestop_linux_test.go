package evidence

import (
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/footprint"
)

// One of many sessions had the deleted file open. The refusal sent the operator to clmgr check, which showed nothing.
func TestWarningOfLookBeforeStopOutlastsRounds(t *testing.T) {
	inRig(t, withRedis, func(r *rig, n1, n2 *machine) {
		file, err := os.CreateTemp(r.t.TempDir(), "log")
		if err != nil {
			r.t.Fatal(err)
		}
		defer file.Close()
		if err := os.Remove(file.Name()); err != nil {
			r.t.Fatal(err)
		}
		r.change(func() {
			n1.unsampled = []footprint.Deleted{{Path: "/data/main/older.aof", Descriptor: "/proc/self/fd/" + strconv.Itoa(int(file.Fd()))}}
		})
		r.quietFor(time.Minute)
		if found := n2.LossesOfStop(r.t.Context(), shopOnN1); len(found) != 1 {
			r.t.Fatalf("found %+v", found)
		}
		for range 60 {
			r.after(time.Second, "n1 start_loses_data")
		}
		r.change(func() { n1.unsampled = nil })
		r.after(within)
	})
}
