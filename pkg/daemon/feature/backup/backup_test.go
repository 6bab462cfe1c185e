package backup

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/daemon/metrics"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker/orders"
	rules "github.com/holdfast-ha/holdfast/pkg/model/backup"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A rig is a small cluster whose backups are made by a stand-in for `clstrmgrd backup`.
type rig struct {
	*membertest.Cluster
	t     *testing.T
	nodes map[string]*Backups
	dirs  map[string]string

	mu    sync.Mutex
	done  []string // what ran on which node: "n1 take", "n2 /ha/after"
	takes time.Duration
	slow  time.Duration     // how long other programs take
	fail  map[string]string // node -> why its backups fail
	// images are those in the store.
	images []catalog.Image
	rotten string // the image that is corrupt on disk
	hangs  bool   // processes report a result, then hang unkillably
	broken string // a program that fails
	full   bool   // the store has no room
	silent string // reason why listings may be incomplete
}

func newRig(t *testing.T, names ...string) *rig {
	r := &rig{t: t, nodes: map[string]*Backups{}, dirs: map[string]string{}, takes: 10 * time.Second, fail: map[string]string{}}
	for _, name := range names {
		r.dirs[name] = t.TempDir() // removed after the members have stopped
	}
	r.Cluster = membertest.New(t, names...)
	for _, name := range names {
		r.start(name)
	}
	return r
}

func (r *rig) start(name string) {
	b, err := New(r.Member(name), Needs{Runner: runner{r, name, "/tmp/"}, Cluster: stableCluster{}, ClusterID: "c",
		StateDir: r.dirs[name], RunDir: r.dirs[name], Metrics: metrics.New("0")})
	if err != nil {
		r.t.Fatal(err)
	}
	b.Start()
	r.nodes[name] = b
}

type stableCluster struct{}

func (stableCluster) Status() api.Status { return api.Status{} }

// runner is the runner of one node of a rig.
type runner struct {
	rig    *rig
	node   string
	unsafe string // programs with this prefix are refused
}

func (r runner) Run(ctx context.Context, c executor.Command) executor.Outcome {
	return r.rig.run(ctx, r.node, c)
}

func (r runner) CheckScript(path string) error {
	if strings.HasPrefix(path, r.unsafe) {
		return errors.New("other users can change " + path)
	}
	return nil
}

// run simulates a command for the runner.
func (r *rig) run(ctx context.Context, node string, c executor.Command) executor.Outcome {
	if c.Stdin == nil {
		if !c.Keep {
			r.t.Errorf("what %s starts is ended with it", c.Path)
		}
		r.mu.Lock()
		slow := r.slow
		r.mu.Unlock()
		time.Sleep(slow)
		r.note(node + " " + c.Path)
		out := executor.Outcome{Executed: true}
		r.with(func() {
			if c.Path == r.broken {
				out.Err = errors.New("exit status 3")
			}
		})
		return out
	}
	var o order
	if err := json.Unmarshal(c.Stdin, &o); err != nil {
		r.t.Error(err)
	}
	out := report{Done: true, Files: 7}
	r.mu.Lock()
	takes, fail := r.takes, r.fail[node]
	r.mu.Unlock()
	if o.Do == "take" {
		r.note(node + " take")
		select {
		case <-ctx.Done():
			return executor.Outcome{Err: ctx.Err()}
		case <-time.After(takes):
		}
		if fail == "" {
			out.Image, out.Kept = r.store(&o)
		}
	}
	if o.Do == api.ImageDelete {
		r.remove(o.Image)
		r.mu.Lock()
		slow := r.slow
		r.mu.Unlock()
		time.Sleep(slow)
	}
	if o.Do == "check" {
		r.note("check " + o.Image)
		r.mu.Lock()
		for i := range r.images {
			if x := &r.images[i]; x.Ref().String() == o.Image {
				x.Checked = time.Now()
				if o.Image == r.rotten {
					x.State, fail = "damaged", "it has changed"
				}
				image := *x
				out.Image = &image
			}
		}
		r.mu.Unlock()
	}
	r.with(func() {
		if o.Do == "room" && r.full && len(o.Subjects) > 0 {
			out.Full, fail = true, catalog.ErrFull.Error()
		}
	})
	if o.Do == "list" {
		r.mu.Lock()
		out.Images, out.Silent = slices.Clone(r.images), r.silent
		r.mu.Unlock()
	}
	if out.Error = fail; o.Do == "look" && o.Store == "/var" {
		out.Error = "it is on the file system of the state"
	}
	if fail == catalog.ErrNoStore.Error() {
		out.Cause = problem.NoStore.Code
	}
	b, err := json.Marshal(out)
	if err == nil {
		err = os.WriteFile(o.Report, b, 0o600)
	}
	if err != nil {
		r.t.Error(err)
	}
	r.mu.Lock()
	hangs := r.hangs
	r.mu.Unlock()
	if hangs {
		r.note(node + " hangs")
		<-ctx.Done()
		return executor.Outcome{Err: executor.ErrStuck}
	}
	return executor.Outcome{Executed: true}
}

