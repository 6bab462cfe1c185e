package writes

import (
	"flag"
	"strings"
	"testing"
)

var (
	flagRuns = flag.Uint64("writes.runs", 60, "how many clusters to simulate")
	flagSeed = flag.Uint64("writes.seed", 1, "the first run's seed")
)

const steps = 8000

func TestNoAcknowledgedWriteIsMissing(t *testing.T) {
	met := map[string]int{}
	for seed := *flagSeed; seed < *flagSeed+*flagRuns; seed++ {
		if err := Run(seed, steps, "", met); err != nil {
			t.Fatal(err)
		}
	}
	t.Log(met)
	for _, what := range []string{"acknowledged", "copy_stale", "copy_current", "copy_discard", "overwritten", "all crash", "promotion refused",
		"start failed after the promotion", "restored from an image", "forced with an old log", "has writes that were given up",
		"an order to resume outlives its daemon"} {
		if met[what] == 0 && *flagRuns >= 60 {
			t.Errorf("never met: %s", what)
		}
	}
}

func TestPlantedFaultsAreCaught(t *testing.T) {
	const missing = "is missing at"
	for fault, want := range map[Fault]string{ResumesBeforeCommit: missing, TrustsItsView: missing, ReadsVersionLast: missing,
		ResumesOutOfTurn: missing, ForgetsOrphan: missing, LaggingIsCurrent: missing, OneStandbyConfirms: missing,
		OverwritesUnasked: missing, PromotionLingers: "two primaries"} {
		t.Run(string(fault), func(t *testing.T) {
			for seed := range uint64(2000) {
				if err := Run(seed, steps, fault, map[string]int{}); err != nil && strings.Contains(err.Error(), want) {
					t.Logf("caught with seed %d", seed)
					return
				}
			}
			t.Error("it is not caught")
		})
	}
}
