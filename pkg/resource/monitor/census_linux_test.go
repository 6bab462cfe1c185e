package monitor

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"syscall"
	"testing"
	"time"
)

func runs(t testing.TB, c *Census, s Search) bool {
	t.Helper()
	if s.Since.IsZero() {
		s.Since = time.Now()
	}
	p, err := c.Find(s)
	if err != nil {
		t.Fatal(err)
	}
	return p.Missing == ""
}

// awaitRunning allows for the moment in which a new process has no arguments yet.
func awaitRunning(t *testing.T, c *Census, names ...string) Presence {
	t.Helper()
	for deadline := time.Now().Add(30 * time.Second); time.Now().Before(deadline); {
		if p, err := c.Find(Search{Names: names, Since: time.Now(), Thorough: true}); err == nil && p.Missing == "" {
			return p
		}
	}
	t.Fatalf("%v is not found", names)
	return Presence{}
}

func awaitEndOf(t *testing.T, p Presence) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	if err := p.AwaitEnd(ctx); err != nil {
		t.Fatal(err)
	}
}

func TestCensusUsesNamesOfMonitors(t *testing.T) {
	const name = "hfcensus-with-a-long-name"
	app, c := newApplication(t, name), &Census{}
	if runs(t, c, Search{Names: []string{name}}) {
		t.Fatal("it is found before its start")
	}
	app.start()
	awaitRunning(t, c, name, app.path)
	own, other := strconv.Itoa(os.Geteuid()), strconv.Itoa(os.Geteuid()+1)
	if !runs(t, c, Search{Names: []string{name}, Owner: own}) {
		t.Error("it is not found with its owner")
	}
	for _, s := range []Search{{Names: []string{name + "2"}}, {Names: []string{"/other/" + name}}, {Names: []string{name, "hfcensus-none"}},
		{Names: []string{name}, Owner: other}, {Names: []string{name}, Owner: "hfcensus-nobody"}} {
		if runs(t, c, s) {
			t.Errorf("%+v is found", s)
		}
	}
}

func TestCensusCountsStoppedProcessButNoZombie(t *testing.T) {
	cmd, c := exec.Command(program(t, "hfcensus-z"), "1000"), &Census{}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer cmd.Wait()
	defer cmd.Process.Kill()
	if err := cmd.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	p := awaitRunning(t, c, "hfcensus-z")
	if err := cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	if awaitEndOf(t, p); runs(t, c, Search{Names: []string{"hfcensus-z"}}) {
		t.Error("the zombie is found")
	}
}

// A reload starts a new process, and then ends the old one.
func TestCensusFindsSuccessor(t *testing.T) {
	for _, aix := range []bool{false, true} {
		t.Run(fmt.Sprint("aix=", aix), func(t *testing.T) {
			if aix {
				countedPS(t)
			}
			app, c := newApplication(t, "hfcensus-r"), &Census{}
			old := app.start()
			p := awaitRunning(t, c, "hfcensus-r")
			app.start()
			if err := old.Process.Kill(); err != nil {
				t.Fatal(err)
			}
			if awaitEndOf(t, p); !runs(t, c, Search{Names: []string{"hfcensus-r"}, Thorough: true}) {
				t.Error("the new process is not found")
			}
		})
	}
}

func TestCensusNoticesProcessThatTakesAnotherName(t *testing.T) {
	cmd, c := exec.Command("/bin/sh", "-c", `read line; exec "$0" 1000`, program(t, "hfcensus-e")), &Census{}
	in, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	defer cmd.Wait()
	defer cmd.Process.Kill()
	s := Search{Names: []string{"hfcensus-e"}}
	if runs(t, c, s) {
		t.Fatal("it is found too early")
	}
	in.Close()
	for deadline := time.Now().Add(time.Minute); !runs(t, c, s); {
		if time.Now().After(deadline) {
			t.Fatal("it is never found")
		}
	}
}

func TestSearchesShareTheirReads(t *testing.T) {
	psRuns, c, now := countedPS(t), &Census{}, time.Now()
	for i := range 256 {
		runs(t, c, Search{Names: []string{fmt.Sprint("hfcensus-", i)}, Since: now, Thorough: true})
	}
	if n := psRuns(); n != 2 {
		t.Errorf("ps ran %d times", n)
	}
}

// One operation is the work of one interval of 2 s, so 20 ms of processor time would be 1 % of a core.
func BenchmarkCensus256MissingAmong2000(b *testing.B) {
	for range 2000 {
		cmd := exec.Command("sleep", "1000")
		if err := cmd.Start(); err != nil {
			b.Fatal(err)
		}
		b.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	}
	c := &Census{}
	runs(b, c, Search{})
	began := processorTime()
	for b.Loop() {
		now := time.Now()
		c.readAt = now.Add(-2 * time.Second)
		for i := range 256 {
			runs(b, c, Search{Names: []string{"hfcensus-" + strconv.Itoa(i)}, Since: now})
		}
	}
	b.ReportMetric((processorTime()-began).Seconds()*1000/float64(b.N), "cpu-ms/op")
}

func processorTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
