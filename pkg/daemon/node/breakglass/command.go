package breakglass

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
	"github.com/holdfast-ha/holdfast/pkg/quorum/repository"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A break-glass start brings up one resource group on one node while no cluster is running. It is the last resort when
// the cluster cannot be started in time. It uses the daemon's own executors and order, but is not part of the cluster:
// no lease covers what it starts, no deadman guards it, and nothing moves it if the node fails. By naming the other
// nodes, the operator confirms that none of them holds the group. Everything that can be checked is checked first, and
// evidence to the contrary overrides the confirmation (pkg/daemon/node/breakglass/doc.go).

// Options configure a break-glass command.
type Options struct {
	Node  *config.Node
	Group string
	// File is the cluster file to use. If it is empty, this node's last known definition is used.
	File string
	// Confirm is the confirmation given by a script: the group, every other node of the cluster, and WithoutVolume if
	// that is required.
	Confirm string
	// Ask supplies the operator's answers, one per line. It is nil if the command is not interactive.
	Ask io.Reader
	Out io.Writer
	By  string // the operator, for the audit log

	// Dial checks whether a daemon answers at an address. The default uses TCP.
	Dial func(ctx context.Context, address string) error
}

// Needs lists the parts of the daemon that a break-glass command depends on.
type Needs struct {
	Log         *slog.Logger
	Audit       func() *slog.Logger
	BootID      string
	IdentityDir string
	SnapshotDir string
	Runner      *executor.Runner
	Tombstones  *executor.Tombstones
	OpenVolume  func(repository.Options) (*repository.Volume, error)
	VolumeRest  time.Duration // the longest time between two heartbeats on the volume
	// Worker creates the worker that starts and stops resources on the named node, using the definition in view.
	Worker func(node string, view *state.State) *resources.Worker
	// Register makes the disks accept this node's writes.
	Register func(ctx context.Context, node string, devices []cluster.FenceDevice) error
}

// WithoutVolume must appear in a confirmation when the cluster has a repository volume that cannot be read.
const WithoutVolume = "without-volume"

// ErrRefused means that nothing was started.
var ErrRefused = errors.New("refused, nothing was changed")

func refused(format string, args ...any) error {
	return fmt.Errorf("%w: %w", ErrRefused, fmt.Errorf(format, args...))
}

// command is one break-glass command.
type command struct {
	o       Options
	needs   Needs
	name    string             // this node's name
	id      *identity.Identity // nil if the node has none
	worker  *resources.Worker  // set once the definition is known
	release func()
	answers <-chan string // lines that the operator typed; nil if not interactive
	known   *lastKnown    // nil if this node has none
	source  string
	others  []string
	target  resources.Target
	volume  *volume  // nil if undefined or unreadable
	unseen  []string // checks that could not be made
	mark    *Mark
}

// Start starts a resource group on this node without the cluster. If the error is ErrRefused, nothing was changed.
// After any other error, the started resources have been stopped again, except those that the error names.
func Start(ctx context.Context, o Options, needs func() (Needs, error)) error {
	g, err := open(ctx, o, needs)
	if err != nil {
		return err
	}
	defer g.close()
	err = g.prepareStart(ctx)
	if err != nil {
		g.audit("start", "refused", err)
		return err
	}
	g.audit("start", "begun", nil)
	err = g.start(ctx)
	g.audit("start", "done", err)
	return err
}

// Stop releases the resources that Start started, in reverse order.
func Stop(ctx context.Context, o Options, needs func() (Needs, error)) error {
	g, err := open(ctx, o, needs)
	if err != nil {
		return err
	}
	defer g.close()
	err = g.stop(ctx)
	g.audit("stop", "done", err)
	return err
}

