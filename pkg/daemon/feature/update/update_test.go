package update

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	rules "github.com/holdfast-ha/holdfast/pkg/maintenance/update"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A rig is a small cluster of fake machines whose nodes carry out operators' requests.
type rig struct {
	*membertest.Cluster
	t     *testing.T
	names []string
	nodes map[string]*Updates
	dirs  map[string]string

	mu    sync.Mutex
	state map[string]string // by node
	boots map[string]int
	ran   []string // the node of each program start
	exit  int
	risk  string
	bare  bool
	work  func(dir string) int // returns the exit status, overriding exit

	inspect func(executor.Command) executor.Outcome // simulates clworker's surveys
}

func newRig(t *testing.T, names ...string) *rig { return newRigOf(t, membertest.Definition(names...)) }

func newRigOf(t *testing.T, d *cluster.Definition) *rig {
	names := d.NodeNames()
	r := &rig{t: t, names: names, nodes: map[string]*Updates{}, dirs: map[string]string{}, state: map[string]string{}, boots: map[string]int{}}
	for _, name := range names {
		r.dirs[name], r.state[name] = t.TempDir(), api.NodeNormal
	}
	r.Cluster = membertest.New(t, names...)
	r.Found(d)
	for _, name := range names {
		r.start(name)
	}
	return r
}

// start starts the update feature on a node, in its current boot.
func (r *rig) start(name string) {
	n := node{r, name}
	u := New(r.Member(name), Needs{Runner: n, Operator: n, Machine: n, Backups: n, ClusterID: "c", StateDir: r.dirs[name],
		BootID: name + " " + strconv.Itoa(r.boots[name]), OutputDir: r.dirs[name]})
	r.nodes[name] = u
	u.Start()
}

// A node stands in for the rest of one daemon.
type node struct {
	rig  *rig
	name string
}

func (n node) Status() api.Status          { return n.rig.status() }
func (n node) Image(string) (bool, string) { return !n.rig.bare, "" }

func (n node) Do(ctx context.Context, who api.Caller, q api.Request) (api.Reply, error) {
	return n.rig.do(ctx, who, q)
}

func (node) Preview(context.Context, api.Caller, api.PreviewRequest) (api.Preview, error) {
	return api.Preview{}, nil
}

func (node) Verify(context.Context, api.Caller, api.VerifyRequest) (api.VerifyReport, error) {
	return api.VerifyReport{}, nil
}

func (node) Probe(context.Context, *state.State, string, string) (executor.Status, string) {
	return executor.Unknown, "the rig has no applications"
}

func (node) CheckScript(path string) error {
	if strings.HasPrefix(path, "/tmp/") {
		return errors.New("other users can change " + path)
	}
	return nil
}

func (n node) Run(_ context.Context, c executor.Command) executor.Outcome {
	return n.rig.run(n.name, c)
}

func (n node) Reboot(context.Context) error {
	n.rig.reboot(n.name)
	return nil
}

func (r *rig) status() api.Status {
	r.mu.Lock()
	defer r.mu.Unlock()
	age := 0.0
	st := api.Status{Cluster: api.Cluster{State: api.ClusterStable, AgeSeconds: &age, StaleSeconds: 1, Quorum: api.Quorum{Risk: r.risk}}}
	for _, name := range r.names {
		st.Nodes = append(st.Nodes, api.Node{Name: name, State: r.state[name], Incarnation: 1})
	}
	return st
}

// do simulates an operator's request.
func (r *rig) do(_ context.Context, _ api.Caller, q api.Request) (api.Reply, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, n := range q.Nodes {
		switch {
		case q.Op == api.OpStop && r.state[n] == api.NodeNormal:
			r.state[n] = api.NodeOffline
		case q.Op == api.OpStart && r.state[n] == api.NodeOffline:
			r.state[n] = api.NodeNormal
		}
	}
	return api.Reply{}, nil
}

