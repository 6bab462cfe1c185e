package inspect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/verify"
	"github.com/holdfast-ha/holdfast/pkg/check/verify/collect"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/admin/define"
	"github.com/holdfast-ha/holdfast/pkg/daemon/checks/readiness"
	"github.com/holdfast-ha/holdfast/pkg/daemon/failover/fencing"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman/wire"
	"github.com/holdfast-ha/holdfast/pkg/fencing/fenceagent"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/notify"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/quorum/peer"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/redact"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// A verification asks every member to inspect itself, and evaluates the results here (package verify). It holds no
// group and does not involve the loop. A node that does not answer is a finding.

const (
	// inspectLimit is the timeout for a node's inspection, excluding methods and fence devices.
	inspectLimit = 8 * time.Second
	inspectTries = 3
	reachLimit   = 1500 * time.Millisecond
	reachTries   = 6
	maxOutput    = 4 << 10 // bytes of a method's output that are shown
)

// inspectRequest asks a node to inspect itself.
type inspectRequest struct {
	// YAML is the definition to check against. If it is empty, the node uses its own copy, or its staged copy if Staged
	// is set.
	YAML   string `json:"yaml,omitempty"`
	Staged bool   `json:"staged,omitempty"`
	// Quick skips fence devices and methods. Methods selects the methods to run; empty means all.
	Quick   bool     `json:"quick,omitempty"`
	Methods []string `json:"methods,omitempty"`
}

// Verify runs a verification on request.
func (ins *Inspection) Verify(ctx context.Context, who api.Caller, r api.VerifyRequest) (api.VerifyReport, error) {
	r.Quick = r.Quick || !mayTryStaged(who, r, ins.View().Staged != nil)
	report, err := ins.verify(ctx, r)
	if err == nil {
		ins.logVerification("clverify/clverify.log", who.String(), &report)
		ins.askForLook(&report)
		if report.Subject == activeDefinition && !r.NoDefaultChecks {
			ins.remember(&report)
			ins.Go(ins.exchangeLast)
		}
	}
	return report, err
}

// mayTryStaged reports whether a verification may run methods and fence agents, which run as root. Only an
// administrator may run those of a staged change, or of a definition sent with the request.
func mayTryStaged(who api.Caller, r api.VerifyRequest, staged bool) bool {
	return who.Role.Allows(api.RoleAdmin) || r.YAML == "" && (!staged || r.Active)
}

// verify runs one complete verification and, with Fix, a second one after the repairs.
func (ins *Inspection) verify(ctx context.Context, r api.VerifyRequest) (api.VerifyReport, error) {
	began := time.Now()
	in, subject, err := ins.verifyInput(r)
	if err != nil {
		return api.VerifyReport{}, err
	}
	ask := inspectRequest{YAML: r.YAML, Staged: subject.staged, Quick: r.Quick, Methods: r.Methods}
	ins.inspectAll(ctx, ask, in)
	var fixed []string
	if r.Fix {
		fixed = ins.repairAll(ctx, ask, in)
		ins.inspectAll(ctx, ask, in)
	}
	if r.NoDefaultChecks {
		in.Only = func(id string) bool { return id == "V2701" || id == "V0201" }
	}
	report := verify.Run(in)
	report.Subject, report.DefinitionVersion = subject.name, subject.version
	report.Fixed = fixed
	report.TookSeconds = time.Since(began).Seconds()
	if r.Quick {
		report.NotChecked = append(report.NotChecked, "fence devices and your own methods (a quick look, or an operator verifies a definition that is not active)")
	}
	return report, nil
}

const activeDefinition = "the active definition"

// subject is the input to be verified.
type subject struct {
	name    string
	version uint64
	staged  bool
}

