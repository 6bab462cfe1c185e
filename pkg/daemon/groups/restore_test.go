package groups

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

func gone(r executor.Resource) Finding {
	return Finding{R: r, Is: IsGone, Why: string(r.Kind) + " " + r.Name + " is gone"}
}

var (
	lostIP     = executor.Resource{Kind: executor.KindServiceIP, Name: "ip", Group: "g", IP: &executor.Address{Address: "10.0.0.9"}}
	lostFS     = executor.Resource{Kind: executor.KindFileSystem, Name: "fs", Group: "g", FileSystem: &cluster.FileSystem{Name: "fs", Device: "/dev/x", MountPoint: "/x"}}
	lostExport = executor.Resource{Kind: executor.KindNFSExport, Name: "ex", Group: "g", Export: &cluster.NFSExport{Name: "ex", Directory: "/x"}}
)

// Depending on the loss, the resource is restored, the group is restarted, or the group leaves the node.
func TestRemedies(t *testing.T) {
	const second = lease.Instant(time.Second)
	refuge := "n2"
	ask := func(b *lossRecord, now lease.Instant, list ...Finding) remedy {
		t.Helper()
		what, why := b.remedyFor(list, now, lease.DefaultTolerance, refuge)
		if (what == doGiveUp) != (why != "") {
			t.Errorf("remedy %d has the reason %q", what, why)
		}
		return what
	}
	is := func(what string, got, want remedy) {
		t.Helper()
		if got != want {
			t.Errorf("%s: remedy %d, want %d", what, got, want)
		}
	}
	b := &lossRecord{}
	is("an address", ask(b, 100*second, gone(lostIP)), doPutBack)
	is("a file system, and an address too", ask(b, 100*second, gone(lostIP), gone(lostFS)), doStartAnew)
	is("something odd", ask(b, 100*second, Finding{R: lostFS, Is: isOdd, Why: "x"}), doNothing)
	is("a file system without writes", ask(b, 100*second, gone(lostIP), Finding{R: lostFS, Is: isUnusable, Why: "x"}), doGiveUp)
	b.anew = true
	is("a file system once more", ask(b, 100*second, gone(lostFS)), doGiveUp)
	is("an address after that", ask(b, 100*second, gone(lostIP)), doPutBack)

	// Failed attempts are retried after a pause, up to a limit. A much later loss starts afresh.
	for _, c := range []struct {
		r     executor.Resource
		limit time.Duration
	}{{lostIP, restoreLimit}, {lostExport, exportLimit}} {
		board := &ResourceBoard{}
		now := 1000 * second
		tries := 0
		for ; tries < 1000; tries++ {
			b := board.recordOf("g", 7)
			what := ask(b, now, gone(c.r))
			if what == doGiveUp {
				break
			}
			is("a try", what, doPutBack)
			board.finish(restored{record: "g", generation: 7, err: errors.New("no")})
			board.takeDone(now)
			is("at once again", ask(b, now, gone(c.r)), doNothing)
			now = now.Add(restorePause)
		}
		if took := now.Sub(1000 * second); took < c.limit || took > c.limit+restorePause {
			t.Errorf("%s: given up after %v, not %v", c.r.Kind, took, c.limit)
		}
		is("much later", ask(board.recordOf("g", 7), now.Add(time.Minute), gone(c.r)), doPutBack)
	}

	// A resource that is restored repeatedly.
	board := &ResourceBoard{}
	now := 5000 * second
	for range restoresMany {
		is("taken away again", ask(board.recordOf("g", 7), now, gone(lostIP)), doPutBack)
		board.finish(restored{record: "g", generation: 7})
		board.takeDone(now)
		now += second
	}
	is("too often", ask(board.recordOf("g", 7), now, gone(lostIP)), doGiveUp)
	refuge = ""
	is("no node is ready", ask(board.recordOf("g", 7), now, gone(lostIP)), doPutBack)
	refuge = "n2"
	is("the next generation", ask(board.recordOf("g", 8), now, gone(lostIP)), doPutBack)
	for range 4 * restoresMany {
		is("an administrator reloads the network", ask(board.recordOf("g", 8), now, gone(lostIP)), doPutBack)
		board.finish(restored{record: "g", generation: 8})
		board.takeDone(now)
		now += 2 * second
	}
}