// store adds the order's image, and prunes.
func (r *rig) store(o *order) (_ *catalog.Image, kept int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	image := catalog.Image{About: o.About, Number: o.Above + 1, State: rules.Good, Checked: time.Now(), Sum: catalog.Sum{Size: 4096}}
	for _, i := range r.images {
		if i.Subject == image.Subject {
			image.Number = max(image.Number, i.Number+1)
		}
	}
	r.images = slices.DeleteFunc(append(r.images, image), func(i catalog.Image) bool {
		return i.Subject == image.Subject && i.Number+uint64(o.Keep) <= image.Number
	})
	return &image, len(orders.GoodImages(r.images, image.Subject))
}

// remove takes images out of the store.
func (r *rig) remove(names ...string) {
	r.with(func() {
		r.images = slices.DeleteFunc(r.images, func(i catalog.Image) bool { return slices.Contains(names, i.Ref().String()) })
	})
}

// with applies f to the state that the nodes read.
func (r *rig) with(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f()
}

func (r *rig) note(text string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.done = append(r.done, text)
}

func (r *rig) did(text string) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	n := 0
	for _, d := range r.done {
		if d == text {
			n++
		}
	}
	return n
}

func (r *rig) list(node string) api.BackupList {
	r.t.Helper()
	l, err := r.nodes[node].List(r.t.Context())
	if err != nil {
		r.t.Fatal(err)
	}
	return l
}

func (r *rig) states(node string) string {
	var out []string
	for _, s := range r.list(node).Subjects {
		out = append(out, s.Of+" "+s.State)
	}
	return strings.Join(out, ", ")
}

// events lists the backup events in the history.
func (r *rig) events() []string {
	var out []string
	for _, e := range r.Member("n1").View().Events(0) {
		if strings.HasPrefix(string(e.Name), "backup_") || e.Name == eventDamaged {
			out = append(out, string(e.Name)+": "+e.Sentence)
		}
	}
	return out
}

func definition(nodes ...string) *cluster.Definition {
	d := membertest.Definition(nodes...)
	d.Stores = []cluster.Store{{Name: "s", Directory: "/backup"}}
	d.Backups = []cluster.Backup{{Name: "conf", At: "0 * * * *", Files: []string{"/etc"}, After: "/ha/after"}}
	return d
}

func (r *rig) down(node string) {
	r.Commit(&state.Command{NodeLost: &state.NodeLost{Node: node, Incarnation: 1, Sentence: "silent"}})
	r.Commit(&state.Command{Proof: &state.Proof{Node: node, Incarnation: 1, Kind: state.ProofFenced, Sentence: "switched off"}})
}

