package evidence

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/check/drift/assistant"
	"github.com/holdfast-ha/holdfast/pkg/check/drift/footprint"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
	"github.com/holdfast-ha/holdfast/pkg/platform/pkgdb"
	"github.com/holdfast-ha/holdfast/pkg/platform/tcpconn"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/monitor"
)

const (
	service = "192.0.2.100"
	pid     = 4711
	session = 4712
)

// A rig has two nodes with real files. Their processes, ports and firewalls are stand-ins.
type rig struct {
	t          *testing.T
	cluster    *membertest.Cluster
	definition *cluster.Definition
	generation uint64
	version    uint64   // of the definition, less one
	first      []string // the concerns that are there from the beginning

	mu     sync.Mutex
	holder string
	nodes  map[string]*machine
}

type machine struct {
	*rig
	*Evidence
	name, root, dir string

	ports             []uint16 // of the application, while the node is the holder
	foreign           []uint16 // of another program
	stopped, dead     bool
	released          bool // it has given the group up, and its log does not show that
	hidden, datagrams bool // it listens on localhost; it also has a UDP port
	waiting           []tcpconn.Conn
	firewall          map[uint16]tcpconn.Answer
	resets            uint64
	bound             bool // it listens at the service address
	options           string
	asked             int
	looks             int // of its child
	knocks, doubts    int
	routing           executor.Routing
	hang              chan struct{}
	table             []mtab.Mount
	running           drift.Running
	unsampled         []drift.Deleted // of a session, which shows only if it is asked alone
	began, reloaded   time.Time       // by the clock of the files
	hasRules          bool
	says              map[drift.Question]string // its assistants; the definition's own answers the empty question
	broken            error                     // its child
}

// inRig runs the group shop on n1. prepare may change the nodes before their daemons start.
func inRig(t *testing.T, prepare func(r *rig), test func(r *rig, n1, n2 *machine)) {
	synctest.Test(t, func(t *testing.T) {
		d := membertest.Definition("n1", "n2")
		d.ServiceIPs = []cluster.ServiceIP{{Name: "ip", Address: service, Network: "net1"}}
		d.ApplicationControllers = []cluster.ApplicationController{{Name: "app", StartScript: "/opt/start", StopScript: "/opt/stop", Config: []string{"/etc/shop"}}}
		d.ResourceGroups = []cluster.ResourceGroup{{Name: "shop", Nodes: []string{"n1", "n2"}, ServiceIPs: []string{"ip"}, Applications: []string{"app"}}}
		r := &rig{t: t, cluster: membertest.New(t, "n1", "n2"), definition: d, nodes: map[string]*machine{}}
		for _, name := range d.NodeNames() {
			r.nodes[name] = &machine{rig: r, name: name, root: t.TempDir(), dir: t.TempDir(), ports: []uint16{80}, firewall: map[uint16]tcpconn.Answer{},
				says: map[drift.Question]string{}}
			r.nodes[name].write("/etc/shop/main", "port 80")
		}
		r.runOn("n1")
		if prepare != nil {
			prepare(r)
		}
		for _, m := range r.nodes {
			m.start()
		}
		r.after(30*time.Second, r.first...)
		test(r, r.nodes["n1"], r.nodes["n2"])
	})
}

func (m *machine) start() {
	_, err := os.Stat(m.dir + "/older")
	m.Evidence = New(m.cluster.Member(m.name), Needs{Holders: m, Runner: m, Processes: m, Census: m, Key: "k", StateDir: m.dir, Member: err == nil,
		Executors:   executor.Registry{executor.KindServiceIP: router{m: m}, executor.KindAllFileSystems: recaller{m: m}, executor.KindSystemd: manager{m: m}},
		CheckScript: func(string) error { return nil }, Trouble: m.trouble, Firewall: m.hasRules,
		Looker: child{m, &footprint.Machine{Root: m.root, Mounts: m.mounts, Began: m.beganAt, Processes: m, Assistants: m.assist, Directory: accounts{},
			Firewall: func(context.Context) (footprint.Rules, error) { return standInRules{m}, nil },
			Origins:  func(context.Context, []string) (map[string]pkgdb.Origin, error) { return nil, nil },
			Measure:  func(string) (drift.Disk, string, bool) { return drift.Disk{}, "", false }}},
		Released: func(string, uint64) (yes bool) { m.change(func() { yes = m.released }); return yes },
		Proofs:   monitor.NewProofs(m.dir + "/monitors"),
		Ports: tcpconn.System{Listeners: m.listening, Knock: m.knock,
			Ephemeral:  func() (uint16, uint16, error) { return 32768, 60999, nil },
			Unaccepted: func(uint16) (c []tcpconn.Conn, _ error) { m.change(func() { c = m.waiting }); return c, nil },
			Resets:     func() (n uint64, _ error) { m.change(func() { n = m.resets }); return n, nil }}})
	m.Start()
}