// open ensures that this command has the machine to itself, and only then calls needs.
func open(ctx context.Context, o Options, needs func() (Needs, error)) (*command, error) {
	if err := cluster.CheckName(o.Group); err != nil {
		return nil, refused("a resource group cannot be called %q: %w", o.Group, err)
	}
	release, err := HoldMachine(o.Node)
	if err != nil {
		return nil, refused("%w: a break-glass command is for a node whose cluster services do not run; use clmgr without --break-glass, or "+
			"stop the daemon first (systemctl stop holdfast; on AIX stopsrc -s clstrmgrES)", err)
	}
	g := &command{o: o, release: release, name: o.Node.Name}
	if g.needs, err = needs(); err != nil {
		release()
		return nil, err
	}
	if o.Ask != nil {
		g.answers = readLines(ctx, o.Ask)
	}
	if g.o.Dial == nil {
		g.o.Dial = func(ctx context.Context, address string) error {
			c, err := (&net.Dialer{Timeout: time.Second}).DialContext(ctx, "tcp", address)
			if err == nil {
				c.Close()
			}
			return err
		}
	}
	return g, nil
}

func (g *command) close() {
	if g.volume != nil {
		g.volume.close()
	}
	g.release()
}

func (g *command) say(format string, args ...any) { fmt.Fprintf(g.o.Out, format+"\n", args...) }

// readLines reads in its own goroutine, because a read from a terminal cannot be cancelled. The goroutine ends with the
// input or the process.
func readLines(ctx context.Context, from io.Reader) <-chan string {
	lines := make(chan string)
	go func() {
		defer close(lines)
		for s := bufio.NewScanner(from); s.Scan(); {
			select {
			case lines <- s.Text():
			case <-ctx.Done():
				return
			}
		}
	}()
	return lines
}

// answer waits for a line; ok is false if no more will come.
func (g *command) answer(ctx context.Context) (line string, ok bool) {
	select {
	case line, ok = <-g.answers:
		return line, ok
	case <-ctx.Done():
		return "", false
	}
}

// ask asks a question and reports whether the answer is yes.
func (g *command) ask(ctx context.Context, question string) bool {
	if g.answers == nil || g.o.Confirm != "" {
		return true
	}
	fmt.Fprintf(g.o.Out, "%s [y/N] ", question)
	line, _ := g.answer(ctx)
	line = strings.ToLower(strings.TrimSpace(line))
	return line == "y" || line == "yes"
}

// prepareStart does all the work that has no side effects.
func (g *command) prepareStart(ctx context.Context) error {
	for _, check := range []func(context.Context) error{g.noDeadman, g.noMark, g.findDefinition, g.scriptedWord, g.show, g.noneAnswers, g.watchVolume,
		g.confirm} {
		if err := check(ctx); err != nil {
			if !errors.Is(err, ErrRefused) {
				err = fmt.Errorf("%w: %w", ErrRefused, err)
			}
			return err
		}
	}
	return nil
}

// noDeadman refuses if a deadman is running, because an armed one would reset this node partway through.
func (g *command) noDeadman(ctx context.Context) error {
	d := g.o.Node.Deadman
	if d.Socket == "" || d.Backend == config.BackendNone {
		return nil
	}
	c, err := (&net.Dialer{Timeout: time.Second}).DialContext(ctx, "unix", d.Socket)
	if errors.Is(err, syscall.ENOENT) || errors.Is(err, syscall.ECONNREFUSED) {
		return nil
	}
	if err == nil {
		c.Close()
		err = errors.New("it answers")
	}
	return refused("the deadman of this node runs (%s: %w): stop it first (systemctl stop holdfast-deadman; on AIX stopsrc -s hfdeadman)", d.Socket, err)
}

func (g *command) noMark(context.Context) error {
	marks, err := Marks(g.o.Node.StateDir)
	if err != nil {
		return err
	}
	for _, k := range marks {
		if k.BootID == g.needs.BootID && k.Group == g.o.Group {
			return refused("group %s is %s here by a break-glass start of %s already; release it first: clmgr stop resource_group %s --break-glass",
				k.Group, k.State, k.Begun.Format(time.DateTime), k.Group)
		}
	}
	return nil
}