// One check proves most faults, but not the loss of a disk path, or of a persistent address that was never here. An
// inconclusive check changes nothing.
func TestAmbiguousFindingsNeedSecondCheck(t *testing.T) {
	stopped := executor.Result{Status: executor.Stopped, Detail: "it is on no interface"}
	running := executor.Result{Status: executor.Running}
	unseen := executor.Result{Status: executor.Unknown, Err: errors.New("a timeout")}
	degraded := executor.Result{Status: executor.Degraded, Detail: "half of it"}
	disk := executor.Resource{Kind: executor.KindRawDisk, Name: "d", Group: "g", Disk: &cluster.RawDisk{Name: "d"}}
	adm := executor.Resource{Kind: executor.KindPersistentIP, Name: "adm", IP: &executor.Address{Address: "10.0.0.8"}}
	for _, c := range []struct {
		what  string
		s     sight
		looks []executor.Result
		other string
		want  string // per check: g gone, u unusable, o odd, f foreign, t taken, - nothing
	}{
		{"a service address", sight{r: lostIP}, []executor.Result{running, stopped, unseen, running}, "", "-gg-"},
		{"on an interface without a link", sight{r: lostIP}, []executor.Result{degraded}, "", "-"},
		{"a persistent address that comes", sight{r: adm}, []executor.Result{stopped, running, stopped}, "", "--g"},
		{"a persistent address that does not", sight{r: adm}, []executor.Result{stopped, stopped, running}, "", "-g-"},
		{"a path to a disk", sight{r: disk}, []executor.Result{degraded, running, degraded, degraded, running}, "", "---u-"},
		{"an export to some", sight{r: lostExport}, []executor.Result{degraded, running}, "", "g-"},
		{"a file system below another", sight{r: lostFS}, []executor.Result{degraded, running}, "", "o-"},
		{"without writes", sight{r: lostFS}, []executor.Result{{Status: executor.Degraded, Err: executor.ErrUnusable}, running}, "", "u-"},
		{"of another node", sight{r: lostFS, foreign: true}, []executor.Result{stopped, running, degraded, stopped}, "", "-ff-"},
		{"a stranger", sight{r: lostIP, rare: true}, []executor.Result{running, running, stopped}, "02:00:00:00:00:01", "ttg"},
	} {
		w := resourceWatcher{known: map[string]Finding{}, had: map[string]bool{}, doubt: map[string]bool{}}
		var got strings.Builder
		for _, res := range c.looks {
			other := c.other
			if res.Status != executor.Running {
				other = ""
			}
			w.take(c.s, res, other, 1)
			if list := w.findings(); len(list) == 0 {
				got.WriteString("-")
			} else {
				got.WriteByte("guoft"[list[0].Is])
			}
		}
		if got.String() != c.want {
			t.Errorf("%s: %s, want %s", c.what, got.String(), c.want)
		}
	}
	w := resourceWatcher{known: map[string]Finding{}, had: map[string]bool{}, doubt: map[string]bool{}}
	w.take(sight{r: lostIP, rare: true}, running, "02:00:00:00:00:01", 1)
	if w.take(sight{r: lostIP}, running, "", 2); len(w.findings()) != 1 {
		t.Error("a look that asked nobody has forgotten the stranger")
	}
	if w.take(sight{r: lostIP, rare: true}, running, "", 3); len(w.findings()) != 0 {
		t.Error("the stranger is gone, and is still told")
	}
}

func TestSpareFileSystemIsRetriedSlowlyAndReported(t *testing.T) {
	all := sight{r: executor.Resource{Kind: executor.KindAllFileSystems, Name: "vg", Group: "g", All: &executor.AllFileSystems{}}}
	found := func(err error) []Finding {
		f := Finding{R: all.r}
		conditionOf(all, executor.Result{Status: executor.Stopped, Err: err}, &f)
		return []Finding{f}
	}
	for _, c := range []struct {
		what  string
		err   error
		waits bool
		spare int
	}{
		{"unused", executor.ErrUnmounted, false, 1},
		{"an application waits", executor.ErrUnmounted, true, 0},
		{"exported", executor.ErrExportUnmounted, false, 0},
		{"written beneath", nil, false, 0},
	} {
		if spare, rest := splitSpare(found(c.err), c.waits); len(spare) != c.spare || len(rest) != 1-c.spare {
			t.Errorf("%s: spare %v, others %v", c.what, spare, rest)
		}
	}

	board, list, tries := &ResourceBoard{}, found(executor.ErrUnmounted), 0
	for now := lease.Instant(time.Second); now < lease.Instant(time.Hour); now = now.Add(time.Second) {
		if f, due := board.nextRemount(list, 7, now); due {
			tries++
			board.finish(restored{record: f.key(), generation: 7, err: errors.New("damaged")})
			board.takeDone(now)
		}
	}
	if tries < 12 || tries > 20 {
		t.Errorf("%d attempts in an hour", tries)
	}
	if got := board.remountConcerns(list, "n1"); len(got) != 1 {
		t.Errorf("concerns: %v", got)
	}
	board.remountConcerns(nil, "n1")
	if got := board.remountConcerns(list, "n1"); len(got) != 0 {
		t.Errorf("a new loss has the concerns of an old one: %v", got)
	}
}