func (ins *Inspection) verifyInput(r api.VerifyRequest) (*verify.Input, subject, error) {
	view := ins.View()
	in := &verify.Input{Now: ins.Wall()}
	sub := subject{name: activeDefinition, version: view.DefinitionVersion}
	d := view.Definition
	switch {
	case r.YAML != "":
		sub = subject{name: r.File}
		sub.name = cmp.Or(sub.name, "the text given")
		var err error
		if d, err = define.Proposed(view, ins.host.Node.OnAIX(), r.File, r.YAML); err != nil {
			return nil, sub, err
		}
	case view.Staged != nil && !r.Active:
		d, sub = view.Staged.Definition, subject{name: "the staged definition", version: view.DefinitionVersion, staged: true}
	case d == nil:
		return nil, sub, api.Errorf(api.CodeUnavailable, "this node has not received the definition yet")
	}
	d = d.Clone()
	d.Defaults()
	for _, p := range append(d.Validate(), d.EdgeAddresses(ins.View().Definition)...) {
		in.Faults = append(in.Faults, api.Fault{Key: p.Path, Message: p.Sentence()})
	}
	if p, err := member.TimingsOf(d); err == nil {
		in.Params = p
	}
	in.Definition = d
	if view.Staged != nil {
		in.Unsynced = view.Staged.Since
	}
	_, in.KeysMissing = view.MemberKeys()
	st := ins.needs.Board.Status()
	in.Status, in.Active = &st, r.YAML == "" && !sub.staged
	addTimings(in, view)
	addReports(in, view)
	return in, sub, nil
}

// inspectAll queries all nodes in parallel: those in the definition, and the current members.
func (ins *Inspection) inspectAll(ctx context.Context, ask inspectRequest, in *verify.Input) {
	nodes := ins.View().NodeNames()
	limit := inspectLimit
	if !ask.Quick {
		limit += slowest(in.Definition)
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	in.Nodes, in.Silent = map[string]*verify.Facts{}, map[string]string{}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, node := range nodes {
		wg.Go(func() {
			f, err := ins.inspectNode(ctx, node, ask)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				in.Silent[node] = member.PlainCause(err)
				return
			}
			in.Nodes[node] = f
		})
	}
	wg.Wait()
	for i := range in.Definition.Nodes {
		if n := in.Definition.Nodes[i].Name; !slices.Contains(nodes, n) {
			in.Silent[n] = "it is not a member yet"
		}
	}
}

// inspectNode asks again if the connection breaks, which a few lost packets can cause. An inspection changes nothing.
func (ins *Inspection) inspectNode(ctx context.Context, node string, ask inspectRequest) (*verify.Facts, error) {
	for try := 1; ; try++ {
		sent := time.Now()
		f, err := member.Ask[verify.Facts](ctx, ins.Member, node, rpcInspect, ask)
		if err == nil {
			f.Skew, f.Uncertain = skewOf(sent, time.Now(), &f)
			return &f, nil
		}
		if try == inspectTries || !errors.Is(err, peer.ErrLost) {
			return nil, err
		}
	}
}

// Facts asks nodes for a quick inspection. It omits the nodes that do not answer.
func (ins *Inspection) Facts(ctx context.Context, nodes []string) map[string]verify.Facts {
	answers, _ := member.AskAll[verify.Facts](ctx, ins.Member, nodes, rpcInspect, inspectRequest{Quick: true})
	return answers
}

// skewOf bounds the offset of another node's clock from ours. That clock was read after the request was sent, and Took
// before the answer arrived.
func skewOf(sent, back time.Time, f *verify.Facts) (skew, uncertain time.Duration) {
	most, least := f.Time.Sub(sent), f.Time.Add(f.Took).Sub(back)
	if least > most {
		least = most
	}
	return (most + least) / 2, (most - least) / 2
}

// slowest returns the longest time that methods and fence devices may take.
func slowest(d *cluster.Definition) time.Duration {
	var most time.Duration
	for i := range d.Methods {
		if d.Methods[i].Type == cluster.MethodNotify {
			continue
		}
		most += d.Methods[i].Timeout
	}
	var device time.Duration
	for i := range d.FenceDevices {
		device = max(device, d.FenceDevices[i].Timeout)
	}
	return min(most+device, 5*time.Minute)
}

