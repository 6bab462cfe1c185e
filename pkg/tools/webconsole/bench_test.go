package webconsole

import (
	"bufio"
	"net/http"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// BenchmarkOpenPages delivers one cluster change to 500 open pages. It counts the CPU time of the console, the daemon
// and the 500 readers.
func BenchmarkOpenPages(b *testing.B) {
	const pages = 500
	backend, c := daemon(b, shop())
	br := enter(b, <-serve(b, Config{Clusters: []Cluster{{Client: c}}}))
	br.get("1/") // it waits for the first answer of the daemon
	var heard sync.WaitGroup
	for range pages {
		heard.Add(1)
		res, err := br.http.Get(br.home + "1/?live")
		if err != nil {
			b.Fatal(err)
		}
		b.Cleanup(func() { _ = res.Body.Close() })
		go readChanges(res, &heard)
	}
	heard.Wait()
	before := processorTime(b)
	n := 0
	for b.Loop() {
		heard.Add(pages)
		n++
		backend.Change(func(st *api.Status) {
			st.Groups[0].Instances[0].State = []string{api.GroupOnline, api.GroupReleasing}[n%2]
		})
		heard.Wait()
	}
	b.ReportMetric(float64((processorTime(b)-before).Microseconds())/1000/float64(n), "cpu-ms/change")
}

// readChanges signals each message about groups.
func readChanges(res *http.Response, heard *sync.WaitGroup) {
	lines := bufio.NewScanner(res.Body)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		if strings.Contains(lines.Text(), `"groups":`) {
			heard.Done()
		}
	}
}

func processorTime(b *testing.B) time.Duration {
	b.Helper()
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