// run simulates the program, which takes 10 seconds.
func (r *rig) run(node string, c executor.Command) executor.Outcome {
	if c.Stdin != nil {
		return r.inspect(c)
	}
	dir := c.Args[3]
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.state[node] != api.NodeOffline {
		r.t.Errorf("the program runs on %s, which is %s", node, r.state[node])
	}
	r.ran = append(r.ran, node)
	exit := r.exit
	if r.work != nil {
		exit = r.work(dir)
	}
	r.write(filepath.Join(dir, "pid"), strconv.Itoa(os.Getpid()))
	time.AfterFunc(10*time.Second, func() { r.write(filepath.Join(dir, "status"), strconv.Itoa(exit)) })
	return executor.Outcome{Executed: true}
}

func (r *rig) write(path, text string) {
	if err := os.WriteFile(path, []byte(text+"\n"), 0o600); err != nil {
		r.t.Error(err)
	}
}

// reboot takes the node down for half a minute. If it was the leader, another node takes over.
func (r *rig) reboot(name string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.state[name] = api.NodeDead
	r.boots[name]++
	time.AfterFunc(time.Second, func() {
		r.Cut(name, true)
		if r.Member(name).Term() != nil {
			r.Lead(r.names[1])
		}
		r.Commit(&state.Command{NodeBoot: &state.NodeBoot{Node: name, BootID: "boot-" + name, AllStopped: true, Format: state.Format}})
	})
	time.AfterFunc(30*time.Second, func() {
		r.Cut(name, false)
		r.mu.Lock()
		defer r.mu.Unlock()
		r.state[name] = api.NodeOffline
		r.nodes[name].node.Lock() // reset, as in a new daemon
		defer r.nodes[name].node.Unlock()
		r.nodes[name].needs.BootID, r.nodes[name].reboots = name+" "+strconv.Itoa(r.boots[name]), false
	})
}

func (r *rig) begin(on, command string) api.Reply {
	r.t.Helper()
	reply, err := r.nodes[on].Begin(r.t.Context(), api.Caller{User: "root"}, api.Request{ID: "update-of" + strings.ReplaceAll(command, "/", "-"), Update: &api.NewUpdate{Command: command, Soak: 5}})
	if err != nil {
		r.t.Fatal(err)
	}
	return reply
}

func (r *rig) show(on string) api.Update {
	r.t.Helper()
	u, err := r.nodes[on].Show(r.t.Context())
	if err != nil {
		r.t.Fatal(err)
	}
	return u
}

// until waits until the update, or one of its nodes, reaches the given state.
func (r *rig) until(want string) api.Update {
	r.t.Helper()
	for range 1000 {
		u := r.show(r.names[len(r.names)-1])
		if u.State == want || slices.ContainsFunc(u.Nodes, func(n api.UpdateNode) bool { return n.State == want }) {
			return u
		}
		time.Sleep(time.Second)
	}
	r.t.Fatalf("never %s: %+v", want, r.show(r.names[0]))
	return api.Update{}
}

func (r *rig) programs() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return strings.Join(r.ran, " ")
}

// The nodes reboot one after another. A new leader finishes the old leader's update, also with two nodes.
func TestLeaderIsUpdatedLast(t *testing.T) {
	for _, names := range [][]string{{"n1", "n2", "n3"}, {"n1", "n2"}} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t, names...)
			r.exit = rules.RebootNeeded
			time.Sleep(10 * time.Second) // the leader has asked the others
			if reply := r.begin("n1", "/patch"); reply.Refused != "" {
				t.Fatal(reply.Refused)
			}
			u := r.until("success")
			want := strings.Join(append(slices.Clone(names[1:]), "n1"), " ")
			if got := r.programs(); got != want || r.boots["n1"] != 1 {
				t.Errorf("programs on %s, want %s; %+v", got, want, u)
			}
		})
	}
}