// lookedAt returns the definition that this node checks against. Methods are run only from the cluster's own
// definition.
func (ins *Inspection) lookedAt(ask inspectRequest) *cluster.Definition {
	d := ins.View().Definition
	if s := ins.View().Staged; ask.Staged && s != nil {
		d = s.Definition
	}
	if ask.YAML != "" {
		if given, err := define.Proposed(ins.View(), ins.host.Node.OnAIX(), "", ask.YAML); err == nil {
			d = given
		}
	}
	if d == nil {
		d = &cluster.Definition{}
	}
	d = d.Clone()
	d.Defaults()
	return d
}

// inspect inspects this node.
func (ins *Inspection) inspect(ctx context.Context, ask inspectRequest) *verify.Facts {
	d := ins.lookedAt(ask)
	if ins.host.Node.Witness {
		return ins.inspectWitness(ctx, d)
	}
	began := time.Now()
	addAgents, addGuards, addVolumes := ins.inspectAgents(ctx, ask, d), ins.inspectGuards(ctx, d), ins.inspectVolumes(ctx, d)
	f := ins.inspectMember(ctx, d, []string{"holdfast.service", "holdfast-deadman.service"})
	ins.inspectDeadman(f)
	inspectSecrets(d, f)
	ins.inspectReach(ctx, d, f)
	ins.inspectResources(ctx, d, f)
	ins.inspectMirrors(ctx, d, f)
	addAgents(f)
	addGuards(f)
	addVolumes(f)
	if !ask.Quick {
		if judge, ok := ins.needs.Fencer.(fencing.Judge); ok {
			for _, x := range judge.Faults(ctx, d.FenceDevices, ins.Name()) {
				f.FenceFaults = append(f.FenceFaults, verify.FenceFault{Device: x.Device, Kind: string(x.Kind), Text: x.Text})
			}
		}
		ins.inspectPower(ctx, d, f)
		if ask.YAML == "" {
			ins.runMethods(ctx, d, ask.Methods, f)
		} else if f.Missed = orMap(f.Missed); len(d.Methods) > 0 {
			f.Missed["methods"] = "methods are run only when they are part of the cluster's own definition"
		}
	}
	f.Took = time.Since(began)
	return f
}

// inspectMember collects the facts that witnesses have too.
func (ins *Inspection) inspectMember(ctx context.Context, d *cluster.Definition, units []string) *verify.Facts {
	node, id := ins.host.Node, ins.host.IdentityDir
	f := ins.needs.Look(ctx, collect.Options{Node: ins.Name(), Definition: d, Mounts: ins.mountTable(),
		Places: []collect.Place{{Path: node.StateDir, Purpose: "the daemon's state", NeedMiB: 64}, {Path: node.LogDir, Purpose: "the logs", NeedMiB: 32},
			{Path: node.RunDir, Purpose: "the run directory", NeedMiB: 1}},
		Keys:  []string{id, filepath.Join(id, "ca-key.pem"), filepath.Join(id, "node-key.pem"), filepath.Join(id, "gossip.key")},
		Units: units})
	f.Node, f.Version, f.Format, f.Definition = ins.Name(), ins.host.Version, state.Format, ins.View().DefinitionVersion
	f.Daemon.Port, f.Daemon.GossipPort, f.Daemon.Metrics = node.Port, node.GossipPort, node.Metrics
	f.Daemon.ListensAnywhere = len(node.Listen) == 0
	ins.inspectIdentity(f)
	return f
}

// resourcesLimit is the timeout for the executors' checks of this node's volume groups and exports.
const resourcesLimit = 4 * time.Second