// findDefinition reads the cluster's definition from the given file or from this node's last known state, and modifies
// neither.
func (g *command) findDefinition(context.Context) error {
	known, err := loadLastKnown(g.o.Node.StateDir)
	if err == nil {
		g.known = known
	}
	var d *cluster.Definition
	if g.o.File != "" {
		b, err := readBounded(g.o.File, config.MaxWritten)
		if err != nil {
			return err
		}
		if d, err = config.DecodeCluster(g.o.File, b); err != nil {
			return err
		}
		if starred := d.Starred(nil); len(starred) > 0 {
			return fmt.Errorf("%s has %s in place of the %s, so nothing was started. Use a file that an administrator has exported",
				g.o.File, cluster.Hidden, strings.Join(starred, ", and the "))
		}
		g.source = "the cluster file " + g.o.File
	} else {
		if err != nil {
			return fmt.Errorf("%w: give a cluster file with -f; snapshots, if this node has any, are in %s", err, g.needs.SnapshotDir)
		}
		d = known.Definition
		g.source = fmt.Sprintf("version %d, as this node last applied it (log index %d, %s); this node does not know later changes",
			known.Version, known.Index, known.Written.Local().Format(time.DateTime))
	}
	id, err := identity.Load(g.needs.IdentityDir)
	if err == nil {
		g.id, g.name = id, id.Node
	} else if g.name == "" && known != nil {
		g.name = known.Node
	}
	return g.useDefinition(d)
}

func readBounded(path string, most int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, most+1))
	if err == nil && int64(len(b)) > most {
		err = fmt.Errorf("%s is larger than %d bytes", path, most)
	}
	return b, err
}

func (g *command) useDefinition(d *cluster.Definition) error {
	if d.Node(g.name) == nil {
		return fmt.Errorf("node %q, which this is by its node file or identity, is not in the definition (%s)", g.name, g.source)
	}
	rg := d.Group(g.o.Group)
	if rg == nil {
		return fmt.Errorf("there is no resource group %s in the definition (%s)", g.o.Group, g.source)
	}
	if !rg.Has(g.name) {
		return fmt.Errorf("resource group %s is not for node %s, but for %s", rg.Name, g.name, strings.Join(rg.Nodes, ", "))
	}
	if r := d.Replicated(rg); r != nil {
		return fmt.Errorf("resource group %s is replicated (%s %s), and only the cluster knows whether this node's copy is current. "+
			"Bring back a majority of the votes, or force a configuration and then run clmgr confirm data_loss %[1]s NODE=%[4]s", rg.Name, r.Class, r.Name, g.name)
	}
	view := state.New()
	view.Definition = d
	g.worker = g.needs.Worker(g.name, view)
	for i := range d.Nodes {
		if n := d.Nodes[i].Name; n != g.name {
			g.others = append(g.others, n)
		}
	}
	slices.Sort(g.others)
	var generation uint64
	if g.known != nil {
		generation = g.known.Generations[rg.Name]
	}
	var err error
	g.target, err = g.worker.Target(d, rg.Name, generation)
	return err
}

// show prints this node's identity and the planned steps.
func (g *command) show(ctx context.Context) error {
	g.say("break-glass start of resource group %s on node %s, without the cluster", g.o.Group, g.name)
	g.say("definition: %s", g.source)
	faces, err := net.Interfaces()
	if err != nil {
		return fmt.Errorf("look at this node's interfaces: %w", err)
	}
	for _, f := range faces {
		addrs, err := f.Addrs()
		if err != nil {
			return fmt.Errorf("look at interface %s: %w", f.Name, err)
		}
		words := []string{"down"}
		if f.Flags&net.FlagUp != 0 {
			words[0] = "up"
		}
		for _, a := range addrs {
			words = append(words, a.String())
		}
		g.say("interface %s: %s", f.Name, strings.Join(words, " "))
	}
	g.say("resources, in the order of acquisition:")
	for _, r := range g.ordered() {
		res := g.worker.Step(ctx, r, resources.JobProbe)
		g.say("  %-60s %s", describeResource(r), probeWord(res))
	}
	d := g.target.Definition
	for _, dep := range d.Dependencies {
		if dep.Child == g.o.Group {
			g.unseen = append(g.unseen, fmt.Sprintf("group %s needs group %s, which this command does not start", dep.Child, dep.Parent))
		}
	}
	return nil
}