// A job runs once per planned time on each node that is up. The history and every node's list correctly report the node
// that is down.
func TestDueJobRunsOnceOnEachLivingNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, "n1", "n2", "n3")
		r.Found(definition("n1", "n2", "n3"))
		r.down("n3")
		time.Sleep(10 * time.Minute)
		synctest.Wait()
		if begun := r.did("n1 take"); begun != 0 {
			t.Errorf("%d backups began before the first planned time", begun)
		}
		time.Sleep(time.Hour)
		synctest.Wait()
		for text, want := range map[string]int{"n1 take": 1, "n2 take": 1, "n3 take": 0, "n1 /ha/after": 1, "n2 /ha/after": 1} {
			if got := r.did(text); got != want {
				t.Errorf("%s: %d times, want %d", text, got, want)
			}
		}
		for _, node := range []string{"n1", "n2"} {
			if got := r.states(node); got != "n1 success, n2 success, n3 failed" {
				t.Errorf("%s shows %s", node, got)
			}
		}
		s := r.list("n2").Subjects
		if s[0].Last == nil || s[0].Size != 4096 || s[0].Kept != 1 || s[0].Next == nil || s[2].Last != nil || !strings.Contains(s[2].Sentence, "n3 is down") {
			t.Errorf("%+v", s)
		}
		if e := r.events(); len(e) != 1 || !strings.Contains(e[0], "backup_failed") || !strings.Contains(e[0], "good for n1, n2; not done for n3: n3 is down") {
			t.Errorf("%q", e)
		}
		// Half an hour after the next planned time, n3's missing backup raises a single alarm.
		time.Sleep(2 * time.Hour)
		synctest.Wait()
		overdue := slices.DeleteFunc(r.events(), func(e string) bool { return !strings.HasPrefix(e, "backup_overdue") })
		if len(overdue) != 1 || !strings.Contains(overdue[0], "n3 has no good backup yet") || !r.list("n1").Subjects[2].Overdue || r.list("n1").Subjects[0].Overdue {
			t.Errorf("%q %+v", overdue, r.list("n1").Subjects)
		}
	})
}

// A new leader continues a run in progress, and no node starts its part twice.
func TestNewLeaderContinuesRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, "n1", "n2", "n3")
		r.with(func() { r.takes = 20 * time.Second })
		r.Found(definition("n1", "n2", "n3"))
		time.Sleep(10 * time.Second)
		reply, err := r.nodes["n1"].StartRun(t.Context(), api.Caller{}, api.Request{Backup: "conf"})
		if err != nil || reply.Run == "" {
			t.Fatal(reply, err)
		}
		if again, err := r.nodes["n1"].StartRun(t.Context(), api.Caller{}, api.Request{Backup: "conf"}); err != nil || !again.Already || again.Run != reply.Run {
			t.Errorf("a second start: %+v %v", again, err)
		}
		time.Sleep(5 * time.Second)
		r.Lead("n2")
		time.Sleep(2 * time.Minute)
		synctest.Wait()
		for _, node := range []string{"n1", "n2", "n3"} {
			if got := r.did(node + " take"); got != 1 {
				t.Errorf("%s began %d times", node, got)
			}
		}
		if l := r.list("n3"); l.Node != "n2" || r.states("n3") != "n1 success, n2 success, n3 success" {
			t.Errorf("%+v", l)
		}
		if e := r.events(); len(e) != 1 || !strings.HasPrefix(e[0], "backup_complete") {
			t.Errorf("%q", e)
		}
	})
}

func TestOperatorStopsRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, "n1", "n2", "n3")
		r.with(func() { r.takes = time.Hour })
		r.Found(definition("n1", "n2", "n3"))
		time.Sleep(10 * time.Second)
		for _, f := range []func(context.Context, api.Caller, api.Request) (api.Reply, error){r.nodes["n1"].StartRun, r.nodes["n1"].StopRun} {
			if _, err := f(t.Context(), api.Caller{}, api.Request{Backup: "conf"}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(5 * time.Second)
		}
		synctest.Wait()
		if got := r.states("n1"); got != "n1 stopped, n2 stopped, n3 stopped" || r.did("n1 /ha/after") != 1 {
			t.Errorf("%s; %q", got, r.done)
		}
	})
}