// inspectResources asks the executors for problems with the volume groups, file systems, raw disks and exports of
// groups that may run here. The checks are local: whether LVM has a system ID, whether the disks are visible, whether
// the NFS server runs.
func (ins *Inspection) inspectResources(ctx context.Context, d *cluster.Definition, f *verify.Facts) {
	ctx, cancel := context.WithTimeout(ctx, resourcesLimit)
	defer cancel()
	inspectRepositoryDisks(ctx, d, f)
	var rs []executor.Resource
	for i := range d.ResourceGroups {
		g := &d.ResourceGroups[i]
		if !g.Has(ins.Name()) {
			continue
		}
		vgs, err1 := resources.VolumeGroupsOf(d, g)
		exports, err2 := resources.ExportsOf(d, g)
		disks, err3 := resources.RawDisksOf(d, g)
		if errors.Join(err1, err2, err3) == nil { // otherwise the definition gets its own finding
			rs = append(rs, slices.Concat(disks, vgs, resources.AllFileSystemsOf(g), exports)...)
		}
	}
	rs = slices.DeleteFunc(rs, func(r executor.Resource) bool { return readiness.BehindMirror(d, r) })
	for i, res := range resources.SideBySide(rs, func(r executor.Resource) executor.Result {
		x := ins.needs.Executors[r.Kind]
		if x == nil {
			return executor.Result{Err: fmt.Errorf("this system does not support a %s", r.Kind)}
		}
		return executor.Result{Err: x.Validate(ctx, r)}
	}) {
		if ctx.Err() != nil {
			f.Missed = orMap(f.Missed)
			f.Missed["resources"] = fmt.Sprintf("no answer within %v", resourcesLimit)
			return
		}
		f.Resources = orMap(f.Resources)
		f.Resources[string(rs[i].Kind)+" "+rs[i].Name] = ""
		if res.Err != nil {
			f.Resources[string(rs[i].Kind)+" "+rs[i].Name] = res.Err.Error()
		}
	}
}

func orMap(m map[string]string) map[string]string {
	if m == nil {
		return map[string]string{}
	}
	return m
}

// inspectSecrets checks that the secrets for notifications are usable on this node.
func inspectSecrets(d *cluster.Definition, f *verify.Facts) {
	for i := range d.Methods {
		x := &d.Methods[i]
		if x.Type != cluster.MethodNotify {
			continue
		}
		paths := []string{x.SecretFile}
		if x.Via() == cluster.ViaWebhook && strings.HasPrefix(x.Contacts[0], "/") {
			paths = append(paths, x.Contacts[0])
		}
		for _, path := range paths {
			if path == "" {
				continue
			}
			if f.Secrets == nil {
				f.Secrets = map[string]string{}
			}
			f.Secrets[path] = ""
			if err := notify.CheckSecret(path); err != nil {
				f.Secrets[path] = err.Error()
			}
		}
	}
}

func (ins *Inspection) inspectDeadman(f *verify.Facts) {
	f.Deadman = verify.Deadman{Backend: ins.host.Node.Deadman.Backend, Device: ins.host.Node.Deadman.Device}
	i, s, warnings, ok := ins.needs.Watchdog.Seen()
	if !ok {
		return
	}
	f.Deadman.Connected, f.Deadman.Class, f.Deadman.Mode = true, string(i.Class), string(i.Mode)
	f.Deadman.Armed, f.Deadman.Watchdog, f.Deadman.Counted = i.Armed, i.Device, i.Watchdog
	f.Deadman.Held, f.Deadman.NoWayOut, f.Deadman.TakenOver = i.Held, i.NoWayOut, i.TakenOver
	f.Deadman.Warnings = append(append([]string(nil), i.Warnings...), warnings...)
	slices.Sort(f.Deadman.Warnings)
	f.Deadman.Warnings = slices.Compact(f.Deadman.Warnings)
	f.Deadman.WorstMargin, f.Deadman.Causes = s.MinMargin, map[string]string{}
	for _, w := range i.Reported {
		switch {
		case w.Trouble == wire.NoNowayout:
			f.Deadman.Causes[w.Text()] = problem.WatchdogStoppable.Code
		case w.Trouble == wire.SoftwareDevice:
			f.Deadman.Causes[w.Text()] = problem.WatchdogInSoftware.Code
		case w.Note() == wire.Untested, w.Note() == wire.UntestedTwice:
			f.Deadman.Causes[w.Text()] = problem.WatchdogUntested.Code
		}
	}
}

