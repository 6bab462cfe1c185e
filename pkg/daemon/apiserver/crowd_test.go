package apiserver

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"net/http"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/apiserver/servertest"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
)

// BenchmarkCrowd measures the effect of an unprivileged user with 50 connections (of 512 allowed) on the process that
// renews the node's lease. It reports memory use, and the lateness of a goroutine that wakes every 10 ms like the
// daemon's loop. The turnstile's limits were chosen with it; "free" disables them.
func BenchmarkCrowd(b *testing.B) {
	var text strings.Builder // a fifth of what a definition may have
	text.WriteString("name: c\nnodes: [a, b, c]\nnetworks: [n]\nservice_ips:\n")
	for i := range 2000 {
		fmt.Fprintf(&text, "  - {name: s%d, address: 10.%d.%d.9, network: n}\n", i, i/250, i%250)
	}
	check := fmt.Sprintf(`{"yaml":%q}`, text.String())
	for _, kind := range []string{"check", "status"} {
		for _, free := range []bool{true, false} {
			b.Run(fmt.Sprintf("%s/free=%v", kind, free), func(b *testing.B) {
				back := servertest.New(statusOf(8, 64))
				back.Own = []api.Answer{api.CallCheck.Of(func(context.Context, api.DefinitionText) (api.CheckReport, error) {
					_, err := config.DecodeCluster("x", []byte(text.String()))
					return api.CheckReport{}, err
				})}
				s, err := New(Config{Backend: back, Log: slog.New(slog.DiscardHandler)})
				if err != nil {
					b.Fatal(err)
				}
				defer s.Close()
				if free {
					s.turnstile.turns = make(chan struct{}, 1000)
					s.turnstile.all, s.turnstile.viewers = math.MinInt/2, math.MinInt/2
					s.turnstile.heavy["uid 1001"] = math.MinInt / 2
				}
				d := limitedServer{s: s}
				stop := make(chan struct{})
				var calls atomic.Int64
				var wg sync.WaitGroup
				for range 50 {
					wg.Go(func() {
						for {
							select {
							case <-stop:
								return
							default:
							}
							call, body := api.CallStatus.Call, ""
							if kind == "check" {
								call, body = api.CallCheck.Call, check
							}
							if w := d.call(mary, call, strings.NewReader(body)); w.Code == http.StatusOK {
								calls.Add(1)
							} else {
								time.Sleep(100 * time.Millisecond) // as our client does
							}
						}
					})
				}
				var worst time.Duration
				var heap uint64
				for b.Loop() {
					for range 100 {
						began := time.Now()
						time.Sleep(10 * time.Millisecond)
						worst = max(worst, time.Since(began)-10*time.Millisecond)
					}
					var m runtime.MemStats
					runtime.ReadMemStats(&m)
					heap = max(heap, m.HeapInuse)
				}
				b.ReportMetric(float64(worst.Milliseconds()), "ms-late")
				b.ReportMetric(float64(heap>>20), "MiB")
				b.ReportMetric(float64(calls.Load())/b.Elapsed().Seconds(), "calls/s")
				close(stop)
				wg.Wait()
			})
		}
	}
}
