//go:build linux

package e2e

import (
	"fmt"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
)

// BenchmarkSilences measures how long live nodes stay silent, and how many are mistaken for lost, under three
// conditions. That shows the cost of a shorter silence limit. Each run takes 20 seconds, so `make measure
// CASE=Silences/busy RUNS=90` takes half an hour.
func BenchmarkSilences(b *testing.B) {
	b.Run("quiet", func(b *testing.B) { measureSilences(b, func(*world) {}) })
	b.Run("busy", func(b *testing.B) {
		measureSilences(b, func(w *world) {
			for range 8 * runtime.NumCPU() {
				burn := exec.Command("sh", "-c", "while kill -0 $PPID; do :; done") // it exits by itself if this process dies first
				check(w.t, burn.Start())
				w.t.Cleanup(func() { _ = burn.Process.Kill(); _ = burn.Wait() })
			}
		})
	})
	b.Run("loss", func(b *testing.B) {
		measureSilences(b, func(w *world) {
			for _, n := range w.nodes {
				w.lose(n, "ingress", oneIn(10))
			}
		})
	})
}

// oneIn drops one packet in n, using the packet filter's random number at the offset SKF_AD_OFF + SKF_AD_RANDOM.
func oneIn(n uint32) string {
	return fmt.Sprintf("4,32 0 0 4294963256,53 1 0 %d,6 0 0 2,6 0 0 0", ^uint32(0)/n)
}

func measureSilences(b *testing.B, disturb func(w *world)) {
	sayLoad()
	w := begin(b, setup{})
	w.ask()
	w.whole()
	disturb(w)
	since, before, began := w.lastEvent(), w.silences(), time.Now()
	for b.Loop() {
		time.Sleep(20 * time.Second)
	}
	span, after := time.Since(began), w.silences()
	counts := map[string]int{}
	for _, e := range w.events(since) {
		if e.ID > since {
			counts[e.Kind]++
		}
	}
	figure("%.0f s: nodes called silent %d, called dead %d, groups moved %d", span.Seconds(), counts["node_lost"], counts["node_dead"], counts["rg_move_acquire"])
	all := after["+Inf"] - before["+Inf"]
	for _, limit := range []string{"0.4", "0.5", "0.6", "0.7", "0.8", "0.9", "1", "1.5", "2"} {
		figure("silences of living nodes over %s s: %d", limit, all-(after[limit]-before[limit]))
	}
	b.ReportMetric(float64(counts["node_lost"]), "false-alarms")
	b.ReportMetric(float64(all-(after["0.7"]-before["0.7"])), "over-0.7s")
}

// silences returns how many silences of up to each length the nodes have seen while leading.
func (w *world) silences() map[string]int {
	w.t.Helper()
	sum := map[string]int{}
	for i := range w.nodes {
		script := fmt.Sprintf(`exec 3<>/dev/tcp/10.77.1.%d/6193 && printf 'GET /metrics HTTP/1.0\r\n\r\n' >&3 && cat <&3`, i+1)
		r, err := w.Lab.Run(w.ctx(), lab.ClientNode, "timeout", "5", "bash", "-c", script)
		check(w.t, err)
		for line := range strings.SplitSeq(r.Stdout, "\n") {
			rest, ok := strings.CutPrefix(line, `holdfast_silence_duration_seconds_bucket{le="`)
			if limit, count, found := strings.Cut(rest, `"} `); ok && found {
				n, err := strconv.Atoi(strings.TrimSpace(count))
				check(w.t, err)
				sum[limit] += n
			}
		}
	}
	return sum
}