func (r *rig) change(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f()
}

func (r *rig) runOn(node string) {
	r.change(func() { r.holder = node })
	r.generation++
	r.show()
}

func (r *rig) show() {
	groups := map[string]*state.Group{}
	for _, g := range r.definition.ResourceGroups {
		groups[g.Name] = &state.Group{Name: g.Name, Instances: map[string]*state.Instance{r.holder: {State: state.Online, Held: true, Generation: r.generation}}}
	}
	r.cluster.Show(&state.State{Definition: r.definition.Clone(), DefinitionVersion: 1 + r.version, Nodes: map[string]*state.Node{"n1": {Incarnation: 1}, "n2": {Incarnation: 1}},
		Groups: groups})
}

// after waits, and expects these concerns: "node code", followed by "critical" if it is.
func (r *rig) after(d time.Duration, want ...string) {
	r.t.Helper()
	time.Sleep(d)
	synctest.Wait()
	var got []string
	for _, name := range []string{"n1", "n2"} {
		own := r.cluster.Member(name)
		for _, c := range own.Concerns.All(own.View()) {
			if got = append(got, name+" "+c.Code); c.Critical {
				got[len(got)-1] += " critical"
			}
			r.t.Log(c.Sentence(), c.Advice, c.Command)
		}
	}
	if !slices.Equal(got, want) {
		r.t.Fatalf("got %q, want %q", got, want)
	}
}

// quietFor expects no concern at any moment.
func (r *rig) quietFor(d time.Duration) {
	r.t.Helper()
	for range d / time.Second {
		r.after(time.Second)
	}
}

// write returns once the file's time is later than that of every earlier look. The clock of files is coarse.
func (m *machine) write(path, text string) {
	var first time.Time
	for range 1_000_000 {
		err := errors.Join(os.MkdirAll(filepath.Dir(m.root+path), 0o755), os.WriteFile(m.root+path, []byte(text), 0o644))
		info, other := os.Stat(m.root + path)
		if err = errors.Join(err, other); err != nil {
			m.t.Fatal(err)
		}
		if first.IsZero() {
			first = info.ModTime()
		} else if info.ModTime().Sub(first) > 10*time.Millisecond {
			return
		}
	}
}

// A child looks in the test's own process.
type child struct {
	*machine
	looker drift.Looker
}

func (c child) Look(ctx context.Context, call string, site drift.Site, q json.RawMessage) (json.RawMessage, error) {
	if err := c.trouble(); err != nil {
		return nil, err
	}
	c.change(func() { c.looks++ })
	return c.looker.Look(ctx, call, site, q)
}

func (m *machine) trouble() (err error) {
	m.change(func() { err = m.broken })
	return err
}

func (m *machine) assist(_ context.Context, j assistant.Job) (a assistant.Answer, _ error) {
	m.change(func() { a = assistant.Answer{Status: assistant.Warning, Output: m.says[j.Order.Question]} })
	if j.Order.Question == drift.Service && len(j.Order.Deleted) > 0 {
		a.Output = "start_loses_data: " + j.Order.Deleted[0].Path + ": is deleted"
	}
	if a.Output == "" || strings.HasPrefix(a.Output, assistant.ChoiceWord+":") || strings.HasPrefix(a.Output, assistant.UnknownWord+":") {
		a.Status = assistant.OK
	}
	return a, nil
}

func (m *machine) say(q drift.Question, text string) { m.change(func() { m.says[q] = text }) }

// accounts has one user.
type accounts struct{}

func (accounts) Name(uint32, bool) string { return "nobody" }

func (accounts) Find(context.Context, string, bool) (uint32, []uint32, error) {
	return 1, []uint32{1}, nil
}

func (accounts) Ends(string) (account, password time.Time) { return account, password }

