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

// BenchmarkThousandGroups serves each page of a cluster with 1,000 groups, when all is well and during a takeover.
func BenchmarkThousandGroups(b *testing.B) {
	for name, change := range map[string]func(*api.Status){"well": func(*api.Status) {}, "takeover": takeover, "errors": func(st *api.Status) {
		for i := range st.Groups {
			st.Groups[i].Instances[0].State, st.Groups[i].Instances[0].Reason = api.GroupError, "the start has failed"
		}
	}} {
		st := spread(1000)
		change(&st)
		backend, c := daemon(b, st)
		answers(backend, api.CallTimeline, week(), nil)
		br := enter(b, <-serve(b, Config{Clusters: []Cluster{{Client: c}}}))
		for _, path := range []string{"1/", "1/?q=g5", "1/group?n=g500", "1/node?n=node2", "1/timeline", "1/events", "wall"} {
			br.get(path)
			b.Run(name+"/"+strings.TrimPrefix(path, "1/"), func(b *testing.B) {
				for b.Loop() {
					if status, _ := br.get(path); status != http.StatusOK {
						b.Fatal(status)
					}
				}
			})
		}
	}
}
