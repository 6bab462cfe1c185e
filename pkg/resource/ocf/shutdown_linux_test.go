package ocf_test

import (
	"os"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// The agent's stop only sends a signal.
func TestShutdownOutlivesTheAgentsStop(t *testing.T) {
	w := newTypes(t)
	w.script(t, "start", `cd $OCF_RESKEY_directory; (trap 'sleep 1 && : >saved; exit' TERM; : >ready; while :; do sleep 0.1; done) &
		echo $! >pid; until [ -e ready ]; do sleep 0.01; done`)
	w.script(t, "stop", `cd $OCF_RESKEY_directory; kill $(cat pid); rm pid`)
	w.script(t, "monitor", `[ -e $OCF_RESKEY_directory/pid ] || exit 7`)
	r := w.counter(t, "db")
	if res := w.x.Start(t.Context(), r); res.Err != nil {
		t.Fatal(res)
	}
	res := w.x.Stop(t.Context(), r)
	if _, err := os.Stat(r.App.Params["directory"] + "/saved"); err != nil || res.Status != executor.Stopped {
		t.Errorf("%+v, and its data: %v", res, err)
	}
}