func (accounts) Closed(context.Context, string) (string, bool) { return "", true }

// stored returns what the next daemon would find.
func (m *machine) stored() *acceptance {
	kept := newAcceptance(m.cluster.Member(m.name), m.dir)
	kept.open(true)
	return kept
}

func (m *machine) accept(subjects ...string) []string {
	done, err := m.Accept(m.t.Context(), api.Caller{}, api.Acceptance{Group: "shop", Subjects: subjects})
	if err != nil {
		m.t.Fatal(err)
	}
	return done.Subjects
}

func (m *machine) mounts() ([]mtab.Mount, error) {
	var hang chan struct{}
	var table []mtab.Mount
	if m.change(func() { hang, table = m.hang, m.table }); hang != nil {
		<-hang
	}
	return table, nil
}

func (m *machine) Describe(executor.Scope) executor.Makeup {
	return executor.Makeup{Processes: func() []int {
		pids := []int{pid}
		m.change(func() {
			if m.unsampled != nil {
				pids = append(pids, session)
			}
		})
		return pids
	}}
}

func (m *machine) Inspect(pids []int) drift.Running {
	var r drift.Running
	m.change(func() {
		if r = m.running; slices.Equal(pids, []int{session}) {
			r.Deleted = m.unsampled
		}
		r.Written = slices.Clone(r.Written)
		r.Oldest, r.Sockets = cmp.Or(r.Oldest, pid), map[uint32][]int{}
		for _, port := range m.ports {
			r.Sockets[uint32(port)] = []int{pid}
		}
	})
	return r
}

func (m *machine) beganAt([]int) (oldest, newest time.Time) {
	m.change(func() { oldest, newest = m.began, m.reloaded })
	return oldest, newest
}

func (m *machine) PIDs(names []string, _ time.Time) ([]int, error) {
	if alive, _ := m.State(pid); !alive || names[0] != "haproxy" && names[0] != "python3" {
		return nil, nil
	}
	return []int{pid}, nil
}

func (m *machine) Receives(drift.Running) (yes bool) {
	m.change(func() { yes = m.datagrams })
	return yes
}

func (m *machine) DoubtAddresses(string) { m.change(func() { m.doubts++ }) }

func (*machine) SocketsOfInit() []uint32 { return nil }

func (m *machine) State(int) (alive, stopped bool) {
	m.change(func() { alive, stopped = !m.dead, m.stopped })
	return alive, stopped
}

func (m *machine) listening() (list []tcpconn.Listener, _ error) {
	m.change(func() {
		for _, port := range m.ports {
			at := netip.IPv4Unspecified()
			if m.hidden {
				at = netip.MustParseAddr("127.0.0.1")
			}
			if m.bound {
				at = netip.MustParseAddr(service)
			}
			if m.rig.holder == m.name {
				list = append(list, tcpconn.Listener{At: netip.AddrPortFrom(at, port), Inode: uint32(port), Queued: len(m.waiting)})
			}
		}
		for _, port := range m.foreign {
			list = append(list, tcpconn.Listener{At: netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), port), Inode: 1})
		}
	})
	return list, nil
}

func (m *machine) knock(_ context.Context, _, to netip.Addr, ports []uint16, _ time.Duration) (map[uint16]tcpconn.Answer, error) {
	answers := map[uint16]tcpconn.Answer{}
	m.change(func() {
		m.knocks++
		target := m.nodes[map[string]string{"192.0.2.1": "n1", "192.0.2.2": "n2", service: m.rig.holder}[to.String()]]
		for _, port := range ports {
			switch {
			case target.firewall[port] != "":
				answers[port] = target.firewall[port]
			case target.name == m.rig.holder && slices.Contains(target.ports, port):
				answers[port] = tcpconn.Open
			default:
				answers[port] = tcpconn.Closed
				target.resets++
			}
		}
	})
	return answers, nil
}

// waiveOffered adds the waiver that a node's first concern offers.
func (r *rig) waiveOffered(node, check string) {
	own := r.cluster.Member(node)
	object := regexp.MustCompile(`OBJECT=(?:'([^']+)|(\S+))`).FindStringSubmatch(own.Concerns.All(own.View())[0].Command)
	r.definition.Waivers = append(r.definition.Waivers, cluster.Waiver{Name: "offered", Check: check, Object: object[1] + object[2]})
	r.show()
}