func probeWord(r executor.Result) string {
	if r.Err != nil {
		return fmt.Sprintf("%s (%v)", r.Status, r.Err)
	}
	return string(r.Status)
}

// ordered lists the resources in the order in which the daemon acquires them.
func (g *command) ordered() []executor.Resource {
	return slices.Concat(g.target.Stages()...)
}

func describeResource(r executor.Resource) string {
	s := fmt.Sprintf("%s %s", r.Kind, r.Name)
	switch {
	case r.IP != nil:
		s += fmt.Sprintf(" (%s/%d on %s)", r.IP.Address, r.IP.Prefix, r.IP.Network)
	case r.Disk != nil:
		s += fmt.Sprintf(" (%s)", r.Disk.Device)
	case r.FileSystem != nil:
		s += fmt.Sprintf(" (%s on %s)", r.FileSystem.Device, r.FileSystem.MountPoint)
	}
	return s
}

// noneAnswers refuses if another node's daemon accepts connections.
func (g *command) noneAnswers(ctx context.Context) error {
	d := g.target.Definition
	for _, name := range g.others {
		addresses := member.DialAddresses(d, d.Node(name), fmt.Sprint(g.o.Node.Port))
		machine := ""
		for _, a := range addresses {
			err := g.o.Dial(ctx, a)
			switch {
			case err == nil && d.IsWitness(name):
				return refused("witness %s answers at %s, so another node may have a majority with it, and so may this one: start the daemon instead", name, a)
			case err == nil:
				return refused("node %s is alive: its daemon answers at %s", name, a)
			case errors.Is(err, syscall.ECONNREFUSED) && !d.IsWitness(name):
				machine = a
			}
		}
		if machine != "" {
			g.unseen = append(g.unseen, fmt.Sprintf("the machine of node %s is up (no daemon listens at %s): this command cannot check whether anything of group %s "+
				"runs there", name, machine, g.o.Group))
			continue
		}
		g.unseen = append(g.unseen, fmt.Sprintf("node %s does not answer at %s: it may be down, or unreachable from here", name, strings.Join(addresses, ", ")))
	}
	return nil
}

// repository returns the cluster's volume. A cluster file does not say which of the listed volumes is in use.
func (g *command) repository() *cluster.Repository {
	d := g.target.Definition
	if r := d.Repository(); r != nil {
		return r
	}
	if g.known != nil && g.known.Definition.Repository() != nil {
		return g.known.Definition.Repository()
	}
	if len(d.Repositories) > 0 {
		return &d.Repositories[0]
	}
	return nil
}

// watchVolume watches the repository volume for signs of life for as long as another node's lease may still last.
func (g *command) watchVolume(ctx context.Context) error {
	repo := g.repository()
	if repo == nil {
		g.unseen = append(g.unseen, "the cluster has no repository volume, so only you can know that the other nodes hold nothing")
		return nil
	}
	v, err := g.openVolume(ctx, repo.Device)
	if err != nil {
		g.volumeUnread(err)
		return nil
	}
	alive, err := v.watch(ctx, g.o.Group, g.window(v), func(window time.Duration) {
		g.say("the repository volume %s is watched for %v, the longest that a lease of another node can still run", repo.Device, window.Round(time.Millisecond))
	})
	switch {
	case err != nil:
		v.close()
		g.volumeUnread(err)
		return ctx.Err()
	case alive != "":
		v.close()
		return refused("%s", alive)
	}
	g.say("no node has written to it")
	g.volume = v
	return nil
}

func (g *command) volumeUnread(err error) {
	g.volume = nil
	g.unseen = append(g.unseen, fmt.Sprintf("the repository volume cannot be read, so this command cannot check whether another node is alive: %v", err))
}