// A restarted daemon reports its predecessor's unfinished try, and runs the program that resumes the application.
func TestRestartedDaemonFinishesInterruptedTry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, "n1")
		synctest.Wait()
		kept := `[{"of":"n1","try":1,"state":"running","key":"conf@x n1 1","job":"conf","after_program":"/ha/after"}]`
		if err := os.WriteFile(r.dirs["n1"]+"/backup-tries.json", []byte(kept), 0o600); err != nil {
			t.Fatal(err)
		}
		r.start("n1")
		time.Sleep(time.Second)
		synctest.Wait()
		n, err := r.nodes["n1"].serveTry(t.Context(), "n1", question{Run: "conf@x", Job: "conf", Part: r.nodes["n1"].tries.list[0].Part})
		if err != nil || n.State != "failed" || !strings.Contains(n.Reason, "the daemon of n1 ended") || r.did("n1 /ha/after") != 1 {
			t.Errorf("%+v %v %q", n, err, r.done)
		}
	})
}

// A definition that no node could use is refused before it is activated.
func TestUnusableDefinitionIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, "n1", "n2")
		d := definition("n1", "n2")
		r.Found(d)
		if err := r.nodes["n1"].Fits(t.Context(), d, ""); err != nil {
			t.Error(err)
		}
		d = d.Clone()
		d.Stores = append(d.Stores, cluster.Store{Name: "bad", Directory: "/var"})
		d.Backups[0].Before = "/tmp/before"
		err := r.nodes["n1"].Fits(t.Context(), d, "")
		var e *api.Error
		if !errors.As(err, &e) || len(e.Faults) != 2 || !strings.Contains(e.Faults[0].Message, "other users can change /tmp/before (reported by n1, n2)") ||
			!strings.Contains(e.Faults[1].Message, "the file system of the state") {
			t.Errorf("%+v", err)
		}
	})
}

// A backup of a group's files stops as soon as the group is due to leave the node, so that no reader blocks the
// release.
func TestBackupEndsWhenItsGroupMoves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, "n1", "n2")
		r.with(func() { r.takes = time.Hour })
		d := definition("n1", "n2")
		d.FileSystems = []cluster.FileSystem{{Name: "db", Device: "/dev/db", MountPoint: "/db"}}
		d.ResourceGroups = []cluster.ResourceGroup{{Name: "g", Nodes: []string{"n1", "n2"}, FileSystems: []string{"db"}}}
		d.Backups = []cluster.Backup{{Name: "db", Files: []string{"/db/export"}, ResourceGroup: "g"}}
		d.Defaults()
		r.Found(d)
		with := func(node string, s state.InstanceState) {
			view := *r.Member("n1").View()
			view.Groups = map[string]*state.Group{"g": {Name: "g", Instances: map[string]*state.Instance{node: {State: s, Held: true, Incarnation: 1}}}}
			r.Show(&view)
		}
		with("n1", state.Online)
		time.Sleep(10 * time.Second)
		if _, err := r.nodes["n1"].StartRun(t.Context(), api.Caller{}, api.Request{Backup: "db"}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		if r.did("n1 take") != 1 || r.states("n1") != "g running" {
			t.Fatalf("%q %s", r.done, r.states("n1"))
		}
		with("n1", state.Releasing)
		time.Sleep(300 * time.Millisecond)
		synctest.Wait()
		r.nodes["n1"].tries.mu.Lock()
		x := r.nodes["n1"].tries.list[0]
		if x.State != "failed" || x.Reason != errMoves.Error() {
			t.Errorf("%+v", x.Part)
		}
		r.nodes["n1"].tries.mu.Unlock()
		with("n2", state.Online) // the backup restarts there
		time.Sleep(10 * time.Second)
		synctest.Wait()
		if r.did("n2 take") != 1 || r.did("n1 take") != 1 {
			t.Errorf("%q", r.done)
		}
	})
}