// The leader is lost at each step in turn.
func TestNewLeaderContinuesWithoutRepeatingProgram(t *testing.T) {
	for _, step := range []rules.Step{rules.Waiting, rules.Leaving, rules.Running, rules.Rebooting, rules.Joining, rules.Verifying, rules.Soaking} {
		t.Run(string(step), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRig(t, "n1", "n2", "n3")
				r.exit = rules.RebootNeeded
				time.Sleep(10 * time.Second)
				r.begin("n1", "/patch")
				for i := 0; i < 3000 && !r.at(step); i++ {
					time.Sleep(300 * time.Millisecond)
				}
				r.Lead("n3")
				r.until("success")
				ran := strings.Fields(r.programs())
				slices.Sort(ran)
				if !slices.Equal(ran, r.names) {
					t.Errorf("programs on %v", ran)
				}
			})
		})
	}
}

func (r *rig) at(step rules.Step) bool {
	return slices.ContainsFunc(r.show("n1").Nodes, func(n api.UpdateNode) bool { return n.State == string(step) })
}

func TestRefusedUpdateChangesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, "n1", "n2", "n3")
		time.Sleep(10 * time.Second)
		refused := func(command, why string) {
			t.Helper()
			if reply := r.begin("n1", command); !strings.Contains(reply.Refused, why) {
				t.Errorf("%s: %q, want %q", command, reply.Refused, why)
			}
		}
		refused("/tmp/patch", "node n1 cannot run the program: ")
		r.state["n3"] = api.NodeDead
		refused("/patch", "node n3 is DEAD")
		r.state["n3"], r.risk = api.NodeNormal, "one more failure stops the cluster"
		refused("/patch", "one more failure")
		r.risk = ""
		if u := r.show("n2"); u.ID != "" {
			t.Errorf("a refusal left %+v", u)
		}
		r.bare = true
		if reply := r.begin("n1", "/patch"); reply.Refused != "" || len(reply.Warnings) != 1 {
			t.Errorf("without a backup: %+v", reply)
		}
		if reply := r.begin("n1", "/patch"); reply.Refused != "" || reply.Run == "" {
			t.Errorf("the same request again: %+v", reply)
		}
		refused("/other", "an update runs already: root has started it")
	})
}

func TestFailedUpdateCanBeResumedAndStopped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, "n1", "n2", "n3")
		r.exit = 7
		time.Sleep(10 * time.Second)
		r.begin("n1", "/patch")
		u := r.until("failed")
		if !strings.Contains(u.Nodes[1].Reason, "exit status 7") || !strings.Contains(u.Advice, "clmgr start update") || r.programs() != "n2" {
			t.Errorf("%s: %+v", r.programs(), u)
		}
		r.mu.Lock()
		r.exit = 0
		r.mu.Unlock()
		ask := func(f func(context.Context, api.Caller, api.Request) (api.Reply, error)) api.Reply {
			t.Helper()
			reply, err := f(t.Context(), api.Caller{}, api.Request{})
			if err != nil || reply.Refused != "" {
				t.Fatal(reply.Refused, err)
			}
			return reply
		}
		ask(r.nodes["n1"].Resume)
		r.until(string(rules.Running))
		if reply := ask(r.nodes["n1"].Stop); !strings.Contains(reply.Sentence, "when node n2 is done") {
			t.Errorf("%+v", reply)
		}
		r.until("stopped")
		if r.programs() != "n2 n2" || r.status().Nodes[1].State != api.NodeNormal {
			t.Errorf("stopped: %s", r.programs())
		}
		ask(r.nodes["n1"].Resume)
		r.until("success")
		if r.programs() != "n2 n2 n3 n1" {
			t.Errorf("at the end: %s", r.programs())
		}
		time.Sleep(time.Minute) // wait for the last line of history
		var events []string
		for _, e := range r.Member("n1").View().Events(0) {
			if strings.HasPrefix(string(e.Name), "update_") && e.Name != eventProgress {
				events = append(events, string(e.Name))
			}
		}
		if !slices.Equal(events, []string{eventFailed, eventComplete}) {
			t.Errorf("events: %v", events)
		}
	})
}