// window returns how long the volume must stay unchanged: the longest of the expiries that the other nodes are known to
// have armed and the one in the definition, but at least a few heartbeats.
func (g *command) window(v *volume) time.Duration {
	w := max(g.worker.Params().Expiry(), 3*g.needs.VolumeRest, 2*v.vol.Timings().Host)
	for _, name := range g.others {
		a := (*lease.Armed)(nil)
		if g.known != nil {
			a = g.known.Armed[name]
		}
		if a == nil {
			continue
		}
		w = max(w, a.Expiry())
		if !a.TimeProves() {
			g.unseen = append(g.unseen, fmt.Sprintf("the deadman of node %s is of class %s in mode %s: it may still hold groups although it is silent",
				name, a.Class, a.Mode))
		}
	}
	return w
}

// scriptedWord validates a script's confirmation before any slow step.
func (g *command) scriptedWord(context.Context) error {
	if g.o.Confirm == "" && g.answers == nil {
		return refused("there is no terminal to ask at: use CONFIRM=%q. With it you confirm that the nodes named there are down or "+
			"hold nothing", g.wanted(false))
	}
	if g.o.Confirm == "" {
		return nil
	}
	_, err := g.judge(g.o.Confirm)
	return err
}

// wanted returns the required confirmation.
func (g *command) wanted(volume bool) string {
	words := append([]string{g.o.Group}, g.others...)
	if volume {
		words = append(words, WithoutVolume)
	}
	return strings.Join(words, " ")
}

// judge compares a confirmation with the required one: the group first, then every other node of the cluster.
func (g *command) judge(text string) (withoutVolume bool, err error) {
	words := strings.Fields(text)
	bad := refused("the confirmation %q does not name the group %s and then each other node of the cluster, %s", text, g.o.Group,
		strings.Join(g.others, ", "))
	if len(words) == 0 || words[0] != g.o.Group {
		return false, bad
	}
	var nodes []string
	for _, w := range words[1:] {
		if w == WithoutVolume {
			withoutVolume = true
			continue
		}
		nodes = append(nodes, w)
	}
	slices.Sort(nodes)
	if !slices.Equal(nodes, g.others) {
		return false, bad
	}
	return withoutVolume, nil
}

// confirm lists the checks that could not be made and gets the operator's confirmation.
func (g *command) confirm(ctx context.Context) error {
	blind := g.repository() != nil && g.volume == nil
	for _, u := range g.unseen {
		g.say("not checked: %s", u)
	}
	text := g.o.Confirm
	if text == "" {
		g.say("If a node named below holds anything of group %s, now or before it is released here, data are lost. They must stay down until then.", g.o.Group)
		fmt.Fprintf(g.o.Out, "To confirm that they are down or hold nothing, and will not be started, type %q: ", g.wanted(blind))
		var ok bool
		if text, ok = g.answer(ctx); !ok {
			return refused("nothing was typed")
		}
	}
	without, err := g.judge(text)
	if err != nil {
		return err
	}
	if blind && !without {
		return refused("the repository volume cannot be read; if you know without it that nobody else holds the group, confirm with %q", g.wanted(true))
	}
	if g.volume != nil { // the operator may have taken a long time to answer
		if alive, err := g.volume.moved(g.o.Group); alive != "" || err != nil {
			return refused("%s", joinWords(alive, err))
		}
	}
	return g.noneAnswers(ctx)
}

func joinWords(s string, err error) string {
	if s != "" || err == nil {
		return s
	}
	return err.Error()
}

// audit writes to the audit log, in the same form as for requests to the daemon's API.
func (g *command) audit(action, result string, err error) {
	detail := ""
	switch {
	case errors.Is(err, ErrRefused):
		result, detail = "refused", err.Error()
	case err != nil:
		result, detail = "failed", err.Error()
	}
	what := fmt.Sprintf("%s resource_group %s --break-glass", action, g.o.Group)
	if len(g.others) > 0 {
		what += ", declared dead: " + strings.Join(g.others, ", ")
	}
	g.needs.Audit().LogAttrs(context.Background(), slog.LevelInfo, "audit", slog.String("user", g.o.By), slog.Int("uid", os.Getuid()),
		slog.String("role", "admin"), slog.String("call", "break-glass "+action), slog.String("what", what), slog.String("result", result),
		slog.String("detail", detail), slog.Uint64("index", 0))
}