func (ins *Inspection) inspectIdentity(f *verify.Facts) {
	own, ca := ins.needs.Identity.Certificates()
	f.Certs = []verify.Cert{{What: "the node's certificate", NotBefore: own.NotBefore, NotAfter: own.NotAfter},
		{What: "the cluster's CA", NotBefore: ca.NotBefore, NotAfter: ca.NotAfter}}
	f.CA = ins.needs.Identity.CAFingerprint().String()
}

// inspectReach checks that every other member is reachable on every shared network: for TCP by connecting to its
// address there, and for UDP from the ring's state.
func (ins *Inspection) inspectReach(ctx context.Context, d *cluster.Definition, f *verify.Facts) {
	self := d.Node(ins.Name())
	active := ins.View().Definition
	if self == nil || active == nil {
		return
	}
	quiet := ins.silentOnRings()
	var mu sync.Mutex
	var wg sync.WaitGroup
	limit := make(chan struct{}, 16)
	for i := range d.Nodes {
		n := &d.Nodes[i]
		if n.Name == ins.Name() || active.Node(n.Name) == nil {
			continue // a node that is not yet a member does not answer
		}
		for _, w := range d.Networks {
			address, ok := n.Addresses[w.Name]
			if _, here := self.Addresses[w.Name]; !ok || !here {
				continue
			}
			wg.Go(func() {
				limit <- struct{}{}
				defer func() { <-limit }()
				r := ins.reach(ctx, n.Name, w.Name, member.PlainAddress(address))
				if r.Error == "" && quiet[w.Name+"/"+n.Name] {
					r.Error = "TCP works, but gossip (UDP) gets no answer"
				}
				mu.Lock()
				f.Reach = append(f.Reach, r)
				mu.Unlock()
			})
		}
	}
	wg.Wait()
	slices.SortFunc(f.Reach, func(a, b verify.Reach) int { return strings.Compare(a.Network+" "+a.Node, b.Network+" "+b.Node) })
}

func (ins *Inspection) reach(ctx context.Context, node, network, address string) verify.Reach {
	r := verify.Reach{Node: node, Network: network, Address: address, Via: collect.Gateway(address)}
	ctx, cancel := context.WithTimeout(ctx, reachLimit)
	defer cancel()
	// TCP repeats a lost packet only once within the limit, so further attempts begin until one has a result.
	results := make(chan verify.Reach, reachTries)
	for try := range time.Duration(reachTries) {
		go func() {
			if try > 0 && sleep.For(ctx, try*reachLimit/reachTries) != nil {
				return
			}
			result, began := r, time.Now()
			c, err := ins.needs.Dial(ctx, net.JoinHostPort(address, strconv.Itoa(ins.host.Node.Port)))
			if result.Took = time.Since(began); err != nil {
				result.Error = member.PlainCause(err)
			} else {
				_ = c.Close()
			}
			results <- result
		}()
	}
	return <-results
}

// silentOnRings lists the nodes that the rings have not heard from, as network/node.
func (ins *Inspection) silentOnRings() map[string]bool {
	out := map[string]bool{}
	g := ins.needs.Rings.Gossip()
	if g == nil {
		return out
	}
	for _, s := range g.Status() {
		if !s.Up && s.Node != ins.Name() {
			out[s.Network+"/"+s.Node] = true
		}
	}
	return out
}

// inspectPower asks each device for the power state of the next node in the definition. In this way every device is
// queried for every node, and every node proves that it can reach every device that it might need.
func (ins *Inspection) inspectPower(ctx context.Context, d *cluster.Definition, f *verify.Facts) {
	asker, ok := ins.needs.Fencer.(fencing.Asker)
	if !ok || len(d.FenceDevices) == 0 {
		return
	}
	next, nodes := "", d.ServingNodes()
	if i := slices.Index(nodes, ins.Name()); i >= 0 {
		next = nodes[(i+1)%len(nodes)]
	}
	ctx, end := ins.needs.Fencing.Look(ctx)
	defer end()
	f.Power = map[string]verify.Power{}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for i := range d.FenceDevices {
		dev := &d.FenceDevices[i]
		if !slices.Contains(dev.Nodes, next) {
			continue
		}
		wg.Go(func() {
			p, err := asker.Check(ctx, dev, next)
			if p == fenceagent.Off && !dev.Storage && ins.View().Node(next).Alive() {
				fencing.RequestCheck(ctx, ins.Member, dev.Name)
			}
			out := verify.Power{State: string(p)}
			if err != nil {
				out.Error = err.Error()
			}
			mu.Lock()
			f.Power[dev.Name+"/"+next] = out
			mu.Unlock()
		})
	}
	wg.Wait()
}

// runMethods runs the administrator's own checks, one after another.
func (ins *Inspection) runMethods(ctx context.Context, d *cluster.Definition, only []string, f *verify.Facts) {
	for i := range d.Methods {
		x := &d.Methods[i]
		if x.Type != cluster.MethodVerify || len(x.Nodes) > 0 && !slices.Contains(x.Nodes, ins.Name()) || len(only) > 0 && !slices.Contains(only, x.Name) {
			continue
		}
		if f.Methods == nil {
			f.Methods = map[string]verify.MethodRun{}
		}
		out := ins.needs.Run(ctx, executor.Command{Scope: executor.Scope{Kind: "verify", Name: x.Name}, Op: "verify", Path: x.File,
			Env: []string{"HOLDFAST_NODE=" + ins.Name(), "HOLDFAST_CLUSTER=" + d.Name, "HOLDFAST_METHOD=" + x.Name}, Timeout: x.Timeout, Unrecorded: true})
		run := verify.MethodRun{Exit: out.Exit, Output: redact.Bounded(out.Output, maxOutput), Took: out.Duration}
		if out.Err != nil && out.Exit <= 0 {
			run.Error = out.Err.Error()
		}
		f.Methods[x.Name] = run
	}
}

// repairAll asks every node to make the safe repairs. Each node inspects itself again and decides which repairs those
// are.
func (ins *Inspection) repairAll(ctx context.Context, ask inspectRequest, in *verify.Input) []string {
	ctx, cancel := context.WithTimeout(ctx, 2*inspectLimit)
	defer cancel()
	var out []string
	for _, node := range ins.View().NodeNames() {
		if in.Nodes[node] == nil {
			continue
		}
		done, err := member.Ask[[]string](ctx, ins.Member, node, rpcRepair, ask)
		if err != nil {
			done = []string{"nothing, or it is not known: " + member.PlainCause(err)}
		}
		for _, d := range done {
			out = append(out, node+": "+d)
		}
	}
	return out
}

func (ins *Inspection) serveRepair(ctx context.Context, from string, ask inspectRequest) ([]string, error) {
	if ask.YAML != "" {
		return nil, errors.New("the request to repair cannot be used")
	}
	ins.Log().Info("node " + from + " asks for repairs after a verification")
	return ins.repair(ctx, ask), nil
}

// repair fixes the repairable problems that this node's own inspection finds. It ignores the requesting node's
// findings.
func (ins *Inspection) repair(ctx context.Context, ask inspectRequest) []string {
	ask.Quick = true
	in, _, err := ins.verifyInput(api.VerifyRequest{Active: !ask.Staged})
	if err != nil {
		return []string{"nothing: " + err.Error()}
	}
	in.Nodes = map[string]*verify.Facts{ins.Name(): ins.inspect(ctx, ask)}
	out := []string{}
	for _, a := range verify.Actions(in, ins.Name()) {
		did, err := collect.Repair(a)
		switch {
		case err != nil:
			out = append(out, fmt.Sprintf("%s %s was not repaired: %v", a.For.Check, a.For.Object, err))
		case did != "":
			ins.Log().Info("repaired after a verification", "check", a.For.Check, "what", did)
			out = append(out, fmt.Sprintf("%s %s: %s", a.For.Check, a.For.Object, did))
		}
	}
	return out
}
